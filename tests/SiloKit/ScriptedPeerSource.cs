using System.Buffers;
using System.Runtime.CompilerServices;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Fetching;

namespace OpSync.SiloKit;

/// <summary>
/// A data source backed by a scripted peer. Responses are encoded and parsed as bytes where that matters, without a network.
/// </summary>
internal sealed class ScriptedPeerSource(
    ScriptedPeers peers, ScriptedPeer scripted, TimeProvider time, Func<RangeKey, CancellationToken> tokenOf) : IFetchSource
{
    public PeerKey Key => new(scripted.Id);

    public async Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest question, ReadReservation room, CancellationToken cancellationToken) => question switch
        {
            GetHeadersRequest headers => FetchOutcomes.From(headers.Check(
                scripted.Headers is { } has ? Write(has, headers) : BulkResponse.CreateError(BulkCode.NotFound), chain)),
            GetAncestorsRequest ancestors when scripted.Ancestors is { } has => await AnswerAsync(has, ancestors),
            GetStateItemsRequest state when peers.States is { } states => states.Give(state),
            _ => new PeerResponse(FetchOutcome.Unsupported),
        };

    public async IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (count > 1) peers.NoteSpan(scripted.Id, first, count);
        long started = time.GetTimestamp();
        for (ulong number = first; number < first + (ulong)count; number++)
            yield return await GiveAsync(range, number, isAlone: count == 1, reservation, started, cancellationToken);
    }

    public CancellationToken TokenOf(RangeKey range) => tokenOf(range);

    public void Count(int change) => scripted.Count(change);

    public bool TryBeginLate() => scripted.TryBeginLate();

    public void EndLate() => scripted.EndLate();

    private async Task<SpanPart> GiveAsync(
        RangeKey range, ulong number, bool isAlone, ReadReservation room, long started, CancellationToken cancellationToken)
    {
        peers.NoteAsk(new Asked(scripted.Id, range, number));
        try
        {
            if (!isAlone && scripted.Spans!(number) is { } end) return end;
            PeerAnswer answer = await scripted.AnswerAsync(number, cancellationToken);
            if (answer.Bytes is not { } bytes) return SpanPart.EndAll(answer.Failure);
            if (bytes.Length > room.ForNext) await room.ExtendAsync(bytes.Length - room.ForNext, cancellationToken);
            TimeSpan elapsed = time.GetElapsedTime(started);
            byte[] buffer = isAlone ? ArrayPool<byte>.Shared.Rent(bytes.Length) : new byte[bytes.Length];
            bytes.CopyTo(buffer, 0);
            return new SpanPart(new PooledResponse(buffer, bytes.Length, isPooled: isAlone), elapsed, elapsed);
        }
        catch (OperationCanceledException)
        {
            return SpanPart.EndAll(FetchOutcome.OurFault);
        }
    }

    private async Task<PeerResponse> AnswerAsync(TestChain chain, GetAncestorsRequest question)
    {
        ulong at = TestChain.Last;
        while (at > 0 && chain.HashAt(at) != question.Hash) at--;
        if (at == 0) return new PeerResponse(FetchOutcome.NotFound);
        if ((await scripted.AnswerAsync(at, CancellationToken.None)).Bytes is null) return new PeerResponse(FetchOutcome.Timeout);
        List<CheckedBlock> blocks = [];
        for (; blocks.Count < question.Count && at > 0; at--)
        {
            peers.NoteByHash(scripted.Id, at);
            blocks.Add(CheckedBlock.Of(chain[at], chain.WireAt(at)));
        }

        return new PeerResponse(FetchOutcome.Good, blocks.ToArray());
    }

    private static byte[] Write(TestChain chain, GetHeadersRequest question)
    {
        byte[] target = new byte[HeadersWriter.SizeMax(question.Count)];
        HeadersWriter writer = new(target);
        for (int i = 0; i < question.Count; i++)
        {
            BlockId id = chain.IdAt(question.Number - (ulong)i);
            writer.Commit(HeaderExtractor.Extract(chain.Spec, chain.WireAt(id.Number), id, writer.Next));
        }

        writer.End(BulkEnd.Complete, TimeSpan.Zero);
        return target[..writer.Written];
    }
}
