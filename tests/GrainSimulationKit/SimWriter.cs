using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit;

/// <summary>Simulates the silo's single store writer, which commits in groups and acknowledges durable blocks.</summary>
internal sealed class SimWriter(GrainWorld world) : IStoreQueue
{
    private const int GroupMax = 256;

    /// <summary>Time to wait for more blocks before committing a group.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly Queue<StoreJob> _queue = new();
    private readonly QueuedBlocks _queued = new();
    private readonly List<RangeKey> _stalled = [];
    private bool _isNotifying;

    public bool IsEvacuating { get; set; }

    /// <summary>True if this writer's silo cannot reach the database.</summary>
    public bool HasLostStore { get; set; }

    public bool IsQueued(ulong chainId, Hash32 hash) => _queued.Contains(chainId, hash);

    public bool TryJoin(RangeKey range, Hash32 hash, TrustRank rank) => _queued.TryJoin(range.ChainId, hash, rank, range);

    public bool TryEnqueue(StoreJob job)
    {
        if (world.UnwritableChains.Contains(job.ChainId)) return false;
        if (job.Range is not null && IsEvacuating) return false;

        if (job.Done is not null && !world.IsDiskFull)
        {
            // Complete synchronously, because an awaiting caller would resume on the thread pool.
            job.Done(Store(job, job.Item.Rank));
            return true;
        }

        if (_queued.TryJoin(job.ChainId, job.Item.Block.Hash, job.Item.Rank, job.Range))
        {
            job.Lease.Dispose();
            return true;
        }

        if (_queue.Count >= world.Plan.WriterQueueMax) return false;
        if (_queue.Count == 0) world.Scheduler.After(Linger + world.CommitTime, Commit);
        _queued.Add(job);
        _queue.Enqueue(job);
        if (!_isNotifying) world.Scheduler.After(QueuedBlocks.NoticePeriod, NotifyWaiting);
        _isNotifying = true;
        return true;
    }

    private void NotifyWaiting()
    {
        foreach (IGrouping<RangeKey, ulong> range in IsEvacuating ? _queued.ReleaseRanges() : _queued.FindDelayed())
            _ = world.Silo.Grains.GetRange(range.Key).ReportQueued(new QueueNotice([.. range], IsEvacuating));
        _isNotifying = _queue.Count > 0;
        if (_isNotifying) world.Scheduler.After(QueuedBlocks.NoticePeriod, NotifyWaiting);
    }

    private void Commit()
    {
        IGrainFactory grains = world.Silo.Grains;
        if (HasLostStore && IsEvacuating)
        {
            foreach (RangeKey range in _stalled) _ = NotifyStoreRecoveredAsync(range);   // they continue with another silo
            world.Scheduler.After(RetryAfter, Commit);
            return;
        }

        if (world.IsDiskFull || HasLostStore)
        {
            _stalled.AddRange([.. _queue.Select(static j => j.Range).OfType<RangeKey>().Except(_stalled)]);
            foreach (RangeKey range in _stalled) _ = grains.GetRange(range).StoreChanged("the disk is full");
            world.Scheduler.After(RetryAfter, Commit);
            return;
        }

        List<(RangeKey Range, StoreAck Ack)> acks = [];
        for (int i = 0; i < GroupMax && _queue.TryDequeue(out StoreJob? job); i++)
        {
            AppendItem item = _queued.WithHighestRank(job.ChainId, job.Item);
            AppendResult result = Store(job, item.Rank);
            foreach (RangeKey range in job.FindRecipients(result, _queued.Complete(job.ChainId, item)!))
                acks.Add((range, new StoreAck(result.Block, result.Conflict)));
        }

        foreach (IGrouping<RangeKey, StoreAck> some in acks.GroupBy(static a => a.Range, static a => a.Ack))
            _ = grains.GetRange(some.Key).Acknowledge(new AckBatch([.. some]));
        foreach (RangeKey range in _stalled) _ = NotifyStoreRecoveredAsync(range);
        if (_queue.Count > 0) world.Scheduler.After(world.CommitTime, Commit);
    }

    /// <summary>Notifies a range that the store has recovered. If the call fails, the next commit retries it.</summary>
    private async Task NotifyStoreRecoveredAsync(RangeKey range)
    {
        await world.Silo.Grains.GetRange(range).StoreChanged(null);
        _stalled.Remove(range);
    }

    private AppendResult Store(StoreJob job, TrustRank rank)
    {
        AppendResult result = world.StoreOf(job.ChainId).Append(job.Item with { Rank = rank });
        if (result.Inserted) world.BytesStored += job.Lease.Count;
        job.Lease.Dispose();
        return result;
    }
}
