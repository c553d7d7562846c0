using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming.Receipts;

/// <summary>One call for the receipts of a stream's blocks, and the memory for its result.</summary>
internal sealed class ReceiptBatch : IDisposable
{
    public const string MemoryProblem = "other streams hold the gateway's memory for receipts";

    private readonly Lock _lock = new();
    private readonly ReceiptsBlockRef[] _blocks;
    private readonly Dictionary<ReceiptsBlockRef, int> _indexes;
    private readonly bool _isUrgent;
    private readonly ReceiptMemory _memory;
    private readonly List<byte[]> _lists = [];   // of the first blocks
    private long _reservedBytes;
    private bool _hasLargeList;
    private bool _isDisposed;

    /// <param name="isUrgent">
    /// True if the first block is the stream's next one. Its receipts may then exceed the budget, and their failure counts.
    /// </param>
    public ReceiptBatch(
        ReceiptsBlockRef[] blocks, bool isUrgent, Task<ReceiptsPage> call, ReceiptMemory memory, ReceiptGrant grant)
    {
        _blocks = blocks;
        _indexes = blocks.Index().ToDictionary(static b => b.Item, static b => b.Index);
        _isUrgent = isUrgent;
        _memory = memory;
        _reservedBytes = grant.ReservedBytes;
        _hasLargeList = grant.HasLargeList;
        Arrival = ReceiveAsync(call);
        Arrival.Ignore();
    }

    /// <summary>Completes with the call. The members that describe the result are valid only afterward.</summary>
    public Task Arrival { get; }

    /// <summary>False if the batch has only its first list, outside of the budget.</summary>
    public bool IsReserved { get; private set; } = true;

    /// <summary>The average size of the lists whose size is known; null if there are none.</summary>
    public double? AverageBytes { get; private set; }

    /// <summary>The first block whose list has exceeded the call's limit, and the size of that list; otherwise null.</summary>
    public (ReceiptsBlockRef Block, int Bytes)? Omitted { get; private set; }

    /// <summary>Why the receipts of an urgent batch's first block are missing; otherwise null.</summary>
    public (ReceiptsFault Fault, string Problem)? Failure { get; private set; }

    /// <summary>Number of leading blocks for which the batch has, or may yet get, receipts or a failure.</summary>
    private int Length
    {
        get
        {
            if (!Arrival.IsCompletedSuccessfully) return _blocks.Length;
            return Failure is null ? _lists.Count : 1;
        }
    }

    /// <summary>Returns true unless a block's receipts need another call.</summary>
    public bool Covers(ReceiptsBlockRef block) => _indexes.TryGetValue(block, out int index) && index < Length;

    /// <summary>Returns true if the batch covers no block from a height on.</summary>
    public bool EndsBelow(ulong number) => Length is var length && (length == 0 || _blocks[length - 1].Block.Number < number);

    /// <summary>Returns a block's receipts; null if they have not arrived.</summary>
    public byte[]? Find(ReceiptsBlockRef block) =>
        Arrival.IsCompleted && _indexes.TryGetValue(block, out int index) && index < _lists.Count ? _lists[index] : null;

    /// <summary>Releases the memory of a call that is still in flight. Its response is kept if there is room by then.</summary>
    public void ReleaseIfWaiting()
    {
        lock (_lock)
        {
            if (_lists.Count == 0) Release();
        }
    }

    /// <summary>Ends the reservation, and discards the response of a call that is still in flight.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            Release();
        }
    }

    private async Task ReceiveAsync(Task<ReceiptsPage> call)
    {
        ReceiptsPage page;
        try
        {
            page = await call;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            page = new ReceiptsPage([], "a silo or the database did not respond", ReceiptsFault.Unavailable);
        }

        byte[][] lists = [.. page.Lists.TakeWhile(static list => list is not null).OfType<byte[]>()];
        List<int> sizes = [.. lists.Select(static list => list.Length)];
        if (page is { Fault: ReceiptsFault.None, NextBytes: > 0 })
        {
            Omitted = (_blocks[lists.Length], page.NextBytes);
            sizes.Add(page.NextBytes);
        }

        Keep(lists);
        if (sizes.Count > 0)
        {
            AverageBytes = sizes.Average();
        }
        else if (_isUrgent)
        {
            Failure = page.Fault == ReceiptsFault.None
                ? (ReceiptsFault.Unavailable, "the response was full")
                : (page.Fault, page.Problem.TrimEnd('.'));
        }
    }

    private void Keep(byte[][] lists)
    {
        lock (_lock)
        {
            if (_isDisposed) return;
            long kept = 0;
            foreach (byte[] list in lists)
            {
                long lacking = Math.Max(0, kept + list.Length - _reservedBytes);
                if (!_memory.Bytes.TryTake(_memory.Caller, lacking)) break;
                _reservedBytes += lacking;
                kept += list.Length;
                _lists.Add(list);
            }

            bool isOutside = kept == 0 && _isUrgent && lists is not [];
            bool isLarge = isOutside && lists[0].Length > PageSize.Smallest.Bytes;
            Release(keptBytes: kept, keepsLargeList: isLarge);
            if (!isOutside) return;
            _hasLargeList = isLarge && (_hasLargeList || _memory.LargeLists.TryTake(_memory.Caller, 1));
            if (isLarge && !_hasLargeList)
            {
                Failure = (ReceiptsFault.Unavailable, MemoryProblem);
                return;
            }

            _lists.Add(lists[0]);
            IsReserved = false;
        }
    }

    private void Release(long keptBytes = 0, bool keepsLargeList = false)
    {
        _memory.Bytes.Return(_memory.Caller, _reservedBytes - keptBytes);
        _reservedBytes = keptBytes;
        if (!_hasLargeList || keepsLargeList) return;
        _memory.LargeLists.Return(_memory.Caller, 1);
        _hasLargeList = false;
    }
}
