using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Grains.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Syncs one chain up to trusted target blocks.</summary>
/// <remarks>
/// <code>
/// stored    missing            target
/// ====|     near: fetched by hash, held until one attaches, then stored oldest first
/// ====|     far: a range, headers first
/// </code>
/// A hash below all stored blocks is fetched first, and a range then fetches the heights between it and those blocks.
/// Targets and their ranges are persisted before anything is fetched, and a target whose block is stored is complete. After a
/// crash, the next activation therefore resumes where this one stopped.
/// Blocks are requested by hash for one target at a time. The next target finds shared ancestors in the store.
/// </remarks>
[GrainType("syncmanager")]
internal sealed class SyncManagerGrain(
    [PersistentState("targets", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores, IStoreQueue writer, IByteBudget budget, SourceFailoverClient failoverClient, TimeProvider time,
    ILogger<SyncManagerGrain> log)
    : GrainWithDocument<TargetsDocument>(state, new FencingEpoch(time)), ISyncManagerGrain, IRemindable
{
    /// <summary>Maximum number of open targets. Further requests are rejected.</summary>
    private const int OpenMax = 64;

    /// <summary>Maximum number of ended targets that are listed.</summary>
    private const int EndedMax = 64;

    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(250);

    /// <summary>Delay before retrying a target after an internal error.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);

    /// <summary>Beyond this distance in blocks, a range is faster than requests by hash.</summary>
    private const ulong NearMax = 32;

    /// <summary>
    /// Maximum number of held blocks. If they have not attached by then, the fork is deep and a range takes over.
    /// </summary>
    private const int HeldMax = 256;

    /// <summary>Maximum total size of held blocks.</summary>
    private const int HeldBytesMax = 16 << 20;

    private static readonly SourceRetryOptions RetryOptions =
        new(TimeSpan.FromSeconds(1)) { DoublingsMax = 4, RetryRoundsMax = 6 };

    /// <summary>Maximum number of ticks to wait for a reorg.</summary>
    private const int ReorgTicksMax = 20;

    private Task _walking = Task.CompletedTask;
    private Hash32[] _lastEnqueued = [];   // blocks last passed to the store writer
    private long _walkAfter;
    private IGrainTimer? _timer;

    private ulong ChainId => unchecked((ulong)this.GetPrimaryKeyLong());

    protected override (string Name, bool IsNeeded)? Reminder => ("open-targets", Open.Any());

    private IEnumerable<TargetsDocument.TargetEntry> Open => Document.Targets.Where(static t => t.State == TargetState.Running);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        EnsureTimer();
        return Task.CompletedTask;
    }

    public async Task<TargetPostResult> Post(TargetPost post)
    {
        if (stores.Find(ChainId) is null)
            return new TargetPostResult(null, $"Chain {ChainId} is not served here; add it to the configuration.");
        if (Document.Targets.Find(t => t.Hash == post.Hash && t.State == TargetState.Running) is { } same)
            return await JoinAsync(same, post);
        if (Open.Count() >= OpenMax)
        {
            string refusal = $"{OpenMax} targets of this chain are already open: wait until one has ended.";
            return new TargetPostResult(null, refusal) { IsTemporary = true };
        }

        TargetsDocument.TargetEntry target = new()
        {
            Hash = post.Hash,
            Number = post.Number,
            Rank = post.Rank,
            First = post.First,
            Source = post.Source,
            Deadline = post.Deadline,
            PostedBy = post.Caller is { } caller ? [caller] : null,
            Administrators = post is { IsAdministrator: true, Caller: { } administrator } ? [administrator] : null,
            Began = time.GetUtcNow(),
        };
        List<TargetsDocument.TargetEntry> targets = [.. Document.Targets.Where(t => t.Hash != post.Hash), target];
        while (targets.Count(static t => t.State != TargetState.Running) > EndedMax)
            targets.Remove(targets.First(static t => t.State != TargetState.Running));
        await ReplaceAsync(new TargetsDocument { Targets = targets });
        EnsureTimer();
        return new TargetPostResult(ReportOf(target));
    }

    public Task Poke() => Task.CompletedTask;   // activating the grain is enough

    public Task ReceiveReminder(string reminderName, TickStatus status) => OnReminderAsync();

    public Task<TargetReport[]> List() => Task.FromResult(Document.Targets.Select(ReportOf).Reverse().ToArray());

    /// <summary>Adds an owner to a target and to its range, so that another owner's cancellation does not end them.</summary>
    /// <remarks>If no owners were recorded, posting again must not entitle a caller to cancel the range.</remarks>
    private async Task<TargetPostResult> JoinAsync(TargetsDocument.TargetEntry target, TargetPost post)
    {
        if (post.Caller is not { } caller || target.PostedBy is not { } owners) return new TargetPostResult(ReportOf(target));
        if (!owners.Contains(caller)) owners.Add(caller);
        if (post.IsAdministrator) target.Administrators = [.. (target.Administrators ?? []).Union([caller])];
        if (target.RangeId is { } id)
        {
            RangeReport range = await GrainFactory.GetRange(ChainId, id).GetReport();
            bool isOpen = range.State is RangeState.Running or RangeState.Paused;
            if (isOpen && range.PostedBy?.Contains(caller) != true)
                await PostRangeAsync(target, new BlockRange(range.First, range.Last), caller);
        }

        await WriteAsync();
        return new TargetPostResult(ReportOf(target));
    }

    /// <summary>Starts the timer if there are open targets.</summary>
    private void EnsureTimer()
    {
        if (Open.Any())
        {
            _timer ??= this.RegisterGrainTimer(
                OnTick, new GrainTimerCreationOptions { DueTime = TimeSpan.Zero, Period = TickPeriod, KeepAlive = true });
        }
    }

    private async Task OnTick()
    {
        try
        {
            foreach (TargetsDocument.TargetEntry filled in Open.Where(static t => t.RangeId is not null).ToArray())
                await ReviewAsync(filled);
            bool mayWalk = _walking.IsCompleted && time.GetTimestamp() >= _walkAfter;
            if (mayWalk && Open.FirstOrDefault(static t => t.RangeId is null) is { } next) _walking = WalkAsync(next);
            if (Open.Any()) return;
            _timer?.Dispose();
            _timer = null;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            SharedLog.CallFailed(log, "target", e);   // the next tick retries
        }
    }

    /// <summary>Polls a target's range and ends the target if the range has ended.</summary>
    private async Task ReviewAsync(TargetsDocument.TargetEntry target)
    {
        RangeReport report = await GrainFactory.GetRange(ChainId, target.RangeId!).GetReport();
        if (report.State != RangeState.Unknown && !report.State.HasEnded()) return;
        target.Asked = [.. target.Asked.Union(report.Shares.Select(static s => s.Peer.Value))];
        if (report.State == RangeState.Complete && report.First <= target.Number)
        {
            await CompleteAboveAsync(stores.Find(ChainId)!, target);
            return;
        }

        if (report.State == RangeState.Cancelled) target.Text = "Its range was canceled.";
        else if (report.StallText.Length > 0) target.Text = report.StallText;
        await EndAsync(target, report.State switch
        {
            RangeState.Complete when report.IsProven || report.IsPruned => TargetState.Complete,
            RangeState.Complete or RangeState.DoesNotAttach => TargetState.Contradicted,
            RangeState.DeadlinePassed => TargetState.DeadlinePassed,
            _ => TargetState.SourcesFailed,
        });
    }

    private async Task WalkAsync(TargetsDocument.TargetEntry target)
    {
        try
        {
            if (await TryReachAsync(stores.Find(ChainId)!, target)) return;
        }
        catch (Exception e)
        {
            SharedLog.CallFailed(log, "target", e);   // this task is not awaited; a later tick retries
        }

        _walkAfter = time.GetTimestamp() + (long)(RetryAfter.TotalSeconds * time.TimestampFrequency);
    }

    /// <summary>Syncs to a target, or as far as possible without a range.</summary>
    /// <returns>False if the store is currently full; a later tick retries.</returns>
    private async Task<bool> TryReachAsync(IBlockStore store, TargetsDocument.TargetEntry target)
    {
        // While the store accepts no writes, the blocks wait in memory. Fetching them again would only use more memory.
        if (Array.Exists(_lastEnqueued, b => writer.IsQueued(ChainId, b)))
            return target.Deadline <= time.GetUtcNow() && await EndAsync(target, TargetState.DeadlinePassed);
        using BudgetLease lease = new(budget, urgent: false);
        List<StoredBlock> held = [];   // newest first
        Hash32 hash = target.Hash;
        ulong? number = target.Number;
        while (await TargetStoreLookup.FindOnChainAsync(store, hash) is null)
        {
            if (target is { First: { } first, Number: not null }) return await BackfillAsync(target, first);
            ulong? below = await TargetStoreLookup.FindBelowGapAsync(store, null, number);
            if (below is null && held.Count > 0) break;   // nothing is stored to attach to, so store it unattached
            if (number - below > NearMax || held.Count >= HeldMax || lease.Count > HeldBytesMax)
                return await BackfillAsync(target, below + 1);

            // On another branch, the depth of the fork is unknown: request as many blocks as are already held.
            ulong count = Math.Min(NearMax, Math.Max(number - below ?? 1, (ulong)held.Count));
            (TargetState end, IReadOnlyList<StoredBlock> blocks) = await RetrieveAsync(store, target, hash, number, (int)count);
            target.Number ??= blocks.Count > 0 ? blocks[0].Number : null;
            if (end == TargetState.DeadlinePassed || target.Number is null) return await EndAsync(target, end);

            // Fall back to a range: most peers serve blocks by number only, and a range can wait for memory.
            if (blocks.Count == 0 || !lease.TryGrow(blocks.Sum(static b => (long)b.Wire.Length)))
                return await BackfillAsync(target, below + 1);
            held.AddRange(blocks);
            if (held[^1].Number == 0) break;
            hash = held[^1].ParentHash;
            number = held[^1].Number - 1;
        }

        if (!await TryStoreAsync(held, target.Rank, lease)) return false;
        if (held.Count > 0) await ReportReachedAsync(store, target.Hash);
        return await CompleteAsync(store, target);
    }

    /// <summary>Ends a target whose block was stored, unless a gap below it must be backfilled first.</summary>
    private async Task<bool> CompleteAsync(IBlockStore store, TargetsDocument.TargetEntry target)
    {
        if (await TargetStoreLookup.FindOnChainAsync(store, target.Hash) is not { } top)
            return await EndAsync(target, TargetState.Contradicted);

        // Gossip and ranges store the latest blocks first, so there may be a gap below.
        target.Number = top.Number;
        ulong? lowest = target.First ?? await TargetStoreLookup.FindBelowGapAsync(store, top, null) + 1;
        return lowest < top.Number ? await BackfillAsync(target, lowest) : await CompleteAboveAsync(store, target);
    }

    /// <summary>Ends a target that lacks no block below it, unless a gap separates it from the stored blocks above.</summary>
    /// <remarks>The blocks above a safe or finalized head are not its concern: following the tip stores them.</remarks>
    private async Task<bool> CompleteAboveAsync(IBlockStore store, TargetsDocument.TargetEntry target)
    {
        bool mustAttach = target is { First: null, Rank: TrustRank.Configured }
            && await TargetStoreLookup.FindOnChainAsync(store, target.Hash) is not null;
        return mustAttach && await TargetStoreLookup.FindGapAboveAsync(store, target.Number!.Value) is { } gap
            ? await OpenRangeAsync(target, gap) : await EndAsync(target, TargetState.Complete);
    }

    /// <summary>Backfills the missing blocks up to the target.</summary>
    /// <param name="first">Null to fetch only the target block.</param>
    private Task<bool> BackfillAsync(TargetsDocument.TargetEntry target, ulong? first)
    {
        ulong last = target.Number!.Value;
        return OpenRangeAsync(target, new BlockRange(Math.Min(first ?? last, last), last));
    }

    /// <summary>Fetches heights with an ordinary range, which the target's callers own.</summary>
    private async Task<bool> OpenRangeAsync(TargetsDocument.TargetEntry target, BlockRange heights)
    {
        List<string> owners = target.PostedBy ?? [];
        RangePostResult posted = await PostRangeAsync(target, heights, owners.FirstOrDefault());

        // Further callers may join during these calls. One caller's refusal must not end the target for the others.
        for (int i = 1; i < owners.Count; i++)
        {
            RangePostResult joined = await PostRangeAsync(target, heights, owners[i]);
            if (posted.RangeId is null) posted = joined;
        }

        target.RangeId = posted.RangeId;
        target.Text = posted.Refusal;
        if (posted.Refusal is not { } refusal)
        {
            await WriteAsync();
            return true;
        }

        SharedLog.BackfillRejected(log, ChainId, heights.First, heights.Last, refusal);
        return await EndAsync(target, TargetState.SourcesFailed);
    }

    private Task<RangePostResult> PostRangeAsync(TargetsDocument.TargetEntry target, BlockRange heights, string? caller)
    {
        BlockId block = new(target.Number!.Value, target.Hash);

        // The stored blocks anchor a range above the target, which must then attach to the target.
        BlockId? anchor = heights.Last == block.Number ? block : null;
        BlockId? lowerLink = anchor is null ? block : null;
        RangePost post = new(heights.First, heights.Last, anchor, target.Rank, lowerLink, 1, target.Source, target.Deadline)
        {
            Caller = caller,

            // Only an administrator can sync to a hash.
            IsAdministrator = target.Rank == TrustRank.Configured || target.Administrators?.Exists(a => a == caller) == true,
        };
        return GrainFactory.GetChain(ChainId).PostRange(post);
    }

    /// <summary>
    /// Requests a block and some of its ancestors: first from the data source that reported it, then from the others in random
    /// order.
    /// </summary>
    private async Task<(TargetState End, IReadOnlyList<StoredBlock> Blocks)> RetrieveAsync(
        IBlockStore store, TargetsDocument.TargetEntry target, Hash32 hash, ulong? number, int count)
    {
        IReadOnlyList<StoredBlock> stored = await TargetStoreLookup.ReadOffChainAsync(store, hash, count);
        if (stored.Count > 0) return (TargetState.Running, stored);
        Random random = new(BitConverter.ToInt32(hash.Bytes));
        SourceRetryOptions retryOptions =
            RetryOptions with { TimeMax = target.Deadline - time.GetUtcNow() ?? TimeSpan.MaxValue };
        await foreach ((PeerKey source, PeerResponse response) in failoverClient.SendAsync(
            ChainId, new GetAncestorsRequest(hash, number, count), retryOptions, FindSourcesAsync))
        {
            if (!target.Asked.Contains(source.Value)) target.Asked.Add(source.Value);
            if (response.Value is not (CheckedBlock[] and { Length: > 0 } blocks)) continue;
            target.Source = source.Value;   // a source that has this block also has its ancestors
            return (TargetState.Running, Array.ConvertAll(
                blocks, static b => new StoredBlock(b.Id.Number, b.Id.Hash, b.ParentHash, b.Timestamp, b.Wire)));
        }

        return (target.Deadline <= time.GetUtcNow() ? TargetState.DeadlinePassed : TargetState.SourcesFailed, []);

        async Task<IEnumerable<PeerKey>> FindSourcesAsync(SourceRetryPolicy retryPolicy)
        {
            ChainReport chain = await GrainFactory.GetChain(ChainId).GetReport();
            // The others are connecting or in cooldown.
            int unusable = chain.PeerIds.Length - chain.UsablePeerIds.Length;
            if (unusable > chain.GossipOnlyPeerIds.Length) retryPolicy.AllowRetry();
            string[] others = [.. chain.UsablePeerIds.Union(chain.UsableNodeIds).Where(p => p != target.Source)];
            random.Shuffle(others);
            return (target.Source is { } named ? others.Prepend(named) : others).Select(static p => new PeerKey(p));
        }
    }

    /// <summary>Passes blocks to the store writer and waits until all are durable.</summary>
    /// <param name="blocks">Newest first. The oldest is stored first.</param>
    /// <returns>False if the writer's queue is full.</returns>
    private async Task<bool> TryStoreAsync(List<StoredBlock> blocks, TrustRank rank, BudgetLease lease)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int left = blocks.Count;
        _lastEnqueued = [.. blocks.Select(static b => b.Hash)];
        for (int i = blocks.Count - 1; i >= 0; i--)
        {
            BudgetLease part = lease.Split(blocks[i].Wire.Length);
            // One queue preserves the order.
            StoreJob job = new(ChainId, new AppendItem(blocks[i], rank), null, part, OnAppended);
            if (writer.TryEnqueue(job)) continue;
            part.Dispose();
            return false;
        }

        if (blocks.Count > 0) await done.Task.WaitAsync(TimeSpan.FromSeconds(30), time);
        return true;

        void OnAppended(AppendResult? result)
        {
            if (result is null) done.TrySetException(new IOException("The store refused the block."));
            else if (Interlocked.Decrement(ref left) == 0) done.TrySetResult();
        }
    }

    /// <summary>
    /// Moves the chain's head to a stored block and waits until the block is canonical, because a reorg takes a moment.
    /// </summary>
    private async Task ReportReachedAsync(IBlockStore store, Hash32 hash)
    {
        if (await store.GetAsync(hash, CancellationToken.None) is not { } block) return;
        await GrainFactory.GetHeads(ChainId).Reached(
            new L2BlockRef(new BlockId(block.Number, hash), block.ParentHash, block.Timestamp, null, 0));
        for (int i = 0; i < ReorgTicksMax && await TargetStoreLookup.FindOnChainAsync(store, hash) is null; i++)
            await Task.Delay(TickPeriod, time);
    }

    /// <returns>Always true: the next target need not wait.</returns>
    private async Task<bool> EndAsync(TargetsDocument.TargetEntry target, TargetState outcome)
    {
        if (outcome == TargetState.Complete)
        {
            IBlockStore store = stores.Find(ChainId)!;
            await ReportReachedAsync(store, target.Hash);
            StoredBlock? block = await TargetStoreLookup.FindOnChainAsync(store, target.Hash);
            target.Number = block?.Number ?? target.Number;
            if (block is null) outcome = TargetState.Contradicted;
        }

        target.State = outcome;
        target.Ended = time.GetUtcNow();
        await WriteAsync();
        Log.TargetEnded(log, target.Hash, ChainId, outcome, target.Asked.Count);
        return true;
    }

    private static TargetReport ReportOf(TargetsDocument.TargetEntry target) => new()
    {
        Hash = target.Hash,
        Number = target.Number,
        State = target.State,
        Asked = [.. target.Asked],
        RangeId = target.RangeId,
        Began = target.Began,
        Ended = target.Ended,
        Deadline = target.Deadline,
        Text = target.Text,
        PostedBy = target.PostedBy?.ToArray(),
    };
}
