using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Diagnostics;
using System.Threading.Channels;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Grains;
using OpSync.Silo.Chains;
using OpSync.Storage;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Storing;

/// <summary>The silo's store writer. Group-commits verified blocks and acknowledges them once they are durable.</summary>
/// <remarks>
/// <code>
/// verified block ──► queue ──► group ──► commit ──► acknowledgement to its range
///                                           └─ if the store is full or broken: notify the ranges and retry
/// </code>
/// A block stays in memory, counted in the memory budget, until its commit succeeds, so a full disk stalls ranges without losing
/// data. Each chain has its own lanes, so a slow or broken store does not block the others. Blocks that a caller waits for, such
/// as tip blocks, use a separate lane, because a disk that is too full for ranges still accepts them for a while.
///
/// While a commit is slow, the ranges receive notices of their queued blocks, and so repeat no promotions. If only this silo has
/// lost the store, the notice releases the blocks, and the ranges fetch them again on another silo.
///
/// Range windows limit the blocks of ranges. Gossiped and posted blocks have no such limit, so with several chains this class
/// caps each chain's share of the budget for them.
/// </remarks>
internal sealed class StoreWriter(
    ChainRegistry chains, IGrainFactory grains, IOptions<StoreWriterOptions> options, IByteBudget budget,
    StoreWriterStats stats, TimeProvider time, ILogger<StoreWriter> log, WriteFailureTracker? writeFailures = null,
    EvacuationSignal? mustEvacuate = null)
    : BackgroundService, IStoreQueue
{
    /// <summary>
    /// Unsolicited blocks use at most 1/8 of the budget, summed over all chains but one. That is half of what their ranges leave
    /// to the remaining chain.
    /// </summary>
    private const int UnsolicitedPart = 8;

    private static readonly ActivitySource Spans = new("OpSync.Silo");

    private readonly FrozenDictionary<(ulong ChainId, bool IsUrgent), Lane> _lanes = chains.ChainIds
        .SelectMany(static _ => (bool[])[false, true], (id, isUrgent) => new Lane(id, options.Value.QueueMax, isUrgent))
        .ToFrozenDictionary(static l => (l.ChainId, l.IsUrgent));

    private readonly QueuedBlocks _queued = new();

    public bool IsEvacuating => mustEvacuate?.Invoke() == true;

    public bool TryEnqueue(StoreJob job)
    {
        if (!_lanes.TryGetValue((job.ChainId, IsUrgent: job.Done is not null), out Lane? lane)) return false;
        if (job.Range is not null && IsEvacuating) return false;

        // A duplicate is stored only if a caller waits for its result, because it may add the signature.
        bool isFirst = _queued.Add(job);
        if (!isFirst && job.Done is null)
        {
            job.Lease.Dispose();
            return true;
        }

        if (HasRoomFor(job) && lane.TryAdd(job)) return true;
        if (isFirst) _queued.Remove(job.ChainId, job.Item.Block.Hash);
        return false;
    }

    public bool TryJoin(RangeKey range, Hash32 hash, TrustRank rank) => _queued.TryJoin(range.ChainId, hash, rank, range);

    private bool HasRoomFor(StoreJob job) => job.Range is not null || chains.Chains.Count == 1
        || UnsolicitedOf(job.ChainId) < ChainMemoryQuota.Compute(
            budget.Capacity / UnsolicitedPart, [.. chains.ChainIds.Where(id => id != job.ChainId).Select(UnsolicitedOf)]);

    private long UnsolicitedOf(ulong chainId) =>
        _lanes[(chainId, true)].UnsolicitedBytes + _lanes[(chainId, false)].UnsolicitedBytes;

    public bool IsQueued(ulong chainId, Hash32 hash) => _queued.Contains(chainId, hash);

    /// <summary>Stops accepting blocks and waits until all accepted blocks are durable.</summary>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        foreach (Lane lane in _lanes.Values) lane.Queue.Writer.TryComplete();
        if (ExecuteTask is { } running)
            await running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Ends with the first lane that fails: without it, blocks of a chain would pile up.</summary>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using ITimer notices = time.CreateTimer(_ => NotifyWaiting(), null, QueuedBlocks.NoticePeriod, QueuedBlocks.NoticePeriod);
        await foreach (Task lane in Task.WhenEach(
            _lanes.Values.Select(l => Task.Run(() => RunAsync(l, stoppingToken), CancellationToken.None))).ConfigureAwait(false))
        {
            await lane.ConfigureAwait(false);
        }
    }

    private async Task RunAsync(Lane lane, CancellationToken stoppingToken)
    {
        List<StoreJob> group = [];
        try
        {
            while (await lane.Queue.Reader.WaitToReadAsync(stoppingToken).ConfigureAwait(false))
            {
                await GatherAsync(lane, group).ConfigureAwait(false);
                if (group.Count > 0) await CommitGuardedAsync(lane, [.. group], stoppingToken).ConfigureAwait(false);
                group.ForEach(lane.Release);
                group.Clear();
            }
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // Blocks in the queue were never acknowledged, so their ranges fetch them again.
        }
    }

    /// <summary>Collects a group: takes what is queued, then waits a little for more, within the limits of the options.</summary>
    private async Task GatherAsync(Lane lane, List<StoreJob> group)
    {
        StoreWriterOptions limits = options.Value;
        long first = time.GetTimestamp();
        long bytes = 0;
        while (true)
        {
            int before = group.Count;
            while (group.Count < limits.GroupBlocksMax && bytes < limits.GroupBytesMax
                && lane.Queue.Reader.TryRead(out StoreJob? job))
            {
                group.Add(job);
                bytes += job.Item.Block.Wire.Length;
            }

            if (group.Count >= limits.GroupBlocksWanted || bytes >= limits.GroupBytesMax) return;

            // Do not linger: gossiped blocks arrive one at a time, and the chain head waits for them.
            if (lane.IsUrgent) return;
            TimeSpan waited = time.GetElapsedTime(first);
            bool coming = group.Count > before;
            if (waited >= limits.LingerMax || (!coming && waited >= limits.Linger) || lane.Queue.Reader.Completion.IsCompleted)
                return;
            await Task.Delay(limits.Linger, time).ConfigureAwait(false);
        }
    }

    private async Task CommitGuardedAsync(Lane lane, StoreJob[] jobs, CancellationToken stoppingToken)
    {
        try
        {
            await CommitAsync(lane, jobs, stoppingToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException || !stoppingToken.IsCancellationRequested)
        {
            // The store rejects this particular group, so drop it. Its ranges repeat their promotions, find nothing, and fetch
            // again.
            SharedLog.BlockHandlingFailed(log, e);
            foreach (StoreJob job in jobs)
            {
                _queued.Remove(lane.ChainId, job.Item.Block.Hash);
                job.Lease.Dispose();
                job.Done?.Invoke(null);
            }
        }
    }

    private async Task CommitAsync(Lane lane, StoreJob[] jobs, CancellationToken stoppingToken)
    {
        ulong chainId = lane.ChainId;
        using Activity? span =
            Spans.StartActivity("store.commit")?.SetTag("opsync.chain", (long)chainId).SetTag("opsync.blocks", jobs.Length);
        AppendItem[] items = Array.ConvertAll(
            jobs, j => j.Item with { Block = Lane.WithHeader(chains.Get(chainId), j.Item.Block) });
        Dictionary<Hash32, RangeKey[]> waiting = [];
        IReadOnlyList<AppendResult> results = await AppendAsync(lane, jobs, items, waiting, stoppingToken).ConfigureAwait(false);
        stats.Add(jobs.Length, time.GetUtcNow());
        for (int i = 0; i < jobs.Length; i++)
        {
            jobs[i].Lease.Dispose();
            jobs[i].Done?.Invoke(results[i]);
            if (results[i].Replaced is { } replaced) Log.Repointed(log, results[i].Block.Number, replaced, results[i].Block.Hash);
        }

        Acknowledge(jobs, results, waiting);
        if (lane.Problem is not null) Log.StoreResumed(log);
        lane.Problem = null;
        if (!lane.IsUrgent && !lane.Stalled.IsEmpty) NotifyStalled(lane, [], null);
    }

    /// <summary>
    /// Appends the blocks, retrying until the store accepts them. A block that is promoted to a higher rank in the meantime is
    /// appended again with that rank.
    /// </summary>
    /// <param name="waiting">Receives the ranges that waited for each block.</param>
    /// <exception cref="IOException">The store is neither full nor unavailable, but repeatedly rejects these blocks.</exception>
    private async Task<IReadOnlyList<AppendResult>> AppendAsync(
        Lane lane, StoreJob[] jobs, AppendItem[] items, Dictionary<Hash32, RangeKey[]> waiting, CancellationToken stoppingToken)
    {
        IBlockStore store = chains.Get(lane.ChainId).Store;
        IReadOnlyList<AppendResult>? results = null;
        for (int failures = 0; items.Length > 0;)
        {
            items = Array.ConvertAll(items, item => _queued.WithHighestRank(lane.ChainId, item));
            try
            {
                IReadOnlyList<AppendResult> appended = await store.AppendAsync(items, stoppingToken).ConfigureAwait(false);
                results ??= appended;
                writeFailures?.OnSuccess(lane.Name);
            }
            catch (IOException e) when (
                e is StoreFullException or StoreUnavailableException || ++failures < options.Value.TriesMax)
            {
                if (e is not StoreFullException) writeFailures?.OnFailure(lane.Name, time.GetElapsedTime(0));
                if (lane.Problem is null) Log.StoreStalled(log, e.Message);
                lane.Problem = e.Message;
                if (IsEvacuating) NotifyStalled(lane, [], null);   // the ranges continue with another silo's store
                else NotifyStalled(lane, jobs, e.Message);
                await Task.Delay(options.Value.RetryAfter, time, stoppingToken).ConfigureAwait(false);
                continue;
            }

            items = Raised(lane.ChainId, items, waiting);
        }

        return results!;
    }

    /// <summary>Removes durable blocks from the queued ones. Returns those promoted with a higher rank meanwhile.</summary>
    private AppendItem[] Raised(ulong chainId, AppendItem[] durable, Dictionary<Hash32, RangeKey[]> waiting)
    {
        List<AppendItem> raised = [];
        foreach (AppendItem item in durable)
        {
            if (_queued.Complete(chainId, item) is { } ranges) waiting.TryAdd(item.Block.Hash, ranges);
            else raised.Add(item);
        }

        return [.. raised];
    }

    private void Acknowledge(StoreJob[] jobs, IReadOnlyList<AppendResult> results, Dictionary<Hash32, RangeKey[]> waiting)
    {
        List<(RangeKey Range, StoreAck Ack)> acks = [];
        foreach ((StoreJob job, AppendResult result) in jobs.Zip(results))
        {
            foreach (RangeKey range in job.FindRecipients(result, waiting[job.Item.Block.Hash]))
                acks.Add((range, new StoreAck(result.Block, result.Conflict)));
        }

        foreach (IGrouping<RangeKey, StoreAck> range in acks.GroupBy(static a => a.Range, static a => a.Ack))
            _ = AcknowledgeAsync(range.Key, new AckBatch([.. range]));
    }

    private void NotifyWaiting()
    {
        bool isReleased = IsEvacuating;
        foreach (IGrouping<RangeKey, ulong> range in isReleased ? _queued.ReleaseRanges() : _queued.FindDelayed())
            SendNotice(range.Key, new QueueNotice([.. range], isReleased));
    }

    /// <summary>The call is one-way, and may be lost. An exception must not escape, because this runs on a timer.</summary>
    private void SendNotice(RangeKey range, QueueNotice notice)
    {
        try
        {
            grains.GetRange(range).ReportQueued(notice).Ignore();
        }
        catch (Exception e)
        {
            SharedLog.DeliveryFailed(log, nameof(QueueNotice), 1, e);
        }
    }

    /// <summary>Sends an acknowledgement. If it is lost, the range repeats its promotion and finds the block stored.</summary>
    private async Task AcknowledgeAsync(RangeKey range, AckBatch acks)
    {
        try
        {
            await grains.GetRange(range.ChainId, range.RangeId).Acknowledge(acks).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            SharedLog.DeliveryFailed(log, nameof(StoreAck), 1, e);
        }
    }

    /// <summary>
    /// Notifies the waiting ranges of the store's status. Does not await them, because a grain may be on a silo that has just
    /// died.
    /// </summary>
    private void NotifyStalled(Lane lane, StoreJob[] jobs, string? problem)
    {
        foreach (StoreJob job in jobs)
        {
            if (job.Range is { } waiting) lane.Stalled.TryAdd(waiting, true);
        }

        // Notify in order, or a range could receive a stale "store is full" last. Changes in the meantime are sent next time.
        if (!lane.Notifying.IsCompleted && lane.IsNotifyingFailure == problem is not null) return;
        lane.IsNotifyingFailure = problem is not null;
        lane.Notifying = NotifyRangesAsync(lane, lane.Notifying, problem);
    }

    private async Task NotifyRangesAsync(Lane lane, Task before, string? problem)
    {
        await before.ConfigureAwait(false);
        await Task.WhenAll(lane.Stalled.Keys.Select(r => NotifyRangeAsync(lane, r, problem))).ConfigureAwait(false);
    }

    private async Task NotifyRangeAsync(Lane lane, RangeKey range, string? problem)
    {
        try
        {
            await grains.GetRange(range.ChainId, range.RangeId).StoreChanged(problem).ConfigureAwait(false);
            if (problem is null) lane.Stalled.TryRemove(range, out _);
        }
        catch (Exception e)
        {
            SharedLog.DeliveryFailed(log, nameof(StoreJob), 1, e);
        }
    }

    /// <summary>One queue of a chain, with the state of the task that commits its blocks.</summary>
    private sealed record Lane(ulong ChainId, int QueueMax, bool IsUrgent)
    {
        private long _unsolicitedBytes;

        public string Name { get; } = $"{(IsUrgent ? "tip" : "ranges")} of chain {ChainId}";

        public Channel<StoreJob> Queue { get; } = Channel.CreateBounded<StoreJob>(
            new BoundedChannelOptions(QueueMax) { SingleReader = true, FullMode = BoundedChannelFullMode.Wait });

        /// <summary>Ranges that were notified that the store is not accepting blocks.</summary>
        public ConcurrentDictionary<RangeKey, bool> Stalled { get; } = new();

        /// <summary>The notification in progress.</summary>
        public Task Notifying { get; set; } = Task.CompletedTask;

        public bool IsNotifyingFailure { get; set; }

        /// <summary>Why the store is not accepting blocks; null while it is.</summary>
        public string? Problem { get; set; }

        /// <summary>Bytes of queued or committing blocks that no range requested.</summary>
        public long UnsolicitedBytes => Volatile.Read(ref _unsolicitedBytes);

        public bool TryAdd(StoreJob job)
        {
            Interlocked.Add(ref _unsolicitedBytes, UnsolicitedOf(job));
            if (Queue.Writer.TryWrite(job)) return true;
            Release(job);
            return false;
        }

        public void Release(StoreJob job) => Interlocked.Add(ref _unsolicitedBytes, -UnsolicitedOf(job));

        private static long UnsolicitedOf(StoreJob job) => job.Range is null ? job.Item.Block.Wire.Length : 0;

        /// <summary>
        /// Returns the block with its header, which peers request first. Gossiped and posted blocks arrive without one.
        /// </summary>
        public static StoredBlock WithHeader(ServedChain chain, StoredBlock block)
        {
            if (block.Header is not null) return block;
            Span<byte> header = stackalloc byte[BlockHeaderView.SizeMax];
            int length = HeaderExtractor.Extract(chain.Spec, block.Wire.Span, block.Id, header);
            return length > 0 ? block with { Header = header[..length].ToArray() } : block;
        }
    }
}
