using OpSync.Codec.Bulk;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit;
using OpSync.PeerKit.Rlpx;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

/// <summary>Requests to well-behaved and misbehaving peers.</summary>
public sealed class ClientTests : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly NodeRig _rig = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _rig.DisposeAsync();

    [Fact]
    public async Task Responses_are_matched_to_requests_in_any_order()
    {
        (ScriptedPeer script, EthPeer peer) = await _rig.ConnectAsync();
        Task<EthReply>[] asking =
            [.. Enumerable.Range(1, OpenRequests.CountMax).Select(i => AskAsync(peer, new HeadersQuery((ulong)i, null, i)))];
        List<(ulong Id, HeadersQuery Query)> queries = [];
        for (int i = 0; i < asking.Length; i++) queries.Add(await ReadQueryAsync(script));
        using (EthReply busy = await AskAsync(peer, new HeadersQuery(1, null, 1))) Assert.Equal(EthOutcome.Busy, busy.Outcome);

        queries.Reverse();
        foreach ((ulong id, HeadersQuery query) in queries) await AnswerAsync(script, id, query);
        for (int i = 0; i < asking.Length; i++)
        {
            using EthReply reply = await asking[i];
            Assert.Equal(EthOutcome.Ok, reply.Outcome);
            Assert.True(new HeadersQuery((ulong)i + 1, null, i + 1).TryMatch(reply.Items!, out HeaderInfo[]? headers));
            Assert.Equal(i + 1, headers.Length);
        }
    }

    [Fact]
    public async Task Late_response_is_discarded()
    {
        (ScriptedPeer script, EthPeer peer) = await _rig.ConnectAsync();
        Task<EthReply> asking = AskAsync(peer, new HeadersQuery(5, null, 1));
        (ulong late, HeadersQuery query) = await ReadQueryAsync(script);
        _rig.Time.Advance(Timeout);
        Assert.Equal(EthOutcome.Timeout, (await asking).Outcome);

        asking = AskAsync(peer, new HeadersQuery(6, null, 1));
        (ulong id, HeadersQuery next) = await ReadQueryAsync(script);
        await AnswerAsync(script, late, query);
        await AnswerAsync(script, id, next);
        using EthReply reply = await asking;
        Assert.True(new HeadersQuery(6, null, 1).TryMatch(reply.Items!, out _));
    }

    [Fact]
    public async Task Request_can_be_canceled()
    {
        (ScriptedPeer script, EthPeer peer) = await _rig.ConnectAsync();
        using CancellationTokenSource cancellation = new();
        Task<EthReply> asking = peer.GetBodiesAsync(new[] { WindowBlocks.HashOf(1) }, Timeout, cancellation.Token).AsTask();
        (int id, _) = await script.ReadAsync();
        Assert.Equal(NodeRig.FirstId + (int)EthMessageId.GetBlockBodies, id);
        await cancellation.CancelAsync();
        Assert.Equal(EthOutcome.Cancelled, (await asking).Outcome);
        Assert.Null(peer.End);
    }

    [Fact]
    public async Task Disconnect_during_a_response_fails_pending_requests()
    {
        (ScriptedPeer script, EthPeer peer) = await _rig.ConnectAsync();
        Task<EthReply> asking = AskAsync(peer, new HeadersQuery(1, null, 400));
        await ReadQueryAsync(script);
        byte[] frame = new byte[FrameCodec.HeadSize + FrameCodec.SealedSize(5_000)];
        script.Codec.Seal(frame, 5_000);
        await script.SendRawAsync(frame[..2_000]);
        script.HangUp();
        Assert.Equal(EthOutcome.Ended, (await asking).Outcome);
        Assert.Equal(EndCause.HungUp, peer.End!.Cause);
        Assert.Equal(EthOutcome.Ended, (await AskAsync(peer, new HeadersQuery(1, null, 1))).Outcome);
    }

    [Theory]
    [InlineData(2)]    // more than requested
    [InlineData(-1)]   // not a list of headers
    public async Task Invalid_response_ends_the_session(int count)
    {
        (ScriptedPeer script, EthPeer peer) = await _rig.ConnectAsync();
        Task<EthReply> asking = AskAsync(peer, new HeadersQuery(1, null, 1));
        (ulong id, _) = await ReadQueryAsync(script);
        if (count > 0) await AnswerAsync(script, id, new HeadersQuery(1, null, count));
        else await script.SendAsync(NodeRig.FirstId + (int)EthMessageId.BlockHeaders, $"c2{id:x2}05");
        Assert.Equal(EthOutcome.Malformed, (await asking).Outcome);
        Assert.Equal(DisconnectReason.SubprotocolError, await script.ReadReasonAsync());
    }

    [Fact]
    public async Task Wrong_headers_do_not_match_the_query()
    {
        (ScriptedPeer script, EthPeer peer) = await _rig.ConnectAsync();
        HeadersQuery asked = new(200, null, 3, 0, IsDownwards: true);
        foreach ((HeadersQuery sent, bool matches) in new[]
        {
            (asked, true),
            (asked with { Count = 2 }, true),   // fewer are allowed
            (asked with { Start = 199 }, false),
            (asked with { IsDownwards = false }, false),
            (asked with { Skip = 1 }, false),
            (asked with { Count = 0 }, true),
        })
        {
            Task<EthReply> asking = AskAsync(peer, asked);
            (ulong id, _) = await ReadQueryAsync(script);
            await AnswerAsync(script, id, sent);
            using EthReply reply = await asking;
            Assert.Equal(matches, asked.TryMatch(reply.Items!, out _));
            if (sent.Count > 0) Assert.False((asked with { StartHash = WindowBlocks.HashOf(7) }).TryMatch(reply.Items!, out _));
        }
    }

    [Fact]
    public async Task Transaction_and_receipt_messages_are_ignored_and_an_unknown_message_id_ends_the_session()
    {
        (ScriptedPeer script, EthPeer peer) = await _rig.ConnectAsync();
        EthMessageId[] dropped =
        [
            EthMessageId.Transactions, EthMessageId.NewPooledTransactionHashes, EthMessageId.PooledTransactions,
            EthMessageId.Receipts,
        ];
        foreach (EthMessageId id in dropped) await script.SendAsync(NodeRig.FirstId + (int)id, "c180");
        await script.SendAsync(2, "c0");
        Assert.Equal(3, (await script.ReadAsync()).Id);
        await script.SendAsync(NodeRig.FirstId + EthProtocol.Length, "c0");
        Assert.Equal(DisconnectReason.SubprotocolError, await script.ReadReasonAsync());
        Assert.Equal(EndCause.BadMessage, peer.End!.Cause);
    }

    private static Task<EthReply> AskAsync(EthPeer peer, HeadersQuery query) =>
        peer.GetHeadersAsync(query, Timeout, Token).AsTask();

    private static async Task<(ulong Id, HeadersQuery Query)> ReadQueryAsync(ScriptedPeer script)
    {
        (int id, byte[] message) = await script.ReadAsync();
        Assert.Equal(NodeRig.FirstId + (int)EthMessageId.GetBlockHeaders, id);
        Assert.True(HeadersQuery.TryRead(message, out ulong requestId, out HeadersQuery query));
        return (requestId, query);
    }

    private static async Task AnswerAsync(ScriptedPeer script, ulong id, HeadersQuery query)
    {
        using EthResponseBuilder answer = new(query.Count);
        await DevnetFile.Blocks.ReadHeadersAsync(query, answer, Token);
        await script.SendAsync(NodeRig.FirstId + (int)EthMessageId.BlockHeaders, answer.Finish(id));
    }
}
