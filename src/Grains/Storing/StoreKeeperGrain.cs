using System.Globalization;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Accounts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Storing;

/// <summary>Decides what a chain's store gives up, and has it deleted. Keeps nothing itself: the rule lies in the configuration,
/// and an order that a crash ends is given again.</summary>
[GrainType("storekeeper")]
internal sealed class StoreKeeperGrain(IBlockStores stores, DiskForecast forecast, ILogger<StoreKeeperGrain> log)
    : Grain, IStoreKeeperGrain
{
    private const double SecondsPerDay = 86_400;

    /// <summary>Times in a row that a rule may want as much again as it has just deleted. A chain that is synced for the first
    /// time may grow so fast once.</summary>
    private const int MissesMax = 3;

    private Task _pruning = Task.CompletedTask, _deciding = Task.CompletedTask, _tidying = Task.CompletedTask;
    private ulong? _end;   // of the heights that are being deleted
    private bool _cannotTidy;   // said once: looks are frequent
    private KeepRule? _rule;   // what the next two are about: the configuration may change it
    private bool _isAnnounced;   // the log has what the rule will leave
    private int _misses;
    private string? _kept;   // why a full disk gets no room, though there are blocks that the rule lets go

    private ulong ChainId => ChainGrainKey.Parse(this);

    private IBlockStore Store =>
        stores.Find(ChainId) ?? throw new InvalidOperationException($"This silo has no store for chain {ChainId}.");

    public async Task<StoreReport> Look()
    {
        IBlockStore store = Store;
        ChainSpec chain = stores.SpecOf(ChainId)!;
        KeepRule? rule = stores.KeepOf(ChainId);
        StoreRoom room = await store.GetRoomAsync(CancellationToken.None);
        if (room.Problem is null || rule is null) _kept = null;

        // Probes wait for this answer. A node that does not tell what it needs must not hold it up.
        if (!room.IsReadOnly && _pruning.IsCompleted && _deciding.IsCompleted)
        {
            if (rule != _rule) (_rule, _isAnnounced, _misses) = (rule, false, 0);
            if (rule is { } keep && _misses < MissesMax) _deciding = DecideAsync(store, chain, keep, room);
        }

        if (_tidying.IsCompleted && !room.IsReadOnly) _tidying = TidyReceiptsAsync(store, chain);

        return new StoreReport
        {
            Blocks = room.Blocks,
            Bytes = room.Bytes,
            ReceiptBytes = room.ReceiptBytes,
            Free = room.Free,
            DaysLeft = DaysLeft(chain, room, rule),
            Keep = rule?.ToString(),
            Pruning = _end,
            Problem = ProblemOf(chain, room) is { } problem ? $"{problem} {_kept}".TrimEnd() : null,
        };
    }

    /// <summary>Why it is full, and how long the newest blocks go on all the same.</summary>
    private static string? ProblemOf(ChainSpec chain, StoreRoom room)
    {
        if (room is not { Problem: not null, Reserve: { } reserve, Disk: { } disk, Blocks: > 0 }) return room.Problem;
        double blocks = reserve * (double)room.Blocks / Math.Max(1, room.Bytes);
        double hours = blocks * chain.BlockTimes[^1].Milliseconds / 3_600_000;
        string length = hours < 1 ? "less than an hour" : hours < 2 ? "about an hour" : hours < 48
            ? string.Create(CultureInfo.InvariantCulture, $"about {hours:F0} hours") : "some days";
        return $"The disk of {disk} is full. New blocks go on from a reserve, for {length}; all others wait. Free space there, "
            + "or delete old blocks with 'opsync blocks prune --below N'.";
    }

    public async Task<PrunePosted> Prune(ulong below, bool force)
    {
        IBlockStore store = Store;
        if (await FindSpanAsync(store) is not { } span || span.First >= below) return new PrunePosted(0, null);
        if (!force && await FindNeedAsync(span) is { } need && need.Height < below) return new PrunePosted(0, need.By);
        IReadOnlyList<Island> gone = await store.GetIslandsAsync(
            new BlockRange(span.First, below - 1), TrustRank.None, CancellationToken.None);
        Begin(store, Math.Max(below, _end ?? 0));
        return new PrunePosted(gone.Aggregate(0ul, static (sum, i) => sum + i.Range.Count), null);
    }

    private async Task DecideAsync(IBlockStore store, ChainSpec chain, KeepRule keep, StoreRoom room)
    {
        try
        {
            if (await FindSpanAsync(store) is not { } span) return;
            ulong cut = await FindCutAsync(store, keep, room);
            ulong end = keep.FindEnd(chain, cut, span.First, span.Last, needed: null);

            bool isFull = room.Problem is not null;
            bool isWorthIt = end >= span.First + (60_000UL / chain.BlockTimes[^1].Milliseconds);
            if (end <= span.First || !(isFull || isWorthIt))
            {
                // Asking who needs what costs calls to many, and looks are frequent. The blocks of a minute go together.
                _kept = null;
                return;
            }

            // A full disk stops the whole service. Ranges and states can be ordered again; a node would stay behind.
            Need? need = isFull ? await FindNodeAsync(span) : await FindNeedAsync(span);
            ulong allowed = keep.FindEnd(chain, cut, span.First, span.Last, need?.Height);
            _kept = isFull && allowed <= span.First && need is not null
                ? $"The chain's rule lets blocks below {end} go, but {need.By}, still needs them: bring it on, take it out, or "
                    + $"prune with --force. A node that is away counts for {NodeNeed.AwayMax.Days} days."
                : null;
            if (allowed <= span.First) return;
            if (stores.KeepOf(ChainId) != keep) return;   // counting may take long, and somebody has taken the rule back
            if (!_isAnnounced)
                KeepLog.Begins(log, ChainId, keep, span.First, allowed - 1, span.Last - allowed + 1, span.Last);
            _isAnnounced = true;
            Begin(store, allowed);
            await _pruning;
            cut = await FindCutAsync(store, keep, await store.GetRoomAsync(CancellationToken.None));
            bool isMiss = keep.FindEnd(chain, cut, allowed, span.Last, need?.Height) is var again && again > allowed
                && again - allowed >= allowed - span.First;
            _misses = isMiss ? _misses + 1 : 0;
            if (_misses == MissesMax) KeepLog.Stops(log, ChainId, keep);
        }
        catch (Exception e)
        {
            Log.PruneFailed(log, ChainId, 0, e);   // nobody awaits this; the next look decides again
        }
    }

    /// <summary>Deletes receipts that are older than their rule says, and those of blocks that an older version has
    /// deleted.</summary>
    private async Task TidyReceiptsAsync(IBlockStore store, ChainSpec chain)
    {
        try
        {
            if (store.Receipts is not { } receipts || await FindSpanAsync(store) is not { } span) return;
            KeepRule? rule = stores.ReceiptsOf(ChainId);
            ulong end = rule is { IsNothing: true } ? ulong.MaxValue : rule?.FindEnd(chain, 0, 0, span.Last, needed: null) ?? 0;
            await receipts.DeleteAsync(span.First, end, CancellationToken.None);
            _cannotTidy = false;
        }
        catch (Exception e)
        {
            if (!_cannotTidy) Log.ReceiptsFailed(log, ChainId, e);   // nobody awaits this; the next look tries again
            _cannotTidy = true;
        }
    }

    private static async Task<ulong> FindCutAsync(IBlockStore store, KeepRule keep, StoreRoom room)
    {
        if (keep.Unit != KeepUnit.Bytes || room.Bytes + room.ReceiptBytes <= keep.Amount) return 0;
        SizeCut cut = new(keep.Amount, room.ReceiptBytes);
        ulong end;
        long beside;
        do
        {
            end = await store.FindCutAsync(cut.Blocks, CancellationToken.None);
            beside = await SizeReceiptsAsync(store, end);
        }
        while (cut.Take(end, beside));
        return cut.End;
    }

    /// <summary>Bytes of the receipts from a height on. Where they cannot be read, the blocks are pruned all the same.</summary>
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
        IReadOnlyList<Island> stored = await store.GetIslandsAsync(
            new BlockRange(0, long.MaxValue), TrustRank.None, CancellationToken.None);
        return stored.Count == 0 ? null : new BlockRange(stored[0].Range.First, stored[^1].Range.Last);
    }

    /// <summary>Days until the disk is full if the chains on it go on as they do; null if their rules keep them from
    /// that.</summary>
    private double? DaysLeft(ChainSpec chain, StoreRoom room, KeepRule? rule)
    {
        if (room.Free is not { } free || room.Disk is not { } disk || room.Blocks == 0) return null;
        double blockBytes = (double)room.Bytes / room.Blocks;
        double blocksPerDay = SecondsPerDay * 1_000 / chain.BlockTimes[^1].Milliseconds;
        double? most = rule switch
        {
            { Unit: KeepUnit.Blocks } blocks => blocks.Amount * blockBytes,
            { Unit: KeepUnit.Days } days => days.Amount * blocksPerDay * blockBytes,
            { Unit: KeepUnit.Bytes } bytes => bytes.Amount,
            _ => null,
        };
        return forecast.Note(ChainId, disk, free, blockBytes * blocksPerDay, most - room.Bytes);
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
                Log.PruneHasNoRoom(log, ChainId, end, e.Message);   // it writes before it frees anything
            }
            catch (Exception e)
            {
                Log.PruneFailed(log, ChainId, end, e);   // nobody awaits this; the next look begins again
            }

            if (_end == end) _end = null;
        }
    }

    /// <summary>The lowest height that somebody still needs; null if nobody does.</summary>
    private async Task<Need?> FindNeedAsync(BlockRange stored)
    {
        List<Need?> all = [await FindNodeAsync(stored)];
        foreach (string id in (await GrainFactory.GetChain(ChainId).GetReport()).OpenRangeIds)
        {
            RangeReport range = await GrainFactory.GetRange(ChainId, id).GetReport();
            if (!range.State.HasEnded()) all.Add(new Need(range.First, $"the open range {range.First} to {range.Last}"));
        }

        foreach (StateReport state in await GrainFactory.GetStates(ChainId).List())
        {
            if (state.State == StateSyncState.Running)
                all.Add(new Need(state.Block.Number, $"the state of block {state.Block.Number}"));
        }

        return all.MinBy(static n => n?.Height);
    }

    /// <summary>The node that is furthest behind of those for whom blocks are kept.</summary>
    private async Task<Need?> FindNodeAsync(BlockRange stored)
    {
        ChainSpec chain = stores.SpecOf(ChainId)!;
        Need? need = null;
        foreach (string name in await GrainFactory.GetNodeBook().List())
        {
            NodeReport? node = await GrainFactory.GetNode(name).GetReport();
            if (node?.ChainId != ChainId || node.Head is not { } head || need?.Height <= head.Number) continue;
            if (NodeNeed.Holds(chain, stored, head.Number, node.State))
                need = new Need(head.Number, $"node {name}, which is at block {head.Number}");
        }

        return need;
    }

    /// <summary>Who still needs blocks from a height on.</summary>
    /// <param name="By">Who it is, in words.</param>
    private sealed record Need(ulong Height, string By);
}
