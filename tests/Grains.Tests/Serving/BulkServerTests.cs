using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Bulk;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Storage;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Serving;

/// <summary>Headers, payloads and status over real connections, from a store with blocks 100 to 400 and 500 to 600.</summary>
public sealed class BulkServerTests : IAsyncLifetime
{
    private static readonly ulong Chain = TestChain.Id;
    private readonly string _path = Directory.CreateTempSubdirectory("opsync-bulk-").FullName;
    private readonly PeerIdentity _serverIdentity = PeerIdentity.Create(KeyType.Ed25519),
        _clientIdentity = PeerIdentity.Create(KeyType.Ed25519);
    private DataDirectory _directory = null!;
    private ServeNode? _server;
    private Swarm? _client;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _directory = DataDirectory.OpenWriter(_path, new ChainIdentity(Chain, TestChain.Right.HashAt(0)));
        List<AppendItem> items = [];
        for (ulong number = 100; number <= 600; number++)
        {
            if (number is > 400 and < 500) continue;
            var facts = TestChain.Right[number];
            byte[]? signature = number == 102 ? new byte[PayloadItem.SignatureSize] : null;
            items.Add(new AppendItem(
                new StoredBlock(number, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(number), signature),
                TrustRank.Configured));
        }

        await _directory.Blocks.AppendAsync(items, Token);
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null) await _client.DisposeAsync();
        if (_server is not null) await _server.DisposeAsync();
        await _directory.DisposeAsync();
        _serverIdentity.Dispose();
        _clientIdentity.Dispose();
        Directory.Delete(_path, recursive: true);
    }

    [Fact]
    public async Task Headers_are_served_in_descending_order_up_to_the_requested_count()
    {
        HeadersReply reply = await HeadersAsync(new HeadersRequest(600, TestChain.Right.HashAt(600), 50, int.MaxValue));

        Assert.Equal((BulkCode.Success, BulkEnd.Complete), (reply.Code, reply.End));
        Assert.Equal(Enumerable.Range(0, 50).Select(i => TestChain.Right.HashAt(600 - (ulong)i)), reply.Hashes);
        Assert.Equal(TestChain.Right.HashAt(550), reply.BottomParent);
    }

    [Fact]
    public async Task Headers_end_at_a_gap_or_the_byte_limit_and_report_the_reason()
    {
        HeadersReply gap = await HeadersAsync(new HeadersRequest(510, null, 50, int.MaxValue));
        Assert.Equal((11, BulkEnd.NotFound), (gap.Hashes.Length, gap.End));

        HeadersReply capped = await HeadersAsync(new HeadersRequest(600, null, 50, 3_000));
        Assert.Equal(BulkEnd.Capped, capped.End);
        Assert.InRange(capped.Hashes.Length, 2, 6);

        HeadersReply one = await HeadersAsync(new HeadersRequest(600, null, 50, 0));
        Assert.Equal((1, BulkEnd.Capped), (one.Hashes.Length, one.End));
    }

    [Fact]
    public async Task Missing_or_mismatching_header_is_not_found_and_malformed_requests_are_invalid()
    {
        Assert.Equal(BulkCode.NotFound, (await HeadersAsync(new HeadersRequest(450, null, 5, 9_999))).Code);
        Assert.Equal(
            BulkCode.NotFound, (await HeadersAsync(new HeadersRequest(300, TestChain.Wrong.HashAt(300), 5, 9_999))).Code);
        Assert.Equal(BulkCode.InvalidRequest, (await HeadersAsync(new HeadersRequest(ulong.MaxValue, null, 5, 9_999))).Code);
        Assert.Equal(BulkCode.InvalidRequest, (await HeadersAsync(new HeadersRequest(300, null, 0, 9_999))).Code);
    }

    [Fact]
    public async Task Headers_cost_a_fraction_of_a_block_and_end_at_the_rate_limit()
    {
        HeadersReply reply = await HeadersAsync(
            new HeadersRequest(400, null, 300, int.MaxValue),
            new ServeOptions { PeerRate = 0.1, PeerBurst = 3, Bulk = new BulkOptions { HeadersPerBlock = 10 } });

        Assert.Equal((30, BulkEnd.RateLimited), (reply.Hashes.Length, reply.End));
        Assert.InRange(reply.RetryAfter, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(10));
    }

    [Fact]
    public async Task Rate_limit_cost_of_a_header_depends_on_the_size_of_its_block()
    {
        int two = TestChain.Right.WireAt(400).Length + 1;
        HeadersReply reply = await HeadersAsync(
            new HeadersRequest(400, null, 300, int.MaxValue),
            new ServeOptions { PeerRate = 0.1, PeerBurst = 3, Bulk = new BulkOptions { HeaderBytesPerBlock = two } });

        Assert.Equal((6, BulkEnd.RateLimited), (reply.Hashes.Length, reply.End));
    }

    [Fact]
    public async Task Payloads_are_served_in_order_as_stored()
    {
        PayloadsRequest request = new(100, 130, int.MaxValue);
        byte[] answer = await AskAsync(BulkProtocols.Payloads(Chain), Write(request));

        (BulkFault fault, BulkEnd end, int count, _) = Check(answer, request);
        Assert.Equal((BulkFault.None, BulkEnd.Complete, 31), (fault, end, count));
    }

    [Fact]
    public async Task Payloads_end_at_a_gap_the_byte_limit_or_the_rate_limit()
    {
        PayloadsRequest gap = new(390, 420, int.MaxValue), capped = new(100, 300, 10_000), tiny = new(100, 300, 0);
        ServeOptions poor = new() { PeerRate = 0.001, PeerBurst = 20 };   // no tokens are refilled during the test
        Assert.Equal(
            (BulkFault.None, BulkEnd.NotFound, 11),
            Parts(Check(await AskAsync(BulkProtocols.Payloads(Chain), Write(gap)), gap)));
        (_, BulkEnd end, int count, long bytes) = Check(await AskAsync(BulkProtocols.Payloads(Chain), Write(capped)), capped);
        Assert.Equal(BulkEnd.Capped, end);
        Assert.InRange(count, 1, 200);
        Assert.InRange(bytes, 1, 10_000);
        Assert.Equal(
            (BulkFault.None, BulkEnd.Capped, 1),
            Parts(Check(await AskAsync(BulkProtocols.Payloads(Chain), Write(tiny)), tiny)));

        await RestartAsync(poor);
        PayloadsRequest many = new(100, 200, int.MaxValue);
        Assert.Equal(
            (BulkFault.None, BulkEnd.RateLimited, 20),
            Parts(Check(await AskAsync(BulkProtocols.Payloads(Chain), Write(many)), many)));
        byte[] refusal = await AskAsync(BulkProtocols.Payloads(Chain), Write(many));
        Assert.Equal((byte)BulkCode.RateLimited, refusal[0]);
    }

    [Fact]
    public async Task Bulk_payloads_wait_for_rate_limit_tokens_like_single_requests()
    {
        await RestartAsync(new ServeOptions { PeerRate = 200, PeerBurst = 1 });
        PayloadsRequest request = new(100, 119, int.MaxValue);

        Assert.Equal(
            (BulkFault.None, BulkEnd.Complete, 20),
            Parts(Check(await AskAsync(BulkProtocols.Payloads(Chain), Write(request)), request)));
    }

    [Theory]
    [InlineData(1 << 20)]
    [InlineData(100)]
    [InlineData(0)]
    public async Task Span_across_a_gap_yields_each_stored_block_and_then_NotFound_for_the_next_height(int accounted)
    {
        await RestartAsync(new ServeOptions());
        SpanPart[] parts = await Span(Chain, accounted).ToArrayAsync(Token);
        Assert.Equal(7, parts.Length);
        TimeSpan before = TimeSpan.Zero;
        for (int i = 0; i < 6; i++)
        {
            using PooledResponse wire = parts[i].Wire!;
            Assert.Equal(TestChain.Right.WireAt(395 + (ulong)i), wire.Memory.ToArray());
            Assert.True(before < parts[i].FirstByteAfter && parts[i].FirstByteAfter < parts[i].Elapsed);
            before = parts[i].FirstByteAfter;
        }

        Assert.Equal((null, FetchOutcome.NotFound, null), (parts[6].Wire, parts[6].Next, parts[6].Others));
    }

    [Fact]
    public async Task Span_request_to_a_peer_without_the_bulk_protocol_ends_with_no_blocks_and_no_outcome()
    {
        await RestartAsync(new ServeOptions());
        SpanPart end = await Span(Chain + 1, accounted: 0).SingleAsync(Token);
        Assert.Equal((null, null, null), (end.Wire, end.Next, end.Others));
    }

    [Fact]
    public async Task Payload_requests_for_absent_heights_or_inverted_spans_are_rejected()
    {
        Assert.Equal(
            BulkResponse.CreateError(BulkCode.NotFound),
            await AskAsync(BulkProtocols.Payloads(Chain), Write(new PayloadsRequest(450, 460, 9))));
        Assert.Equal(
            BulkResponse.CreateError(BulkCode.InvalidRequest),
            await AskAsync(BulkProtocols.Payloads(Chain), Write(new PayloadsRequest(460, 450, 9))));
    }

    [Fact]
    public async Task Status_reports_the_stored_spans_and_rate_limits()
    {
        byte[] answer = await AskAsync(BulkProtocols.Status(Chain), [0]);

        Assert.Equal(BulkFault.None, StatusReply.Read(answer, out _, out StatusReply? status));
        Assert.Equal([new AvailableSpan(100, 400), new AvailableSpan(500, 600)], status!.Available);
        Assert.Equal((20.0, 40, 32), (status.BlocksPerSecond, status.Burst, status.HeadersPerBlock));
    }

    [Theory]
    [InlineData(TrustRank.Doubted, true, BulkCode.NotFound)]
    [InlineData(TrustRank.Doubted, false, BulkCode.Success)]
    [InlineData(TrustRank.Signed, true, BulkCode.Success)]
    public async Task Unlinked_block_is_not_served_by_hash_while_a_branch_is_rejected(
        TrustRank rank, bool isOnlyLinked, BulkCode expected)
    {
        await _directory.Blocks.AppendAsync(TestChain.Right.ItemsOf(450, 450, rank), Token);
        await RestartAsync(new ServeOptions(), isOnlyLinked);

        AncestorsReply reply = await AncestorsAsync(new AncestorsRequest(TestChain.Right.HashAt(450), 1, int.MaxValue));

        Assert.Equal(expected, reply.Code);
    }

    [Fact]
    public async Task Ancestors_are_served_from_a_hash_down_to_the_first_gap()
    {
        AncestorsReply whole = await AncestorsAsync(new AncestorsRequest(TestChain.Right.HashAt(400), 20, int.MaxValue));
        Assert.Equal((BulkCode.Success, BulkEnd.Complete), (whole.Code, whole.End));
        Assert.All(whole.Blocks, static (block, i) => Assert.Equal(TestChain.Right.IdAt(400 - (ulong)i), block.Info.Id));
        Assert.Equal(20, whole.Blocks.Count);
        Assert.Equal(TestChain.Right.WireAt(400), whole.Blocks[0].Wire);

        AncestorsReply cut = await AncestorsAsync(new AncestorsRequest(TestChain.Right.HashAt(103), 20, int.MaxValue));
        Assert.Equal((4, BulkEnd.NotFound), (cut.Blocks.Count, cut.End));
        AncestorsReply capped = await AncestorsAsync(new AncestorsRequest(TestChain.Right.HashAt(400), 20, 0));
        Assert.Equal((1, BulkEnd.Capped), (capped.Blocks.Count, capped.End));
        AncestorsReply none = await AncestorsAsync(new AncestorsRequest(TestChain.Right.HashAt(450), 1, int.MaxValue));
        Assert.Equal(BulkCode.NotFound, none.Code);
        byte[] refusal = await AskAsync(BulkProtocols.Ancestors(Chain), new byte[AncestorsRequest.Size]);
        Assert.Equal((byte)BulkCode.InvalidRequest, refusal[0]);
    }

    /// <param name="bytesMax">Twice the size that the client expects.</param>
    [Theory]
    [InlineData(600_000, 300_000)]
    [InlineData(512 << 10, 256 << 10)]
    [InlineData(int.MaxValue, 1 << 20)]
    public async Task Page_memory_is_reserved_before_reading_and_released_when_the_store_fails(int bytesMax, long pageBytes)
    {
        List<long> whileReading = [];
        ServeProtocol protocol = null!;
        bool fails = false;
        IBlockStore store = StubProxy.Over<IBlockStore>(_directory.Blocks, (method, _) =>
        {
            if (method.Name != nameof(IBlockStore.ReadAsync)) return null;
            whileReading.Add(protocol.ResponseBytes);
            return fails ? throw new IOException("The disk had a bad moment.") : null;
        });
        protocol = new ServeProtocol(
            new ChainRegistry([new ServedChain(TestChain.Right.Spec, store)]),
            new ServeOptions(), PatientTime.Instance);
        await using Swarm server = new(new SwarmOptions(), _serverIdentity, NullLogger.Instance, PatientTime.Instance);
        protocol.Register(server);
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await server.ListenAsync(listen, Token);
        _client = new Swarm(new SwarmOptions(), _clientIdentity, NullLogger.Instance, PatientTime.Instance);
        Assert.True((await _client.DialAsync(_serverIdentity.Id, server.ListenAddresses, Token)).IsConnected);

        PayloadsRequest request = new(100, 130, bytesMax);
        Assert.Equal(BulkEnd.Complete, Check(await AskAsync(BulkProtocols.Payloads(Chain), Write(request)), request).End);
        fails = true;
        Assert.Equal((byte)BulkCode.Failed, (await AskAsync(BulkProtocols.Payloads(Chain), Write(request)))[0]);

        Assert.Equal(Enumerable.Repeat(pageBytes, 3), whileReading);
        await SiloWorld.UntilAsync(
            () => Task.FromResult(protocol.ResponseBytes == 0), () => $"{protocol.ResponseBytes} bytes are still accounted.");
        protocol.Dispose();
    }

    [Fact]
    public async Task Peer_that_has_not_announced_its_protocols_yet_is_queried_for_a_block_by_hash()
    {
        await RestartAsync(new ServeOptions());
        ServedChain chain = new(TestChain.Right.Spec, _directory.Blocks);
        foreach (ulong? number in (ulong?[])[null, 600])
        {
            PeerResponse answer = await DeafLinks.AskAsync(
                _client!, _serverIdentity.Id, chain, new GetAncestorsRequest(TestChain.Right.HashAt(600), number, 1));

            Assert.Equal(FetchOutcome.Good, answer.Outcome);
            Assert.Equal(TestChain.Right.IdAt(600), Assert.Single(Assert.IsType<CheckedBlock[]>(answer.Value)).Id);
        }
    }

    [Fact]
    public async Task Highest_block_number_is_served_and_a_block_includes_its_signature_if_one_is_stored()
    {
        await RestartAsync(new ServeOptions());
        ServedChain chain = new(TestChain.Right.Spec, _directory.Blocks);
        PeerResponse newest = await DeafLinks.AskAsync(_client!, _serverIdentity.Id, chain, new GetHighestBlockRequest());
        Assert.Equal((FetchOutcome.Good, 600UL), (newest.Outcome, newest.Value));

        foreach (ulong number in (ulong[])[102, 103])
        {
            PeerResponse signed = await DeafLinks.AskAsync(
                _client!, _serverIdentity.Id, chain, new GetSignedBlockRequest(number));
            CheckedBlock block = Assert.IsType<CheckedBlock>(signed.Value);
            Assert.Equal((TestChain.Right.IdAt(number), number == 102), (block.Id, block.Signature is not null));
            Assert.Equal(TestChain.Right.WireAt(number), block.Wire);
        }

        PeerResponse none = await DeafLinks.AskAsync(_client!, _serverIdentity.Id, chain, new GetSignedBlockRequest(450));
        Assert.Equal((FetchOutcome.NotFound, null), (none.Outcome, none.Value));
    }

    /// <summary>Requests blocks 395 to 410.</summary>
    private IAsyncEnumerable<SpanPart> Span(ulong chain, int accounted)
    {
        ReadReservation room = new(new ByteBudget(64 << 20), false, 0, new PeerLinkOptions(), PatientTime.Instance)
        {
            ForNext = accounted,
        };
        return Libp2pSpanReader.ReadSpanAsync(
            _client!, _serverIdentity.Id, chain, new PayloadsRequest(395, 410, int.MaxValue), room, new ExchangeLimits(),
            NullLogger.Instance, Token);
    }

    private async Task<HeadersReply> HeadersAsync(HeadersRequest request, ServeOptions? options = null)
    {
        if (options is not null) await RestartAsync(options);
        byte[] bytes = new byte[HeadersRequest.Size];
        request.Write(bytes);
        byte[] answer = await AskAsync(BulkProtocols.Headers(Chain), bytes);
        Assert.Equal(BulkFault.None, HeadersReply.Read(answer, request, out HeadersReply? reply));
        return reply!;
    }

    private async Task<AncestorsReply> AncestorsAsync(AncestorsRequest request)
    {
        byte[] bytes = new byte[AncestorsRequest.Size];
        request.Write(bytes);
        byte[] answer = await AskAsync(BulkProtocols.Ancestors(Chain), bytes);
        Assert.Equal(BulkFault.None, AncestorsReply.Read(answer, request, TestChain.Right.Spec, out AncestorsReply? reply));
        return reply!;
    }

    private static byte[] Write(PayloadsRequest request)
    {
        byte[] bytes = new byte[PayloadsRequest.Size];
        request.Write(bytes);
        return bytes;
    }

    private static (BulkFault Fault, BulkEnd End, int Count) Parts((BulkFault Fault, BulkEnd End, int Count, long Bytes) all) =>
        (all.Fault, all.End, all.Count);

    private static (BulkFault Fault, BulkEnd End, int Count, long Bytes) Check(byte[] answer, PayloadsRequest request)
    {
        PayloadsReader reader = new(answer, request);
        long bytes = 0;
        while (reader.TryRead(out PayloadRead item))
        {
            Assert.Equal(TestChain.Right.WireAt(item.Number), item.Wire.ToArray());
            Assert.Equal(item.Number == 102 ? PayloadItem.SignatureSize : 0, item.Signature.Length);
            bytes += item.Wire.Length;
        }

        return (reader.Fault, reader.End, reader.Count, bytes);
    }

    private async Task<byte[]> AskAsync(string protocol, byte[] request)
    {
        if (_client is null) await RestartAsync(new ServeOptions());
        ExchangeResult result = await Exchange.RequestAsync(
            _client!, _serverIdentity.Id, [protocol], request, new ExchangeLimits(), Token);
        Assert.Equal(ExchangeOutcome.Ok, result.Outcome);
        using PooledResponse response = result.Response!;
        return response.Memory.ToArray();
    }

    private async Task RestartAsync(ServeOptions options, bool isOnlyLinked = false)
    {
        if (_client is not null) await _client.DisposeAsync();
        if (_server is not null) await _server.DisposeAsync();
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        ChainRegistry chains = new([new ServedChain(TestChain.Right.Spec, _directory.Blocks) { IsOnlyLinked = isOnlyLinked }]);
        _server = await ServeNode.StartAsync(
            chains, _serverIdentity, [listen], options, new SwarmOptions(), PatientTime.Instance, NullLogger.Instance, Token);
        _client = new Swarm(new SwarmOptions(), _clientIdentity, NullLogger.Instance, PatientTime.Instance);
        Assert.True((await _client.DialAsync(_serverIdentity.Id, _server.Addresses, Token)).IsConnected);
    }
}
