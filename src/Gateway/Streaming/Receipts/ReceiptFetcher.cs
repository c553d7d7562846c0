using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Trie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Following;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming.Receipts;

/// <summary>Adds receipts to the blocks of one stream, and reads ahead while those blocks are being sent.</summary>
/// <remarks>
/// <code>
/// sent │ this page           │ stored headers above it
///      │ batch 1  │ batch 2  │ batch 3                   calls in flight, or their results
/// </code>
/// A call is made only for the bytes that the stream can keep. The data sources' grains decide when and how it is sent.
/// Receipts are matched by block hash and receipts root, so headers that were read ahead on a dead branch only waste a call.
/// </remarks>
internal sealed class ReceiptFetcher(
    ChainStreamQuery query, ChainSpec chain, ReceiptMemory memory, ChainFollower follower, IGrainFactory grains,
    TimeProvider time) : IDisposable
{
    private const int BatchesMax = 12;

    /// <summary>Number of blocks of the first batch, before the size of their receipts is known.</summary>
    private const int FirstBatchLength = 16;

    /// <summary>A batch takes this fraction of the spare budget, which leaves room for further streams.</summary>
    private const int SpareDivisor = 3;

    private const int BatchBytesMin = 64 << 10;

    /// <summary>The memory that is reserved for a list, relative to the average.</summary>
    private const double SizeMargin = 1.25;

    /// <summary>Maximum number of headers that a step reads ahead.</summary>
    private const int ScanLengthMax = 256;

    /// <summary>Maximum number of blocks between the next one and the start of a read-ahead.</summary>
    private const ulong DistanceMax = 512;

    /// <summary>How long a step keeps its page for receipts that are in flight. Stored ones arrive within this time.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a stream keeps its reservations while it waits for the receipts of its next block.</summary>
    private static readonly TimeSpan ReservedWaitMax = TimeSpan.FromSeconds(2);

    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(4));

    /// <summary>An empty list in RLP.</summary>
    private static readonly byte[] NoReceipts = [0xc0];

    private readonly List<ReceiptBatch> _batches = [];
    private readonly Dictionary<ReceiptsBlockRef, int> _omitted = [];   // the sizes of lists that have exceeded a call's limit
    private double? _averageBytes;
    private ulong _scannedTo;
    private ReceiptsBlockRef? _held;
    private long _heldAt;
    private TimeSpan _retryDelay;
    private long _failedAt;

    /// <summary>Why the held block has no receipts. There is no fault until its first call has failed.</summary>
    public (ReceiptsFault Fault, string Problem) Failure { get; private set; } = (ReceiptsFault.None, "");

    /// <summary>True if the receipts that the last step has missed are still missing.</summary>
    public bool IsHolding => _held is { } block && FindBatch(block)?.Find(block) is null;

    private TimeSpan TimeUntilRetry => _retryDelay == TimeSpan.Zero ? _retryDelay : _retryDelay - time.GetElapsedTime(_failedAt);

    private int Room => (_averageBytes is null ? 1 : BatchesMax) - _batches.Count;

    private int ExpectedBytes => _averageBytes is { } average ? (int)(average * SizeMargin) : BatchBytesMin / FirstBatchLength;

    /// <summary>Returns the leading blocks of a page whose receipts are available, with those receipts.</summary>
    /// <param name="page">Starts with the stream's next block. If the result is empty, that block is held.</param>
    /// <param name="ceiling">The height of the stream's head.</param>
    /// <param name="isHistory">False if the stream has caught up with that head.</param>
    public async Task<ServedBlock[]> AttachAsync(ServedBlock[] page, ulong ceiling, bool isHistory)
    {
        ReceiptsBlockRef?[] needs = Array.ConvertAll(page, FindNeed);
        if (_held != needs[0]) EndHold();
        bool wasHolding = IsHolding;
        if (wasHolding && TimeUntilRetry > TimeSpan.Zero) return [];

        LearnSizes(page[0].Block.Number);
        Drop(batch => batch.EndsBelow(page[0].Block.Number));
        Request([.. needs.OfType<ReceiptsBlockRef>().Where(need => FindBatch(need) is null)], needs[0], isHistory);
        if (!wasHolding) await ReadAheadAsync(page, Math.Min(ceiling, query.To ?? ceiling));
        ServedBlock[] ready = await CollectAsync(page, needs);
        if (ready is []) Hold(needs[0]!.Value);
        else EndHold();
        return ready;
    }

    /// <summary>Completes when the held block's call has ended, or when it may be repeated.</summary>
    public Task WaitAsync()
    {
        if (FindBatch(_held!.Value) is { } batch) return batch.Arrival;

        // A timer has whole milliseconds, and one that fires too early would make the stream spin.
        double milliseconds = Math.Ceiling(TimeUntilRetry.TotalMilliseconds);
        return milliseconds > 0 ? Task.Delay(TimeSpan.FromMilliseconds(milliseconds), time) : Task.CompletedTask;
    }

    /// <summary>Discards all receipts, because the stream will not send them soon.</summary>
    public void Clear()
    {
        Drop(static _ => true);
        _omitted.Clear();
        _scannedTo = 0;
        EndHold();
    }

    public void Dispose() => Clear();

    /// <summary>Returns the reference to a block's receipts; null if the stream needs none of them.</summary>
    private ReceiptsBlockRef? FindNeed(ServedBlock block) => HeaderLogs.TryRead(block.Header, out HeaderLogs header)
        ? FindNeed(block.Block, header)
        : StoredPayloads.Read(
            chain, block, payload => FindNeed(block.Block, new HeaderLogs(payload.ReceiptsRoot, payload.LogsBloom)));

    private ReceiptsBlockRef? FindNeed(BlockId block, HeaderLogs header)
    {
        bool isWanted = query.Includes.HasReceipts || query.Includes.Logs!.MayMatch(header.Bloom);
        return isWanted && header.Root != OrderedTrie.EmptyRoot ? new ReceiptsBlockRef(block, header.Root) : null;
    }

    private ReceiptBatch? FindBatch(ReceiptsBlockRef block) => _batches.Find(batch => batch.Covers(block));

    private void LearnSizes(ulong next)
    {
        foreach (ReceiptBatch batch in _batches.Where(static batch => batch.Arrival.IsCompleted))
        {
            _averageBytes = batch.AverageBytes ?? _averageBytes;
            if (batch.Omitted is var (block, bytes)) _omitted[block] = bytes;
        }

        foreach (ReceiptsBlockRef sent in _omitted.Keys.Where(block => block.Block.Number < next)) _omitted.Remove(sent);
    }

    /// <summary>Starts calls for as many of the blocks as there is room for, and always for the stream's next block.</summary>
    /// <returns>The blocks that were not requested.</returns>
    private ReceiptsBlockRef[] Request(ReceiptsBlockRef[] blocks, ReceiptsBlockRef? next, bool isHistory)
    {
        while (blocks is [var first, ..] && (first == next || Room > 0))
        {
            bool isUrgent = first == next;
            (int length, ReceiptGrant? grant) = Reserve(blocks, isUrgent, isHistory);
            if (grant is null && !isUrgent) break;
            Task<ReceiptsPage> call = grant is { BytesMax: var bytesMax }
                ? follower.ReadReceiptsAsync(new(blocks[..length], query.Caller, isHistory) { BytesMax = bytesMax })
                : Task.FromResult(new ReceiptsPage([], ReceiptBatch.MemoryProblem, ReceiptsFault.Unavailable));
            _batches.Add(new ReceiptBatch(blocks[..length], isUrgent, call, memory, grant ?? default));
            blocks = blocks[length..];
        }

        return blocks;
    }

    /// <summary>Reserves memory for the receipts of some leading blocks.</summary>
    private (int Length, ReceiptGrant? Grant) Reserve(ReceiptsBlockRef[] blocks, bool isUrgent, bool isHistory)
    {
        long spare = memory.Spare;
        long target = Math.Max(spare / SpareDivisor, isUrgent ? BatchBytesMin : Math.Min(spare, BatchBytesMin));
        bool isKnown = _omitted.TryGetValue(blocks[0], out int first);
        if (!isKnown) first = ExpectedBytes;
        int lengthMax = Math.Min(blocks.Length, _averageBytes is null ? FirstBatchLength : GetReceiptsRequest.BlocksMax);
        int length = (int)Math.Clamp(1 + ((target - first) / ExpectedBytes), 1, lengthMax);
        int bytes = first + ((length - 1) * ExpectedBytes);
        if (!isUrgent) return (length, bytes <= spare ? memory.TryReserve(bytes) : null);
        if (length > 1 && memory.TryReserve(bytes) is { } grant) return (length, grant);

        // The streams at the tip share one call, as long as they name the same limit.
        return (1, memory.TryReserveNext(isKnown || isHistory ? first : 0));
    }

    /// <summary>Requests the receipts of the stored blocks above a page, up to a height.</summary>
    private async Task ReadAheadAsync(ServedBlock[] page, ulong last)
    {
        ulong first = Math.Max(page[^1].Block.Number, _scannedTo) + 1;
        long length = Math.Min(memory.Spare / ExpectedBytes, ScanLengthMax);
        if (Room <= 0 || first > last || first - page[0].Block.Number > DistanceMax || length <= 0) return;
        CanonicalHeaderList stored =
            await grains.GetReader(query.ChainId).GetHeaders(new BlockRange(first, Math.Min(last, first + (ulong)length - 1)));
        List<ReceiptsBlockRef> needs = [];
        foreach ((BlockId block, byte[] rlp) in stored.Headers)
        {
            _scannedTo = block.Number;
            if (HeaderLogs.TryRead(rlp, out HeaderLogs header) && FindNeed(block, header) is { } need && FindBatch(need) is null)
                needs.Add(need);
        }

        if (Request([.. needs], next: null, isHistory: true) is [var skipped, ..]) _scannedTo = skipped.Block.Number - 1;
    }

    private async Task<ServedBlock[]> CollectAsync(ServedBlock[] page, ReceiptsBlockRef?[] needs)
    {
        List<ServedBlock> ready = [];
        Task? grace = null;
        foreach ((ServedBlock block, ReceiptsBlockRef? need) in page.Zip(needs))
        {
            if (need is not { } wanted)
            {
                ready.Add(block with { Receipts = NoReceipts });
                continue;
            }

            if (FindBatch(wanted) is not { } batch) break;
            if (!batch.Arrival.IsCompleted) await Task.WhenAny(batch.Arrival, grace ??= Task.Delay(GracePeriod, time));
            if (!batch.Arrival.IsCompleted) break;
            await batch.Arrival;
            if (batch.Find(wanted) is not { } list) break;

            // Receipts outside of the budget make a page of their own, whose reservation includes them.
            if (batch.IsReserved || ready is []) ready.Add(block with { Receipts = list });
            if (!batch.IsReserved) break;
        }

        return [.. ready];
    }

    /// <summary>Keeps only the calls in flight after a while, so that a stream that waits for long reserves no memory.</summary>
    private void Hold(ReceiptsBlockRef block)
    {
        if (_held != block) _heldAt = time.GetTimestamp();
        _held = block;
        ReceiptBatch? own = FindBatch(block);
        if (own is { Arrival.IsCompleted: true, Failure: { } failure })
        {
            Failure = failure;
            _retryDelay = RetryBackoff.Next(_retryDelay);
            _failedAt = time.GetTimestamp();
            Drop(static _ => true);
            _scannedTo = 0;
        }
        else if (own is not null && time.GetElapsedTime(_heldAt) >= ReservedWaitMax)
        {
            if (Drop(batch => batch != own && batch.Arrival.IsCompleted)) _scannedTo = 0;
            foreach (ReceiptBatch batch in _batches) batch.ReleaseIfWaiting();
        }
    }

    private void EndHold()
    {
        _held = null;
        _retryDelay = TimeSpan.Zero;
        Failure = (ReceiptsFault.None, "");
    }

    /// <returns>True if any batch matched.</returns>
    private bool Drop(Predicate<ReceiptBatch> matches)
    {
        List<ReceiptBatch> dropped = _batches.FindAll(matches);
        foreach (ReceiptBatch batch in dropped)
        {
            batch.Dispose();
            _batches.Remove(batch);
        }

        return dropped.Count > 0;
    }
}
