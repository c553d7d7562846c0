using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Transport;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Peers;

/// <summary>
/// Execution clients that send invalid data, fail or do not respond. The range still completes, and only proven misbehavior is
/// penalized.
/// </summary>
public sealed class ExecutionSourceTests : IAsyncLifetime
{
    private const ulong Last = 600;

    private readonly string _path = Directory.CreateTempSubdirectory("opsync-source-").FullName;
    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Secp256k1);
    private DataDirectory _right = null!, _wrong = null!, _filled = null!;
    private StoredEthBlocks _truth = null!, _untruth = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (_right, _truth) = await ServeAsync("right", TestChain.Right);
        (_wrong, _untruth) = await ServeAsync("wrong", TestChain.Wrong);
        _filled = Open("filled");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (DataDirectory directory in new[] { _right, _wrong, _filled }) await directory.DisposeAsync();
        _identity.Dispose();
        Directory.Delete(_path, recursive: true);
    }

    [Fact]
    public async Task Range_completes_despite_faulty_clients_and_only_invalid_responses_are_penalized()
    {
        await using ExecutionClient unlinked = Client(headers: async (query, answer, token) =>
        {
            // Every second header is from another chain.
            for (int i = 0; i < query.Count && query.HeightAt(query.Start, i) is { } number; i++)
            {
                using EthResponseBuilder one = new(1);
                await (i % 2 == 0 ? _truth : _untruth).ReadHeadersAsync(new HeadersQuery(number, null, 1), one, token);
                if (one.Count == 0 || !answer.TryAdd(one.First)) return;
            }
        });
        await using ExecutionClient otherChain = new(TestChain.Right.Spec, _truth)
        {
            Headers = _untruth.ReadHeadersAsync,
            Bodies = _untruth.ReadBodiesAsync,
        };
        await using ExecutionClient otherBodies = Client(bodies: (hashes, answer, token) =>
            _untruth.ReadBodiesAsync(Enumerable.Repeat(TestChain.Wrong.HashAt(Last), hashes.Length).ToArray(), answer, token));
        await using ExecutionClient forgetful = Client(bodies: (hashes, answer, token) =>
            _truth.ReadBodiesAsync(hashes.ToArray().Where(static h => h.Bytes[0] % 2 == 0).ToArray(), answer, token));
        await using ExecutionClient silent = Client(
            headers: static (_, _, token) => new ValueTask(Task.Delay(Timeout.Infinite, token)));
        await using ExecutionClient leaving = Client(bodies: static (_, _, _) => throw new IOException("It hangs up."));
        await using ExecutionClient honest = Client();

        using IHost host = Build();
        await host.StartAsync(Token);
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        IChainGrain chain = grains.GetChain(TestChain.Id);
        ExecutionClient[] maliciousPeers = [unlinked, otherChain, otherBodies], unlucky = [forgetful, silent, leaving];
        foreach (ExecutionClient client in (ExecutionClient[])[.. maliciousPeers, .. unlucky]) await AddAsync(client);
        RangePostResult posted = await chain.PostRange(
            new RangePost(1, Last, TestChain.Right.IdAt(Last), TrustRank.Finalized, null, 0));
        await Task.WhenAll([.. maliciousPeers.Select(static c => c.Asked), .. unlucky.Select(static c => c.Asked)])
            .WaitAsync(Token);

        // The honest client could complete the range before an invalid response has arrived.
        foreach (ExecutionClient malicious in maliciousPeers)
            await SiloWorld.UntilAsync(async () => await LiesOfAsync(malicious) > 0, $"{malicious.Id} has no penalty.");
        await AddAsync(honest);

        ISyncRangeGrain range = grains.GetRange(TestChain.Id, posted.RangeId!);
        RangeReport report = await range.GetReport();
        await SiloWorld.UntilAsync(
            async () => (report = await range.GetReport()).State == RangeState.Complete,
            () => $"{report.State}, {report.Stored} stored, {report.StallText}");
        Assert.Equal(Last, (ulong)await _filled.Blocks.CountAsync(Token));
        foreach (ExecutionClient client in (ExecutionClient[])[.. unlucky, honest]) Assert.Equal(0, await LiesOfAsync(client));
        await host.StopAsync(Token);

        async Task AddAsync(ExecutionClient client)
        {
            await chain.AddPeer(client.Id, [client.Url], configured: true);
            await SiloWorld.UntilAsync(
                async () => (await chain.GetReport()).UsablePeerIds.Contains(client.Id), "A client did not become usable.");
        }

        async Task<long> LiesOfAsync(ExecutionClient client)
        {
            PeerReport reported = await grains.GetPeer(client.Id).GetReport();
            return reported.Malformed + reported.Rejected;
        }
    }

    /// <summary>Ethereum's Amsterdam hardfork adds two header fields that no known payload version can hold.</summary>
    [Fact]
    public async Task Block_of_an_unknown_hardfork_is_reported_without_penalties()
    {
        using EthResponseBuilder last = new(1);
        await _truth.ReadHeadersAsync(new HeadersQuery(Last, null, 1), last, Token);
        byte[] newest = WithLaterFields(last.First);
        await using ExecutionClient client = Client(headers: async (query, answer, token) =>
        {
            for (int i = 0; i < query.Count && query.HeightAt(query.Start, i) is { } number; i++)
            {
                using EthResponseBuilder one = new(1);
                await _truth.ReadHeadersAsync(new HeadersQuery(number, null, 1), one, token);
                if (one.Count == 0 || !answer.TryAdd(number == Last ? newest : one.First)) return;
            }
        });
        using IHost host = Build();
        await host.StartAsync(Token);
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        IChainGrain chain = grains.GetChain(TestChain.Id);
        await chain.AddPeer(client.Id, [client.Url], configured: true);
        RangePostResult posted = await chain.PostRange(
            new RangePost(1, Last, new BlockId(Last, Keccak256.Hash(newest)), TrustRank.Configured, null, 0));

        string why = "";
        await SiloWorld.UntilAsync(
            async () => (why = (await grains.GetRange(TestChain.Id, posted.RangeId!).GetReport()).StallText).Contains(
                "a fork that this OpSync does not know. Is there a newer version of OpSync?", StringComparison.Ordinal),
            () => why);
        PeerReport reported = await grains.GetPeer(client.Id).GetReport();
        Assert.Equal((0, 0), (reported.Malformed, reported.Rejected));
        await host.StopAsync(Token);
    }

    private static byte[] WithLaterFields(ReadOnlySpan<byte> header)
    {
        const int FieldsBefore = 21;
        RlpReader reader = new(header);
        Assert.True(reader.TryReadList(out RlpReader list));
        ReadOnlySpan<byte> fields = list.Rest;
        int missing = FieldsBefore;
        for (; list.TryReadString(out _); missing--) { }

        byte[] accessListHash = new byte[Hash32.Size], target = new byte[BlockHeaderView.SizeMax];
        RlpWriter writer = new(target);
        writer.WriteListHeader(fields.Length + missing + RlpWriter.StringSize(accessListHash) + 1);
        writer.WriteRaw(fields);
        for (; missing > 0; missing--) writer.WriteUInt64(0);
        writer.WriteString(accessListHash);
        writer.WriteUInt64(5);   // slotNumber
        return target[..writer.Written];
    }

    /// <summary>
    /// Regression test: with two chains, every dialed client was sent the first chain's Status, and reth then bans the address
    /// for 12 hours.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Client_of_the_second_chain_joins_that_chain_when_dialed_for_the_first_without_a_redial(bool speaksFirst)
    {
        ChainSpec second = Copy(chainId: 77);
        await using ExecutionClient client = new(second, _truth, speaksFirst);
        await using ExecutionNetwork nodes = new(
            new ChainRegistry([new(TestChain.Right.Spec, _right.Blocks), new(second, _right.Blocks)]), _identity,
            new FakeTime(), NullLogger.Instance);
        Assert.True(EnodeUrl.TryParse(client.Url, out EnodeUrl? url));
        IPEndPoint address = new(IPAddress.Loopback, url.TcpPort);

        Assert.NotNull((await nodes.DialAsync(nodes.Members[0], url.PublicKey, [address], Token))?.Peer);
        Assert.Single(nodes.Find(77)!.Node.Peers);
        Assert.Empty(nodes.Members[0].Node.Peers);

        Assert.Null(await nodes.DialAsync(nodes.Members[0], url.PublicKey, [address], Token));
        Assert.InRange(nodes.CooldownOf(address), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(35));
        Assert.Equal(0, client.Refused);
    }

    /// <summary>The first address of the host name drops packets silently.</summary>
    [Fact]
    public async Task Client_is_reached_at_its_last_resolved_address_without_waiting_for_the_others()
    {
        Skip.UnlessLoopbackAliases();
        await using ExecutionClient client = Client();
        Assert.True(EnodeUrl.TryParse(client.Url, out EnodeUrl? url));
        using BlackholePort deaf = new("127.0.0.2", url.TcpPort);
        FakeTime time = new();
        ChainRegistry chains = new([new(TestChain.Right.Spec, _right.Blocks)]);
        await using ExecutionNetwork nodes = new(
            chains, _identity, time, NullLogger.Instance,
            static (_, _) => Task.FromResult<IPAddress[]>([IPAddress.Parse("127.0.0.2"), IPAddress.Loopback]));
        IPEndPoint[] addresses = await nodes.ResolveAsync(new EnodeUrl(url.PublicKey, "client.test", url.TcpPort, 0), Token);

        Task<ConnectResult?> dial = nodes.DialAsync(nodes.Members[0], url.PublicKey, addresses, Token).AsTask();
        time.Advance(TcpRace.AttemptDelay);
        Assert.NotNull((await dial.WaitAsync(TestTime.Max, Token))?.Peer);
        Assert.Null(await nodes.DialAsync(nodes.Members[0], url.PublicKey, addresses, Token));
        Assert.Equal(0, client.Refused);
    }

    [Fact]
    public async Task Client_configured_with_two_addresses_is_reached_at_the_second()
    {
        await using ExecutionClient client = Client();
        using IHost host = Build();
        await host.StartAsync(Token);
        IChainGrain chain = host.Services.GetRequiredService<IGrainFactory>().GetChain(TestChain.Id);
        await chain.AddPeer(
            client.Id, [client.Url.Replace("127.0.0.1", "127.0.0.2", StringComparison.Ordinal), client.Url], configured: true);
        await SiloWorld.UntilAsync(async () => (await chain.GetReport()).UsablePeerIds.Contains(client.Id), "It is not met.");
        await host.StopAsync(Token);
    }

    [Fact]
    public async Task Base_clients_and_OpSync_discover_each_other_on_the_Base_network()
    {
        ChainSpec chain = Copy(TestChain.Id, isOfBase: true);
        await using ExecutionClient client = new(chain, _truth);
        Assert.True(ForkList.TryCreate(chain, out ForkList? forks));
        Assert.True(EnodeUrl.TryParse(client.Url, out EnodeUrl? url));
        DiscoveryOptions options = new()
        {
            ProtocolId = DiscoveryOptions.BaseProtocolId,
            Listen = new IPEndPoint(IPAddress.Loopback, 0),
            TcpPort = url.TcpPort,
        };
        NodeRecordBuilder entries = new NodeRecordBuilder().SetForkId(forks.At(_truth.Served.Last, _truth.Served.LastTimestamp));
        await using DiscoveryService discovery = DiscoveryService.Start(
            client.Key, entries, options, static r => r.ForkId is not null, TimeProvider.System, NullLogger.Instance);

        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        Bootnode bootnode = new(url.PublicKey, "127.0.0.1", discovery.LocalEndPoint.Port);
        using IHost host = Build(new SiloSettings
        {
            Chains = [new ServedChain(chain, _right.Blocks)],
            State = _filled.State,
            Identity = _identity,
            Listen = [listen],
            Network = new NetworkSettings { Networks = [new(false, []), new(true, [bootnode])], ServesClients = true },
        });
        await host.StartAsync(Token);
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        await SiloWorld.UntilAsync(
            async () => (await grains.GetChain(TestChain.Id).GetReport()).PeerIds.Contains(client.Id), "It was not found.");
        NodeRecord ours = await discovery.Found.ReadAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
        Assert.Equal(host.Services.GetRequiredService<SiloAddresses>().Enode, EnodeUrl.From(ours)!.ToString().Split('?')[0]);
        await host.StopAsync(Token);
    }

    private static ChainSpec Copy(ulong chainId, bool isOfBase = false)
    {
        ChainSpec right = TestChain.Right.Spec;
        return new ChainSpec(chainId, right.Genesis, right.GenesisTime, right.L1Genesis, right.Forks, right.BlockTimes)
        {
            BaseForks = isOfBase ? (0, null, null) : default,
        };
    }

    private ExecutionClient Client(
        Func<HeadersQuery, EthResponseBuilder, CancellationToken, ValueTask>? headers = null,
        Func<ReadOnlyMemory<Hash32>, EthResponseBuilder, CancellationToken, ValueTask>? bodies = null) =>
        new(TestChain.Right.Spec, _truth) { Headers = headers, Bodies = bodies };

    private IHost Build() => Build(new SiloSettings
    {
        Chains = [new ServedChain(TestChain.Right.Spec, _filled.Blocks)],
        State = _filled.State,
        Identity = _identity,
    });

    private static IHost Build(SiloSettings silo)
    {
        HostApplicationBuilderSettings settings = new() { DisableDefaults = true };
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(settings);
        FastSiloStart.AddTo(builder.Services);
        builder.AddOpSyncSilo(silo);
        return builder.Build();
    }

    private DataDirectory Open(string name) =>
        DataDirectory.OpenWriter(Path.Combine(_path, name), new ChainIdentity(TestChain.Id, TestChain.Right.HashAt(0)));

    private async Task<(DataDirectory, StoredEthBlocks)> ServeAsync(string name, TestChain chain)
    {
        DataDirectory directory = Open(name);
        foreach (int[] some in Enumerable.Range(1, (int)Last).Chunk(256))
        {
            AppendItem[] items = [.. some.Select(n => chain[(ulong)n]).Select(b => new AppendItem(
                new StoredBlock(b.Number, b.Hash, b.ParentHash, b.Timestamp, chain.WireAt(b.Number)), TrustRank.Signed))];
            await directory.Blocks.AppendAsync(items, Token);
        }

        StoredEthBlocks blocks = new(new ServedChain(chain.Spec, directory.Blocks), TimeProvider.System, Token);
        await SiloWorld.UntilAsync(() => Task.FromResult(blocks.HasBlocks), "The blocks were not noticed.");
        return (directory, blocks);
    }
}
