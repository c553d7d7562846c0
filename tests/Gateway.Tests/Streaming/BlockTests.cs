using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using OpSync.Codec.Archive;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming;

/// <summary>Stored blocks over HTTP, one at a time and as streams.</summary>
public sealed class BlockTests
{
    private const string Blocks = "/v1/chains/samples/blocks";
    private const string Records = "/v1/chains/samples/stream";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Genesis_block_is_fetched_on_demand()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        await SiloWorld.UntilAsync(
            async () => (await gateway.GetAsync("/v1/chains/samples"))["usablePeers"]!.AsArray().Count > 0,
            static () => "No peer can be asked.");
        await RequestGenesisUntilAsync(gateway, static status => status == HttpStatusCode.OK);
        JsonNode genesis = await gateway.GetAsync("/v1/chains/samples/blocks/0?format=header");
        Assert.Equal(TestChain.Right.HashAt(0).ToString(), (string)genesis["hash"]!);
        Assert.Equal(0, (int)(await gateway.GetAsync("/v1/chains/samples/blocks?from=0&format=header"))["number"]!);
    }

    /// <summary>A failed operator range would be reported as an incident.</summary>
    [Fact]
    public async Task Failed_genesis_fetch_is_not_listed_as_an_operator_range()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Lacking("lacking", static _ => true));
        await SiloWorld.UntilAsync(
            async () => (await gateway.GetAsync("/v1/chains/samples"))["usablePeers"]!.AsArray().Count > 0,
            static () => "No peer can be asked.");

        await RequestGenesisUntilAsync(gateway, status =>
        {
            Assert.Equal(HttpStatusCode.NotFound, status);
            return gateway.World.ScriptedPeers.AskedOf("lacking").Any(static asked => asked.Number == 0);
        });

        ChainReport chain = await gateway.World.Chain.GetReport();
        Assert.Equal((0, 0), (chain.RangeIds.Length, chain.EndedRangeIds.Length));
    }

    [Fact]
    public async Task Block_is_served_in_every_format_by_height_and_by_hash()
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        foreach (string path in new[] { $"{Blocks}/7", $"{Blocks}/{TestChain.Right.HashAt(7)}" })
        {
            Assert.Equal(Ssz(7), await BytesAsync(gateway, path, BlockFormats.Ssz));
            Assert.Equal(Ssz(7), await BytesAsync(gateway, path, "*/*"));
            Assert.Equal(TestChain.Right.WireAt(7), await BytesAsync(gateway, path, BlockFormats.Wire));
            Assert.Equal(TestChain.Right.WireAt(7), await BytesAsync(gateway, path + "?format=wire", BlockFormats.Ssz));

            JsonNode engine = JsonNode.Parse(await BytesAsync(gateway, path, BlockFormats.Json))!["executionPayload"]!;
            Assert.Equal("0x7", (string)engine["blockNumber"]!);
            Assert.Equal(TestChain.Right.HashAt(7).ToString(), (string)engine["blockHash"]!);
            AssertIsBlock(engine, 7);

            JsonNode header = JsonNode.Parse(await BytesAsync(gateway, path, BlockFormats.Header))!;
            Assert.True(Hex.TryDecode((string)header["rlp"]!, out byte[]? rlp));
            Assert.Equal(TestChain.Right.HashAt(7), Keccak256.Hash(rlp));
            Assert.Equal(Ssz(7).Length, (int)header["size"]!);
        }

        await gateway.GetAsync($"{Blocks}/11", HttpStatusCode.NotFound);
        await gateway.GetAsync($"{Blocks}/{TestChain.Right.HashAt(11)}", HttpStatusCode.NotFound);
        await gateway.GetAsync($"{Blocks}/seven", HttpStatusCode.BadRequest);
        await gateway.GetAsync($"{Blocks}/{TestChain.Right.HashAt(7).ToString()[..^1]}", HttpStatusCode.BadRequest);
        await gateway.GetAsync($"{Blocks}/7?format=rlp", HttpStatusCode.BadRequest);
        await gateway.SendAsync(HttpMethod.Get, $"{Blocks}/7", null, HttpStatusCode.NotAcceptable, ("Accept", "image/png"));
    }

    [Fact]
    public async Task Block_with_a_matching_ETag_returns_not_modified()
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        foreach (string path in new[] { $"{Blocks}/7", $"{Blocks}/{TestChain.Right.HashAt(7)}" })
        {
            using HttpResponseMessage first = await gateway.Client.GetAsync(path, Token);
            Assert.Equal(TestChain.Right.HashAt(7).ToString(), Assert.Single(first.Headers.GetValues("OpSync-Block-Hash")));
            using HttpRequestMessage again = new(HttpMethod.Get, path);
            again.Headers.IfNoneMatch.Add(first.Headers.ETag!);
            using HttpResponseMessage second = await gateway.Client.SendAsync(again, Token);
            Assert.Equal(HttpStatusCode.NotModified, second.StatusCode);
            Assert.Empty(await second.Content.ReadAsByteArrayAsync(Token));

            // A different format has a different ETag.
            using HttpRequestMessage other = new(HttpMethod.Get, path + "?format=wire");
            other.Headers.IfNoneMatch.Add(first.Headers.ETag!);
            using HttpResponseMessage third = await gateway.Client.SendAsync(other, Token);
            Assert.Equal(HttpStatusCode.OK, third.StatusCode);
        }

        using HttpRequestMessage head = new(HttpMethod.Head, $"{Blocks}/7");
        using HttpResponseMessage headed = await gateway.Client.SendAsync(head, Token);
        Assert.Equal((HttpStatusCode.OK, (long)Ssz(7).Length), (headed.StatusCode, headed.Content.Headers.ContentLength));
    }

    [Fact]
    public async Task Block_stream_returns_blocks_in_order_as_SSZ_JSON_or_archive_and_ends_at_the_first_gap()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 300);
        await gateway.CompleteAsync(await gateway.PostRangeAsync(400, 410));

        byte[] ssz = await BytesAsync(gateway, $"{Blocks}?from=5", BlockFormats.SszStream);
        ReadOnlyMemory<byte> rest = ssz;
        ulong number = 5;
        for (; rest.Length > 0; number++)
        {
            Assert.Equal(number, BinaryPrimitives.ReadUInt64LittleEndian(rest.Span));
            int length = BinaryPrimitives.ReadInt32LittleEndian(rest.Span[8..]);
            Assert.Equal(Ssz(number), rest.Slice(BlockFormatWriter.SszRecordSize, length).ToArray());
            rest = rest[(BlockFormatWriter.SszRecordSize + length)..];
        }

        Assert.Equal(301UL, number);
        Assert.Equal(
            "no-such-block", (string)(await gateway.GetAsync($"{Blocks}?from=301&to=399", HttpStatusCode.NotFound))["code"]!);

        string[] lines = System.Text.Encoding.UTF8.GetString(
            await BytesAsync(gateway, $"{Blocks}?from=400&to=410", BlockFormats.Lines)).TrimEnd().Split('\n');
        Assert.Equal(11, lines.Length);
        for (int i = 0; i < lines.Length; i++) AssertIsBlock(JsonNode.Parse(lines[i])!["executionPayload"]!, 400 + (ulong)i);

        byte[] archive = await BytesAsync(gateway, $"{Blocks}?from=400&to=402&format=wire", "*/*");
        Assert.Equal(OperationStatus.Done, ArchiveHeader.Read(archive, out ArchiveHeader header));
        Assert.Equal(
            (TestChain.Id, TestChain.Right.Spec.Genesis.Hash, 400UL, 402UL),
            (header.ChainId, header.GenesisHash, header.First, header.Last));
        int at = ArchiveHeader.Size;
        for (ulong n = 400; n <= 402; n++)
        {
            Assert.Equal(
                OperationStatus.Done, ArchiveRecord.Read(archive.AsSpan(at), PayloadByNumber.SizeMax, out ArchiveRecord record));
            Assert.Equal(n, record.Number);
            Assert.Equal(TestChain.Right.WireAt(n), archive.AsSpan(at + ArchiveRecord.Size, record.PayloadSize).ToArray());
            at += ArchiveRecord.Size + record.PayloadSize;
        }

        Assert.Equal(archive.Length, at);
        await gateway.GetAsync($"{Blocks}?from=5&to=4", HttpStatusCode.BadRequest);
        await gateway.GetAsync(Blocks, HttpStatusCode.BadRequest);
    }

    [Fact]
    public async Task Blocks_trusted_only_by_a_callers_anchor_are_served_only_with_its_range_id()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        ScriptedPeer peer = ScriptedPeer.Honest("honest");
        await gateway.World.AddAsync(peer);
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        using HttpResponseMessage posted = await syncer.PostAsync(
            "/v1/ranges", new StringContent(TestGateway.RangeBody(1, 10), new MediaTypeHeaderValue("application/json")), Token);
        string id = (string)(await TestGateway.ReadAsync(posted, HttpStatusCode.Accepted))["id"]!;
        await gateway.CompleteAsync(id);

        await gateway.GetAsync($"{Blocks}/7", HttpStatusCode.NotFound);
        await gateway.GetAsync($"{Blocks}/{TestChain.Right.HashAt(7)}", HttpStatusCode.NotFound);
        await gateway.GetAsync($"{Blocks}/{TestChain.Right.HashAt(7)}?range={id}", HttpStatusCode.BadRequest);
        await gateway.GetAsync($"{Blocks}?from=1&to=10", HttpStatusCode.NotFound);
        Assert.Equal(Ssz(7), await BytesAsync(gateway, $"{Blocks}/7?range={id}", BlockFormats.Ssz));
        Assert.NotEmpty(await BytesAsync(gateway, $"{Blocks}?from=1&range={id}", BlockFormats.SszStream));
        await gateway.GetAsync($"{Blocks}/11?range={id}", HttpStatusCode.BadRequest);
        await gateway.GetAsync($"{Blocks}/7?range=x", HttpStatusCode.NotFound);

        peer.Held();   // the range must not complete before it is canceled
        string open = await gateway.PostRangeAsync(1, 700);
        await gateway.SendAsync(HttpMethod.Delete, $"/v1/ranges/{open}", null, HttpStatusCode.OK);
        Assert.Equal(
            "range-not-complete",
            (string)(await gateway.GetAsync($"{Blocks}/700?range={open}", HttpStatusCode.Conflict))["code"]!);
    }

    [Fact]
    public async Task Range_whose_anchor_conflicts_with_stored_blocks_returns_409_on_reads_even_after_a_restart()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        await gateway.CompleteAsync(await gateway.PostRangeAsync(1, 10));
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        string body =
            $$$"""{"chain":"samples","first":1,"last":10,"anchor":{"number":10,"hash":"{{{TestChain.Wrong.HashAt(10)}}}"}}""";
        using HttpResponseMessage posted = await syncer.PostAsync(
            "/v1/ranges", new StringContent(body, new MediaTypeHeaderValue("application/json")), Token);
        string id = (string)(await TestGateway.ReadAsync(posted, HttpStatusCode.Accepted))["id"]!;
        await gateway.World.AddAsync(ScriptedPeer.Following("other", TestChain.Wrong));
        JsonNode range = await gateway.CompleteAsync(id);

        Assert.Equal(("contradicted", 10UL), ((string)range["stall"]!["code"]!, (ulong)range["stored"]!));
        Assert.Equal(
            "range-not-complete", (string)(await gateway.GetAsync($"{Blocks}/7?range={id}", HttpStatusCode.Conflict))["code"]!);

        await gateway.World.KillAsync();
        await gateway.World.StartSiloAsync();
        Assert.Equal("contradicted", (string)(await gateway.GetAsync($"/v1/ranges/{id}"))["stall"]!["code"]!);
        Assert.Equal(
            "range-not-complete", (string)(await gateway.GetAsync($"{Blocks}/7?range={id}", HttpStatusCode.Conflict))["code"]!);
        Assert.Equal(
            "range-not-complete",
            (string)(await gateway.GetAsync($"{Blocks}?from=1&range={id}", HttpStatusCode.Conflict))["code"]!);
    }

    [Long]
    [Fact]
    public async Task Ten_live_block_streams_share_one_download_and_a_slow_reader_does_not_block_the_rest()
    {
        // The budget is small enough that the slow follower could hold all of it without a per-caller share.
        GatewayLimits limits = new() { BlockBytesMax = 6 << 20, CallerBlockBytesMax = 6 << 20 };
        await using TestGateway gateway = await TestGateway.OpenAsync(limits);
        const ulong first = 1, last = TestChain.Last;
        using HttpClient client = gateway.NewClient(TestGateway.Streamer);
        using SemaphoreSlim slowGate = new(0);
        Task<int> slow = FollowAsync(
            client, first, last, async count => { if (count % 50 == 0) await slowGate.WaitAsync(Token); });
        Task<int>[] fast = [.. Enumerable.Range(0, 9).Select(_ => FollowAsync(client, first, last, _ => Task.CompletedTask))];

        await gateway.World.AddAsync(ScriptedPeer.Honest("one"));   // a second peer would cause hedged requests
        string id = await gateway.PostRangeAsync(first, last);
        await gateway.CompleteAsync(id);

        // The others finish while the slow follower has read only a small part.
        Assert.All(await Task.WhenAll(fast), count => Assert.Equal((int)(last - first + 1), count));
        Assert.False(slow.IsCompleted);
        slowGate.Release(1_000);
        Assert.Equal((int)(last - first + 1), await slow);
        Assert.Empty(gateway.World.ScriptedPeers.AskedTwice());
        CallerBudget budget = (CallerBudget)gateway.Services.GetService(typeof(CallerBudget))!;
        Assert.InRange(budget.Peak, 1, limits.BlockBytesMax);
        await SiloWorld.UntilAsync(() => Task.FromResult(budget.Used == 0), "The budget does not come back.");
    }

    [Long]
    [Fact]
    public async Task Streams_are_limited_per_caller_and_in_total()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(new GatewayLimits { CallerStreamsMax = 2, StreamsMax = 3 });
        using HttpClient other = gateway.NewClient(TestGateway.Reader);
        List<HttpResponseMessage> open = [];
        for (int i = 0; i < 2; i++)
            open.Add(await gateway.Client.GetAsync(
                $"{Records}?from=1", HttpCompletionOption.ResponseHeadersRead, Token));

        await gateway.GetAsync($"{Records}?from=1", HttpStatusCode.TooManyRequests);
        open.Add(await other.GetAsync($"{Records}?from=1", HttpCompletionOption.ResponseHeadersRead, Token));
        using (HttpResponseMessage full = await other.GetAsync($"{Records}?from=1", Token))
            Assert.Equal(HttpStatusCode.ServiceUnavailable, full.StatusCode);
        foreach (HttpResponseMessage response in open) response.Dispose();

        // Closing a stream releases its slot.
        StreamSlots slots = ((LocalStreamDirectory)gateway.Services.GetService(typeof(LocalStreamDirectory))!).Slots;
        await SiloWorld.UntilAsync(() => Task.FromResult(slots.Used == 0), () => $"{slots.Used} streams stay open.");
    }

    /// <summary>A request waits only a few seconds for the fetch that it starts, so callers repeat it.</summary>
    private static Task RequestGenesisUntilAsync(TestGateway gateway, Func<HttpStatusCode, bool> isDone) => TestTime.UntilAsync(
        async () =>
        {
            using HttpResponseMessage response = await gateway.Client.GetAsync($"{Blocks}/0?format=header", Token);
            return response.StatusCode;
        },
        isDone);

    /// <summary>Reads a stream to its end, verifies each block and returns the block count.</summary>
    private static async Task<int> FollowAsync(HttpClient client, ulong first, ulong last, Func<int, Task> pace)
    {
        using HttpResponseMessage response = await client.GetAsync(
            $"{Records}?from={first}&to={last}&format=ssz", HttpCompletionOption.ResponseHeadersRead, Token);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        await using Stream stream = await response.Content.ReadAsStreamAsync(Token);
        byte[] head = new byte[1 + sizeof(int)];
        int count = 0;
        while (await stream.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, Token) == head.Length)
        {
            byte[] body = new byte[BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(1))];
            await stream.ReadExactlyAsync(body, Token);
            if (head[0] != 0) continue;   // not a block
            Assert.Equal(first + (ulong)count, BinaryPrimitives.ReadUInt64LittleEndian(body));
            Assert.Equal(Ssz(first + (ulong)count), body[sizeof(ulong)..]);
            await pace(++count);
        }

        return count;
    }

    private static async Task<byte[]> BytesAsync(TestGateway gateway, string path, string accept)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, path);
        request.Headers.Accept.Add(MediaTypeWithQualityHeaderValue.Parse(accept));
        using HttpResponseMessage response = await gateway.Client.SendAsync(request, Token);
        byte[] bytes = await response.Content.ReadAsByteArrayAsync(Token);
        Assert.True(response.IsSuccessStatusCode, System.Text.Encoding.UTF8.GetString(bytes));
        return bytes;
    }

    private static readonly Lazy<byte[][]> AllSsz = new(static () =>
    {
        PayloadResponseReader reader = new(TestChain.Right.Spec);
        byte[][] all = new byte[TestChain.Last + 1][];
        for (ulong number = 1; number <= TestChain.Last; number++)
        {
            Assert.Equal(PayloadFault.None, reader.Read(TestChain.Right.WireAt(number), number, out _));
            all[number] = reader.Ssz.ToArray();
        }

        return all;
    });

    private static byte[] Ssz(ulong number) => AllSsz.Value[number];

    private static void AssertIsBlock(JsonNode engine, ulong number)
    {
        byte[] ssz = Ssz(number);
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(
            ssz, TestChain.Right.Spec.VersionAt(TestChain.Right[number].Timestamp), out ExecutionPayloadView view));
        Assert.Equal(view.BlockHash.ToString(), (string)engine["blockHash"]!);
        Assert.Equal(view.StateRoot.ToString(), (string)engine["stateRoot"]!);
        Assert.Equal(Hex.Encode(view.LogsBloom), (string)engine["logsBloom"]!);
        Assert.Equal(Hex.Encode(view.ExtraData), (string)engine["extraData"]!);
        Assert.Equal($"0x{view.GasLimit:x}", (string)engine["gasLimit"]!);
        Assert.Equal($"0x{view.Timestamp:x}", (string)engine["timestamp"]!);
        Assert.Equal(view.WithdrawalsRoot.ToString(), (string)engine["withdrawalsRoot"]!);
        JsonArray transactions = engine["transactions"]!.AsArray();
        Assert.Equal(view.Transactions.Count, transactions.Count);
        for (int i = 0; i < transactions.Count; i++) Assert.Equal(Hex.Encode(view.Transactions[i]), (string)transactions[i]!);
        Assert.Empty(engine["withdrawals"]!.AsArray());
    }
}
