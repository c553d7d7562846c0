using System.Globalization;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;
using OpSync.Grains.Cluster;
using OpSync.Grains.Documents;
using OpSync.Grains.Ranges;
using OpSync.Sync.Holds;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Storing;

/// <summary>
/// Decides which blocks of a chain's store to prune, and prunes them. The retention policy is in the configuration, and a prune
/// request interrupted by a crash must be issued again.
/// </summary>
[GrainType("storekeeper")]
internal sealed class PrunerGrain(
    [PersistentState("pruner", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state,
    IBlockStores stores, DiskForecast forecast, TimeProvider time, ILogger<PrunerGrain> log,
    NodeSnapshotCache? nodes = null)
    : GrainWithDocument<PrunerDocument>(state, new FencingEpoch(time)), IPrunerGrain
{
    private const double SecondsPerDay = 86_400;

    /// <summary>
    /// Maximum number of consecutive times that the policy may call for pruning as much again as was just pruned. A chain in its
    /// initial sync can grow that fast once.
    /// </summary>
    private const int MissesMax = 3;

    /// <summary>Interval for applying an unchanged policy while no receipts are stored.</summary>
    private static readonly TimeSpan NoReceiptsInterval = TimeSpan.FromMinutes(1);

    /// <summary>Interval for renewing the reservation of a running deletion.</summary>
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(1);

    private readonly RetentionChangeDelay _blockDelay = new();
    private readonly RetentionChangeDelay _receiptDelay = new();
    private string? _pendingBlocks;
    private string? _pendingReceipts;   // deletions that wait for those delays
    private ulong _receiptsEnd;   // receipts below this height have been deleted
    private (RetentionPolicy? Policy, TimeSpan At)? _receiptsPruned;
    private Task _pruning = Task.CompletedTask;
    private Task _deciding = Task.CompletedTask;
    private Task _pruningReceipts = Task.CompletedTask;
    private ulong? _end;   // exclusive end of the heights being pruned
    private bool _cannotPruneReceipts;   // log once: reconcile passes are frequent
    private RetentionPolicy? _policy;   // the policy that the next two fields refer to; it can be reloaded
    private bool _isAnnounced;   // the policy's effect has been logged
    private int _misses;
    private string? _holdReason;   // why a full disk is not pruned although the policy allows it

    private ulong ChainId => ChainGrainKey.Parse(this);

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>The last receipt policy that applied. A missing record counts as the default.</summary>
    private string AppliedReceipts => Document.AppliedReceipts ?? $"{RetentionPolicy.Day}";

    private IBlockStore Store =>
        stores.Find(ChainId) ?? throw new SiloNotReadyException($"This silo has no store for chain {ChainId}.");

    public async Task<StoreReport> Reconcile()
    {
        IBlockStore store = Store;
        ChainSpec chain = stores.SpecOf(ChainId)!;
        RetentionPolicy? policy = stores.RetentionOf(ChainId);
        StoreUsage usage = await store.GetUsageAsync(CancellationToken.None);
        if (usage.Problem is null || policy is null) _holdReason = null;
        await ObservePoliciesAsync(policy, stores.ReceiptRetentionOf(ChainId), usage);

        // Blocks and receipts share one read, because it is the most expensive statement of an idle chain.
        Lazy<Task<BlockRange?>> span = new(() => FindSpanAsync(store));

        // Health probes wait for this response, so prune in the background: an unresponsive node must not delay it.
        if (!usage.IsReadOnly && _pruning.IsCompleted && _deciding.IsCompleted)
        {
            if (policy != _policy)
            {
                _policy = policy;
                _isAnnounced = false;
                _misses = 0;
                _pendingBlocks = null;
            }

            if (policy is { } retention && _misses < MissesMax) _deciding = DecideAsync(store, chain, retention, usage, span);
        }

        if (AreReceiptsDue(usage)) _pruningReceipts = PruneReceiptsAsync(store, chain, span);

        string pending = $"{(policy == _policy ? _pendingBlocks : null)} {_pendingReceipts}".Trim();
        return new StoreReport
        {
            Blocks = usage.Blocks,
            Bytes = usage.Bytes,
            ReceiptBytes = usage.ReceiptBytes,
            Free = usage.Free,
            DaysLeft = DaysLeft(chain, usage, policy),
            Keep = policy?.ToString(),
            Pruning = _end,
            PendingPruning = pending.Length > 0 ? pending : null,
            Problem = ProblemOf(chain, usage) is { } problem ? $"{problem} {_holdReason}".TrimEnd() : null,
        };
    }

    private bool AreReceiptsDue(StoreUsage usage)
    {
        if (!_pruningReceipts.IsCompleted || usage.IsReadOnly) return false;
        return usage.ReceiptBytes > 0 || _receiptsPruned is not var (policy, at) || policy != stores.ReceiptRetentionOf(ChainId)
            || Now - at >= NoReceiptsInterval;
    }

    /// <summary>Persists the policies, so that a start delays one that has changed, or whose delay had not ended.</summary>
    private async Task ObservePoliciesAsync(RetentionPolicy? blocks, RetentionPolicy? receipts, StoreUsage usage)
    {
        // Blocks without a recorded policy are from an earlier release, a sync or an import, so the policy may be new to them.
        bool hasManyBlocks = usage.Blocks > (long)RetentionChangeDelay.ImmediateBlocksMax;
        bool mayBeNew = Document.AppliedKeep is null && hasManyBlocks;
        _blockDelay.Observe(blocks, mayBeNew || IsChanged(blocks, Document.AppliedKeep, Document.DelayedKeep), Now);
        string? appliedReceipts = hasManyBlocks ? AppliedReceipts : Document.AppliedReceipts;
        _receiptDelay.Observe(receipts, IsChanged(receipts, appliedReceipts, Document.DelayedReceipts), Now);
        PrunerDocument next = Document with
        {
            DelayedKeep = _blockDelay.Delayed(Now)?.ToString(),
            DelayedReceipts = _receiptDelay.Delayed(Now)?.ToString(),
        };

        // This record can wait for a writable store. Otherwise every health probe would cause a failed write.
        if (usage is { IsReadOnly: false, Problem: null })
        {
            if (next.DelayedKeep is null) next = next with { AppliedKeep = $"{blocks}" };
            if (next.DelayedReceipts is null) next = next with { AppliedReceipts = $"{receipts}" };
        }

        if (next != Document) await TryAsync(ReplaceAsync(next));
    }

    private bool IsChanged(RetentionPolicy? policy, string? applied, string? delayed) =>
        stores.IsRetentionReloaded(ChainId) || delayed == $"{policy}" || (applied is not null && applied != $"{policy}");

    /// <summary>Describes why the store is full and how long the reserve for new blocks will last.</summary>
    private static string? ProblemOf(ChainSpec chain, StoreUsage usage)
    {
        if (usage is not { Problem: not null, Reserve: { } reserve, Disk: { } disk, Blocks: > 0 }) return usage.Problem;
        double blocks = reserve * (double)usage.Blocks / Math.Max(1, usage.Bytes);
        double hours = blocks * chain.BlockTimes[^1].Milliseconds / 3_600_000;
        string length = hours switch
        {
            < 1 => "less than an hour",
            < 2 => "about an hour",
            < 48 => string.Create(CultureInfo.InvariantCulture, $"about {hours:F0} hours"),
            _ => "several days",
        };
        return $"The disk of {disk} is full. Reserved space holds new blocks for {length}; other writes wait. Free space there, "
            + "or delete old blocks with 'opsync blocks prune --gateway URL --below N'.";
    }

    public async Task<PrunePostResult> Prune(ulong below, bool force)
    {
        IBlockStore store = Store;
        if (await FindSpanAsync(store) is not { } span || span.First >= below) return new PrunePostResult(0, null);
        if (!force && await FindHoldAsync(span, PruningMode.Manual) is { } hold && hold.First < below)
            return new PrunePostResult(0, hold.Holder);
        IReadOnlyList<BlockRun> pruned = await store.GetRunsAsync(
            new BlockRange(span.First, below - 1), TrustRank.None, CancellationToken.None);
        Begin(store, Math.Max(below, _end ?? 0));
        return new PrunePostResult(pruned.Aggregate(0ul, static (sum, i) => sum + i.Range.Count), null);
    }

    private async Task DecideAsync(
        IBlockStore store, ChainSpec chain, RetentionPolicy retention, StoreUsage usage, Lazy<Task<BlockRange?>> stored)
    {
        try
        {
            if (await stored.Value is not { } span) return;
            ulong cut = await FindCutAsync(store, retention, usage);
            ulong end = retention.FindEnd(chain, cut, span.First, span.Last, needed: null);

            bool isFull = usage.Problem is not null;
            bool isWorthIt = end >= span.First + (60_000UL / chain.BlockTimes[^1].Milliseconds);
            if (end <= span.First || !(isFull || isWorthIt))
            {
                // Checking the retention holds takes many calls and passes are frequent, so prune at least a minute's blocks at a
                // time.
                _holdReason = null;
                _pendingBlocks = null;
                return;
            }

            Hold? hold = await FindHoldAsync(span, isFull ? PruningMode.FullDisk : PruningMode.Automatic);
            ulong allowed = retention.FindEnd(chain, cut, span.First, span.Last, hold?.First);
            _holdReason = isFull && allowed <= span.First && hold is not null
                ? $"Retention allows pruning blocks below {end}, but {hold.Holder}, still needs them: "
                    + "let it catch up, remove it, or prune with --force. "
                    + $"An unavailable node holds blocks for {NodeRetentionHold.UnavailableMax.Days} days."
                : null;

            // Announce the held blocks too: their hold may end after the delay, or a few blocks at a time.
            _pendingBlocks = DescribePending(_blockDelay, "keep", $"{retention}", "blocks", span.First, end);
            IChainGrain? holds = isFull ? null : GrainFactory.GetChain(ChainId);
            await ReportHoldAsync(holds, hold, end);
            if (allowed <= span.First || _pendingBlocks is not null) return;
            ulong reserved = holds is null ? allowed : await holds.ReservePruning(new BlockRange(span.First, allowed - 1));
            if (reserved <= span.First) return;
            await ApplyAsync(store, retention, span, reserved, holds);

            ulong? needed = reserved < allowed ? reserved : hold?.First;
            cut = await FindCutAsync(store, retention, await store.GetUsageAsync(CancellationToken.None));
            ulong again = retention.FindEnd(chain, cut, reserved, span.Last, needed);
            CountMiss(retention, isMiss: again > reserved && again - reserved >= reserved - span.First);
        }
        catch (Exception e)
        {
            Log.PruneFailed(log, ChainId, 0, e);   // not awaited; the next pass retries
        }
    }

    private static Task ReportHoldAsync(IChainGrain? chain, Hold? hold, ulong dueEnd) => chain is not null && hold?.First < dueEnd
        ? TryAsync(chain.ReportHold(hold.First, hold.Kind, hold.Holder))
        : Task.CompletedTask;

    /// <summary>Prunes the blocks below a height for a policy, and waits until they are deleted.</summary>
    /// <param name="holds">The grain that has reserved these heights, or null.</param>
    private async Task ApplyAsync(IBlockStore store, RetentionPolicy retention, BlockRange span, ulong end, IChainGrain? holds)
    {
        // The policy may have changed during the slow size calculation.
        if (stores.RetentionOf(ChainId) == retention)
        {
            if (!_isAnnounced)
                RetentionLog.PruningStarted(log, ChainId, retention, span.First, end - 1, span.Last - end + 1, span.Last);
            _isAnnounced = true;
            Begin(store, end);
        }

        Task pruning = _pruning;
        for (bool isRunning = true; isRunning;)
        {
            await pruning.WaitAtMostAsync(RenewalInterval, time);
            isRunning = !pruning.IsCompleted;
            if (holds is not null) await TryAsync(holds.ReportPruning(isRunning));   // a lost release expires
        }
    }

    private void CountMiss(RetentionPolicy retention, bool isMiss)
    {
        if (stores.RetentionOf(ChainId) != retention) return;
        _misses = isMiss ? _misses + 1 : 0;
        if (_misses == MissesMax) RetentionLog.PruningSuspended(log, ChainId, retention);
    }

    /// <summary>Deletes receipts outside their retention policy, and those of blocks that an older version has pruned.</summary>
    private async Task PruneReceiptsAsync(IBlockStore store, ChainSpec chain, Lazy<Task<BlockRange?>> stored)
    {
        try
        {
            if (store.Receipts is not { } receipts || await stored.Value is not { } span) return;
            RetentionPolicy? policy = stores.ReceiptRetentionOf(ChainId);
            ulong end = policy is { IsNothing: true }
                ? ulong.MaxValue
                : policy?.FindEnd(chain, 0, 0, span.Last, needed: null) ?? 0;
            _receiptDelay.Observe(policy, IsChanged(policy, Document.AppliedReceipts, Document.DelayedReceipts), Now);
            ulong above = Math.Min(end, span.Last + 1);
            ulong first = Math.Max(span.First, Math.Max(_receiptsEnd, FindAppliedReceiptsEnd(chain, span)));
            _pendingReceipts = DescribePending(
                _receiptDelay, "receipts", policy is { IsNothing: true } ? "none" : $"{policy}", "the receipts of blocks",
                first, above);
            if (_pendingReceipts is not null) return;
            await receipts.DeleteAsync(span.First, end, CancellationToken.None);
            _receiptsEnd = above;
            _receiptsPruned = (policy, Now);
            _cannotPruneReceipts = false;
        }
        catch (Exception e)
        {
            if (!_cannotPruneReceipts) SharedLog.ReceiptsFailed(log, ChainId, e);   // not awaited; the next pass retries
            _cannotPruneReceipts = true;
        }
    }

    /// <summary>Returns the height below which the previous policy retains no receipts, so that a new one loses none.</summary>
    private ulong FindAppliedReceiptsEnd(ChainSpec chain, BlockRange span)
    {
        if (AppliedReceipts == $"{RetentionPolicy.Nothing}") return span.Last + 1;
        return RetentionPolicy.TryParse(AppliedReceipts, out RetentionPolicy applied)
            ? applied.FindEnd(chain, 0, 0, span.Last, needed: null)
            : 0;
    }

    /// <summary>Describes the deletion of the heights from first up to end if it has to wait; otherwise returns null.</summary>
    private string? DescribePending(
        RetentionChangeDelay delay, string setting, string value, string what, ulong first, ulong end) =>
        end > first && delay.Remaining(end - first, Now) is { } left
            ? $"'{setting}' is set to {value}, so {what} {first} to {end - 1} will be deleted in "
                + $"{Math.Ceiling(left.TotalMinutes)} min."
            : null;

    private static async Task<ulong> FindCutAsync(IBlockStore store, RetentionPolicy retention, StoreUsage usage)
    {
        if (retention.Unit != RetentionUnit.Bytes || usage.Bytes + usage.ReceiptBytes <= retention.Amount) return 0;
        SizeRetentionSearch cut = new(retention.Amount, usage.ReceiptBytes);
        ulong end;
        long receiptBytes;
        do
        {
            end = await store.FindCutAsync(cut.Blocks, CancellationToken.None);
            receiptBytes = await SizeReceiptsAsync(store, end);
        }
        while (cut.Take(end, receiptBytes));
        return cut.End;
    }

    /// <summary>
    /// Returns the size of the receipts from a height upward, or 0 if they cannot be read, so that blocks are still pruned.
    /// </summary>
    private static async Task<long> SizeReceiptsAsync(IBlockStore store, ulong from)
    {
        try
        {
            return store.Receipts is { } receipts ? await receipts.SizeFromAsync(from, CancellationToken.None) : 0;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return 0;
        }
    }

    private static async Task<BlockRange?> FindSpanAsync(IBlockStore store)
    {
        IReadOnlyList<BlockRun> stored = await store.GetRunsAsync(
            new BlockRange(0, long.MaxValue), TrustRank.None, CancellationToken.None);
        return stored.Count == 0 ? null : new BlockRange(stored[0].Range.First, stored[^1].Range.Last);
    }

    /// <summary>
    /// Returns the days until the disk is full at the current growth rate of its chains; null if their retention policies prevent
    /// that.
    /// </summary>
    private double? DaysLeft(ChainSpec chain, StoreUsage usage, RetentionPolicy? policy)
    {
        if (usage.Free is not { } free || usage.Disk is not { } disk || usage.Blocks == 0) return null;
        double blockBytes = (double)usage.Bytes / usage.Blocks;
        double blocksPerDay = SecondsPerDay * 1_000 / chain.BlockTimes[^1].Milliseconds;
        double? maxBytes = policy switch
        {
            { Unit: RetentionUnit.Blocks } blocks => blocks.Amount * blockBytes,
            { Unit: RetentionUnit.Days } days => days.Amount * blocksPerDay * blockBytes,
            { Unit: RetentionUnit.Bytes } bytes => bytes.Amount,
            _ => null,
        };
        return forecast.Update(ChainId, disk, free, blockBytes * blocksPerDay, maxBytes - usage.Bytes);
    }

    private void Begin(IBlockStore store, ulong end)
    {
        if (end == _end) return;
        _end = end;
        _pruning = PruneAsync(_pruning);

        async Task PruneAsync(Task before)
        {
            await before;
            try
            {
                long blocks = await store.PruneBelowAsync(end, CancellationToken.None);
                Log.Pruned(log, ChainId, blocks, end);
            }
            catch (StoreFullException e)
            {
                Log.PruneOutOfSpace(log, ChainId, end, e.Message);   // pruning writes before it frees space
            }
            catch (Exception e)
            {
                Log.PruneFailed(log, ChainId, end, e);   // not awaited; the next pass retries
            }

            if (_end == end) _end = null;
        }
    }

    /// <summary>Polls the holders that stop this mode of pruning, and returns the lowest hold; null if there is none.</summary>
    /// <remarks>Automatic pruning polls no ranges, because the chain grain applies their holds in the reservation.</remarks>
    private async Task<Hold?> FindHoldAsync(BlockRange stored, PruningMode mode)
    {
        List<Hold> holds = [];
        if (mode.Respects(HoldKind.Node)) holds.AddRange(await ListNodeHoldsAsync(stored));
        if (mode != PruningMode.Automatic) holds.AddRange(await ListRangeHoldsAsync(mode));
        if (mode.Respects(HoldKind.StateSync))
        {
            holds.AddRange((await GrainFactory.GetStateSync(ChainId).List()).Where(static s => s.State == StateSyncState.Running)
                .Select(static s => new Hold(s.Block.Number, HoldKind.StateSync, $"the state of block {s.Block.Number}")));
        }

        if (mode.Respects(HoldKind.Finality) && (await GrainFactory.GetHeads(ChainId).GetReport()).ProofFrom is { } proof)
            holds.Add(new Hold(proof, HoldKind.Finality, "the finality proof"));
        return holds.MinBy(static h => h.First);
    }

    private async Task<List<Hold>> ListRangeHoldsAsync(PruningMode mode)
    {
        List<Hold> holds = [];
        if (!Enum.GetValues<RangeKind>().Any(kind => mode.Respects(kind.Rules.Hold))) return holds;
        ChainReport chain = await GrainFactory.GetChain(ChainId).GetReport();
        foreach (OpenRangeReport range in chain.Ranges.Where(r => mode.Respects(r.Kind.Rules.Hold)))
        {
            RangeReport report = await GrainFactory.GetRange(ChainId, range.Id).GetReport();
            if (!report.State.HasEnded()) holds.Add(Hold.OfRange(range.Id, range.Kind, range.Heights));
        }

        return holds;
    }

    private async Task<List<Hold>> ListNodeHoldsAsync(BlockRange stored)
    {
        ChainSpec chain = stores.SpecOf(ChainId)!;
        List<Hold> holds = [];

        // The silo's snapshots identify the nodes of other chains, which need no call. A node without a snapshot is polled.
        IEnumerable<string> names = (await GrainFactory.GetNodeRegistry().List())
            .Where(name => (nodes?.Find(name)?.Setup.ChainId ?? ChainId) == ChainId);
        foreach (string name in names)
        {
            NodeReport? node = await GrainFactory.GetNode(name).GetReport();
            if (node?.ChainId != ChainId || node.Head is not { } head) continue;
            if (NodeRetentionHold.Holds(chain, stored, head.Number, node.State))
                holds.Add(new Hold(head.Number, HoldKind.Node, $"node {name}, which is at block {head.Number}"));
        }

        return holds;
    }
}
