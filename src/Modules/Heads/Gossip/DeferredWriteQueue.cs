using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>Delays this silo's writes of a chain's gossiped blocks, so that normally only one silo writes each block.</summary>
/// <remarks>
/// <code>
///                          0 s                    0.75 s                   1 s
/// silo of the head grain   write, then report
/// any other silo           wait                   query the head grain     write unless it is stored
/// </code>
/// Writes are idempotent, so a second one only costs time. Every doubt therefore leads to an immediate write. Thread-safe.
/// </remarks>
/// <param name="isWriter">Returns true if this silo hosts the chain's head grain.</param>
internal sealed class DeferredWriteQueue(Func<bool> isWriter, TimeProvider time)
{
    /// <summary>A block that is not confirmed as stored within this time is written.</summary>
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Leaves the writer most of the timeout, and the head grain enough to respond.</summary>
    private static readonly TimeSpan QueryDelay = TimeSpan.FromMilliseconds(750);

    /// <summary>After a timeout, blocks are written immediately for this long, because the writer may have failed.</summary>
    private static readonly TimeSpan TakeoverDuration = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly List<(BlockId Block, Action Write)> _deferred = [];
    private bool _isConfirming;   // the head grain's last response could confirm blocks
    private long? _timedOutAt;

    /// <summary>The blocks that wait for a confirmation.</summary>
    public BlockId[] Blocks
    {
        get
        {
            lock (_lock) return [.. _deferred.Select(static d => d.Block)];
        }
    }

    /// <summary>Writes a block now, later, or never if another silo does. Writes keep the order of these calls.</summary>
    /// <param name="write">Queues the block for the store, without blocking.</param>
    /// <param name="query">Triggers a report to the head grain, whose response goes to <see cref="OnResponse"/>.</param>
    public void Add(BlockId block, Action write, Action query)
    {
        lock (_lock)
        {
            _deferred.Add((block, write));
            bool hasTakenOver = _timedOutAt is { } at && time.GetElapsedTime(at) < TakeoverDuration;
            if (!_isConfirming || hasTakenOver || isWriter())
            {
                WriteAll();
                return;
            }
        }

        _ = AwaitConfirmationAsync(block, query);
    }

    /// <param name="stored">The confirmed blocks; null if the report failed, or the head grain has not looked them up.</param>
    public void OnResponse(BlockId[]? stored)
    {
        lock (_lock)
        {
            _isConfirming = stored is not null;
            if (stored is null) WriteAll();
            else _deferred.RemoveAll(d => stored.Contains(d.Block));
        }
    }

    private async Task AwaitConfirmationAsync(BlockId block, Action query)
    {
        await Task.Delay(QueryDelay, time).ConfigureAwait(false);
        if (!IsDeferred(block)) return;

        // The remainder starts now, so that a pause of this process does not count against the writer.
        query();
        await Task.Delay(ConfirmationTimeout - QueryDelay, time).ConfigureAwait(false);
        lock (_lock)
        {
            if (!IsDeferred(block)) return;
            _timedOutAt = time.GetTimestamp();
            WriteAll();
        }
    }

    private bool IsDeferred(BlockId block)
    {
        lock (_lock) return _deferred.Exists(d => d.Block == block);
    }

    private void WriteAll()
    {
        Action[] writes = [.. _deferred.Select(static d => d.Write)];
        _deferred.Clear();
        foreach (Action write in writes) write();
    }
}
