using System.Buffers;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.Libp2p.Protocols.RequestResponse;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Fetches headers and bodies from an execution client and converts them to the payload format that libp2p peers send.
/// </summary>
/// <remarks>
/// <code>
/// headers ──► bodies, 2 MiB at a time ──► each joined with the header that matches its transactions
/// </code>
/// </remarks>
internal sealed class ExecutionBlocks(EthPeer peer, HeadersQuery query, ReadReservation reservation, TimeSpan timeout)
    : IDisposable
{
    private readonly Queue<(int Index, PlainBlock Block)> _ready = [];
    private EthReply? _headersReply;
    private HeaderInfo[] _headers = [];
    private int _nextBody;   // bodies before this index were received or are missing

    /// <summary>Number of headers received.</summary>
    public int Count => _headers.Length;

    /// <summary>Returns the height of the block at an index in the query.</summary>
    public ulong NumberOf(int index) => _headers[index].Number;

    /// <summary>Requests the headers. Must be called first.</summary>
    public async ValueTask<FetchOutcome> BeginAsync(CancellationToken cancellationToken)
    {
        _headersReply = await peer.GetHeadersAsync(query, timeout, cancellationToken).ConfigureAwait(false);
        if (_headersReply is not { Outcome: EthOutcome.Ok, Items: { } items }) return FetchOutcomes.From(_headersReply.Outcome);
        if (!query.TryMatch(items, out HeaderInfo[]? headers)) return FetchOutcome.Malformed;
        _headers = headers;
        return headers.Length == 0 ? FetchOutcome.NotFound : FetchOutcome.Good;
    }

    /// <summary>Returns the block at an index in the query.</summary>
    /// <param name="index">Must increase from call to call.</param>
    public async ValueTask<(FetchOutcome Outcome, PlainBlock? Block)> TakeAsync(int index, CancellationToken cancellationToken)
    {
        while (_ready.TryPeek(out (int Index, PlainBlock Block) next) && next.Index < index)
            _ready.Dequeue().Block.Buffer.Dispose();
        if (index < Count && _headers[index].HasUnknownForkFields) return (FetchOutcome.Good, WriteLaterFork());
        if (_ready.Count == 0 && _nextBody <= index && index < Count)
        {
            _nextBody = index;
            FetchOutcome outcome = await RequestBodiesAsync(cancellationToken).ConfigureAwait(false);
            if (outcome != FetchOutcome.Good) return (outcome, null);
        }

        return _ready.TryPeek(out (int Index, PlainBlock Block) found) && found.Index == index
            ? (FetchOutcome.Good, _ready.Dequeue().Block) : (FetchOutcome.NotFound, null);
    }

    public void Dispose()
    {
        foreach ((_, PlainBlock block) in _ready) block.Buffer.Dispose();
        _ready.Clear();
        _headersReply?.Dispose();
    }

    private async ValueTask<FetchOutcome> RequestBodiesAsync(CancellationToken cancellationToken)
    {
        Hash32[] hashes = [.. _headers.Skip(_nextBody).TakeWhile(static h => !h.HasUnknownForkFields).Select(static h => h.Hash)];
        using EthReply reply = await peer.GetBodiesAsync(hashes, timeout, cancellationToken).ConfigureAwait(false);
        if (reply is not { Outcome: EthOutcome.Ok, Items: { } bodies }) return FetchOutcomes.From(reply.Outcome);
        BodyMatcher matcher = new([.. Enumerable.Range(_nextBody, hashes.Length).Select(i => _headersReply!.Items![i])]);
        bool isContiguous = bodies.Count > 0 && matcher.IsWithoutGap(bodies[bodies.Count - 1].Span, bodies.Count);
        bool isForeign = false;
        for (int i = 0; i < bodies.Count; i++)
        {
            int headerIndex = i;
            if (!(isContiguous ? matcher.TryJoin(i, bodies[i].Span, out JoinedBlock block)
                : matcher.TryTake(bodies[i].Span, out headerIndex, out block)))
            {
                // A pruned or unreadable body is not misbehavior: the local chain rules may lack a hardfork.
                isForeign = matcher.IsUnrequested(bodies[i].Span);
                if (isForeign) break;
                continue;
            }

            _ready.Enqueue((_nextBody + headerIndex, PlainBlock.Of(block)));
        }

        long missing = _ready.Sum(static r => (long)r.Block.Buffer.Memory.Length) - reservation.Lease.Count;
        if (missing > 0) await reservation.ExtendAsync((int)missing, cancellationToken).ConfigureAwait(false);
        if (_ready.Count > 0) return FetchOutcome.Good;
        return isForeign ? FetchOutcome.Malformed : FetchOutcome.NotFound;
    }

    /// <summary>
    /// Writes a placeholder for a block of an unknown hardfork. The verifier reports it without penalizing the peer.
    /// </summary>
    private static PlainBlock WriteLaterFork()
    {
        PooledResponse buffer = PooledResponse.Rent(PayloadResponse.EncodedSizeMax(0));
        Span<byte> head = ((IMemoryOwner<byte>)buffer).Memory.Span;
        PayloadResponse.WritePlainHead(PayloadVersion.V4, head);
        PayloadResponse.MarkLaterFork(head);
        return new PlainBlock(buffer, PayloadByNumber.ResponseHeaderSize);
    }
}

/// <summary>
/// A block as an uncompressed response, in a buffer large enough to compress it. The owner must dispose the buffer.
/// </summary>
internal readonly record struct PlainBlock(PooledResponse Buffer, int Size)
{
    public ReadOnlySpan<byte> Bytes => Buffer.Memory.Span[..Size];

    public static PlainBlock Of(JoinedBlock block)
    {
        int size = block.SszSize;
        PooledResponse buffer = PooledResponse.Rent(PayloadResponse.EncodedSizeMax(size));
        Span<byte> bytes = ((IMemoryOwner<byte>)buffer).Memory.Span;
        PayloadResponse.WritePlainHead(block.Version, bytes);
        block.WriteSsz(bytes.Slice(PayloadByNumber.ResponseHeaderSize, size));
        return new PlainBlock(buffer, PayloadByNumber.ResponseHeaderSize + size);
    }
}
