using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming.Receipts;

/// <summary>One call for the receipts of a stream's blocks, and the part of its result that fits in the budget.</summary>
/// <remarks>Memory is reserved only when the response arrives, so a call that waits for a data source holds none.</remarks>
internal sealed class ReceiptBatch : IDisposable
{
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
    public ReceiptBatch(ReceiptsBlockRef[] blocks, bool isUrgent, Task<ReceiptsPage> call, ReceiptMemory memory)
    {
        _blocks = blocks;
        _indexes = blocks.Index().ToDictionary(static b => b.Item, static b => b.Index);
        _isUrgent = isUrgent;
        _memory = memory;
        Arrival = ReceiveAsync(call);
        Arrival.Ignore();
    }

    /// <summary>Completes with the call. The members that describe the result are valid only afterward.</summary>
    public Task Arrival { get; }

    /// <summary>The height of the last requested block.</summary>
    public ulong Last => _blocks[^1].Block.Number;

    /// <summary>False if the batch has only its first list, outside of the budget.</summary>
    public bool IsReserved { get; private set; } = true;

    /// <summary>The average size of the received lists; null if there were none.</summary>
    public double? AverageBytes { get; private set; }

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

    /// <summary>Ends the reservation, or discards the response of a call that is still in flight.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _memory.Bytes.Return(_memory.Caller, _reservedBytes);
            _reservedBytes = 0;
            if (_hasLargeList) _memory.LargeLists.Return(_memory.Caller, 1);
            _hasLargeList = false;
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
        if (lists.Length > 0)
        {
            AverageBytes = lists.Average(static list => list.Length);
            Keep(lists);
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
            foreach (byte[] list in lists)
            {
                if (!_memory.Bytes.TryTake(_memory.Caller, list.Length)) break;
                _reservedBytes += list.Length;
                _lists.Add(list);
            }

            if (_lists.Count > 0 || !_isUrgent) return;
            bool isLarge = lists[0].Length > PageSize.Smallest.Bytes;
            _hasLargeList = isLarge && _memory.LargeLists.TryTake(_memory.Caller, 1);
            if (isLarge && !_hasLargeList)
            {
                Failure = (ReceiptsFault.Unavailable, "other streams hold the gateway's memory for receipts");
                return;
            }

            _lists.Add(lists[0]);
            IsReserved = false;
        }
    }
}
