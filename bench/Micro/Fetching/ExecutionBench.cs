using System.Diagnostics;
using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Contracts.Ranges;
using OpSync.Demo.Samples;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Serving;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Bench.Micro.Fetching;

/// <summary>
/// Measures the execution-layer protocol over loopback: headers per second served in responses of 1,000, and blocks per second
/// that a silo fetches from one peer, verifies and stores. Both sides share the cores.
/// </summary>
internal static class ExecutionBench
{
    private const int HeadersAtOnce = 1_000;

    /// <summary>Number of blocks that another silo fetches first, for JIT warm-up.</summary>
    private const ulong BlocksBefore = 10_000;

    public static async Task<int> Run(string[] args)
    {
        int blocks = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 20_000;
        SampleProfile profile = args.Length > 1 ? Enum.Parse<SampleProfile>(args[1], ignoreCase: true) : SampleProfile.Default;
        string directory = Directory.CreateTempSubdirectory("opsync-bench-").FullName;
        try
        {
            SampleChain chain = new(new SampleChainOptions { Profile = profile });
            ChainIdentity chainIdentity = new(chain.Spec.ChainId, chain.Spec.Genesis.Hash);
            await using DataDirectory store = DataDirectory.OpenWriter(Path.Combine(directory, "served"), chainIdentity);
            BlockId last = await FillAsync(store, chain, blocks);
            using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
            await using ServeNode node = await ServeNode.StartAsync(
                new ChainRegistry([new ServedChain(chain.Spec, store.Blocks)]), identity,
                [Multiaddr.FromEndPoint(new IPEndPoint(IPAddress.Loopback, 0))],
                new ServeOptions(), new SwarmOptions(), TimeProvider.System, NullLogger.Instance, CancellationToken.None);
            await MeasureHeadersAsync(chain, last, node.Enode!);
            CanonicalEntry first = (await store.Blocks.GetCanonicalAsync(
                Math.Min(last.Number, BlocksBefore), CancellationToken.None)).GetValueOrDefault();
            foreach ((string name, BlockId end) in new[] { ("before", new BlockId(first.Number, first.Hash)), ("filled", last) })
            {
                await using DataDirectory target = DataDirectory.OpenWriter(Path.Combine(directory, name), chainIdentity);
                await FetchAsync(target, chain, end, node.Enode!);
            }

            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));

    private static async Task<BlockId> FillAsync(DataDirectory store, SampleChain chain, int blocks)
    {
        BlockId last = default;
        TimeSpan storing = default;
        foreach (SampleBlock[] group in chain.Blocks((ulong)blocks).Chunk(256))
        {
            AppendItem[] items = Array.ConvertAll(group, b =>
            {
                byte[] wire = b.ToWire(), header = new byte[BlockHeaderView.SizeMax];
                header = header[..HeaderExtractor.Extract(chain.Spec, wire, b.Facts.Id, header)];   // as the verifier produces it
                return new AppendItem(
                    new StoredBlock(b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, wire, Header: header),
                    TrustRank.Configured);
            });
            long before = Stopwatch.GetTimestamp();
            await store.Blocks.AppendAsync(items, CancellationToken.None);
            storing += Stopwatch.GetElapsedTime(before);
            last = group[^1].Facts.Id;
        }

        Print($"{blocks} blocks made; the store alone takes {blocks / storing.TotalSeconds:F0} blocks/s");
        return last;
    }

    private static async Task MeasureHeadersAsync(SampleChain chain, BlockId last, string enode)
    {
        using NodeKey key = NodeKey.Create();
        if (!ForkList.TryCreate(chain.Spec, out ForkList? forks)
            || !EnodeUrl.TryParse(enode, out EnodeUrl? url))
        {
            throw new InvalidOperationException();
        }

        await using EthNode client = new(
            new EthNodeOptions(), key, new EthChain(chain.Spec.ChainId, forks), new NoBlocks(chain), null, NullLogger.Instance,
            TimeProvider.System);
        ConnectResult result = await client.DialAsync(
            url.PublicKey, new IPEndPoint(IPAddress.Loopback, url.TcpPort), CancellationToken.None);
        EthPeer peer = result.Peer ?? throw new IOException($"{result.End}");
        long headers = 0, began = Stopwatch.GetTimestamp();
        TimeSpan longest = default;
        for (ulong top = last.Number; top > HeadersAtOnce; top -= HeadersAtOnce)
        {
            long before = Stopwatch.GetTimestamp();
            using EthReply reply = await peer.GetHeadersAsync(
                new HeadersQuery(top, null, HeadersAtOnce, IsDownwards: true), TimeSpan.FromSeconds(10), CancellationToken.None);
            if (reply.Items?.Count != HeadersAtOnce) throw new IOException($"{reply.Outcome}: {reply.Items?.Count} headers");
            headers += reply.Items.Count;
            TimeSpan taken = Stopwatch.GetElapsedTime(before);
            if (taken > longest) longest = taken;
        }

        double rate = headers / Stopwatch.GetElapsedTime(began).TotalSeconds;
        Print($"served: {rate:F0} headers/s, {HeadersAtOnce} at a time, the slowest in {longest.TotalMilliseconds:F0} ms");
    }

    private static async Task FetchAsync(DataDirectory store, SampleChain chain, BlockId last, string enode)
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.AddOpSyncSilo(
            new SiloSettings { Chains = [new ServedChain(chain.Spec, store.Blocks)], State = store.State, Identity = identity });
        using IHost host = builder.Build();
        await host.StartAsync();
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        IChainGrain grain = grains.GetChain(chain.Spec.ChainId);
        await grain.AddPeer(ExecutionKey.OfUrl(enode)!.Value.Value, [enode], configured: true);
        long began = Stopwatch.GetTimestamp();
        TimeSpan worked = Environment.CpuUsage.TotalTime;
        long allocated = GC.GetTotalAllocatedBytes();
        RangePostResult posted = await grain.PostRange(new RangePost(1, last.Number, last, TrustRank.Configured, null, 0));
        ISyncRangeGrain range = grains.GetRange(chain.Spec.ChainId, posted.RangeId!);
        while ((await range.GetReport()).State != RangeState.Complete) await Task.Delay(20);
        double rate = last.Number / Stopwatch.GetElapsedTime(began).TotalSeconds;
        worked = Environment.CpuUsage.TotalTime - worked;
        allocated = GC.GetTotalAllocatedBytes() - allocated;
        Print($"{last.Number} blocks fetched by a silo: {rate:F0} blocks/s, stored");
        double time = worked.TotalMicroseconds / last.Number;
        Print($"a block: {time:F0} µs CPU, {allocated / (long)last.Number} bytes of heap, both sides");
        await host.StopAsync();
    }

    /// <summary>A client that has only the genesis block.</summary>
    private sealed class NoBlocks(SampleChain chain) : IEthBlocks
    {
        public ServedBlockRange Served => new(0, 0, chain.Spec.Genesis.Hash, chain.Spec.GenesisTime);

        public ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder answer, CancellationToken cancellationToken) =>
            default;

        public ValueTask ReadBodiesAsync(
            ReadOnlyMemory<Hash32> hashes, EthResponseBuilder answer, CancellationToken cancellationToken) =>
            default;

        public ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken) => default;
    }
}
