using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G1 to G3 on the clients. Only the faults of a client's own chain exempt it.</summary>
internal sealed class HeadOracle(ServiceWorld world)
{
    /// <summary>Seconds to reconnect, take over, backfill and execute the longest gap of a plan.</summary>
    private const int CatchUpSeconds = 90;

    /// <summary>The longest documented takeover, from an instance that hangs, with time for the first block.</summary>
    private const int StallSeconds = 40;

    /// <summary>The documented number of gossiped blocks that an instance can send without its store.</summary>
    private const ulong BufferedBlocks = 128;

    private const int TagSeconds = 30;

    /// <summary>The documented limit for a client on a derived branch.</summary>
    private const int DerivedBranchSeconds = 3_600;

    /// <summary>The documented limit for a client that has pruned its safe block, and so cannot report it.</summary>
    private const int PrunedTagSeconds = 90;

    /// <summary>The documented limit for a client whose driver has lost its source or its store.</summary>
    private const int TakeoverTagSeconds = 90;

    /// <summary>Seconds within which OpSync has seen a reorg, while it runs and has its store and its source.</summary>
    private const int ReorgSeconds = 60;

    /// <summary>For each client, the heights of the tags that were due in each of the last seconds.</summary>
    private readonly Dictionary<Replica, Queue<(ulong Safe, ulong Finalized)>> _dueTags =
        world.Replicas.ToDictionary(static r => r, static _ => new Queue<(ulong, ulong)>());

    /// <summary>The reorgs that an instance may not know of yet.</summary>
    private readonly Dictionary<(Instance, TrueChain), RecentReorg> _reorgs = [];

    private readonly Dictionary<TrueChain, ulong> _finalizedWhenQuiet = [];
    private readonly Dictionary<Replica, Instance> _lastSenders = [];
    private readonly Dictionary<Replica, BlockId> _lastAdvances = [];   // the last head that OpSync set
    private readonly Dictionary<Replica, Instance[]> _lastDrivers = [];
    private readonly Dictionary<Replica, long> _lowestLags = [];

    /// <summary>Height of the highest block that OpSync sent as finalized.</summary>
    public ulong HighestFinalized { get; private set; }

    /// <summary>Checks a forkchoice update from OpSync, and its effect.</summary>
    /// <param name="safeAtCall">The client's safe head when the call was sent.</param>
    public NodeRpcResponse OnForkchoiceUpdate(
        Instance sender, Replica client, BlockId? finalized, BlockId? safeAtCall, Func<NodeRpcResponse> apply)
    {
        _lastSenders[client] = sender;

        TrueChain chain = client.Chain;
        HighestFinalized = Math.Max(HighestFinalized, finalized?.Number ?? 0);
        if (finalized is { } block && !chain.IsFinalized(block))
            world.Violations.Fail("G1", "a block was finalized too early", $"{client.Name} got {block}");

        bool hasOtherDriver = client.IsOpNodeRunning || world.Has(Partition);
        bool isConcurrent = hasOtherDriver && (safeAtCall?.Number ?? 0) < client.Model.Safe?.Number;
        BlockId? safeBefore =
            world.Coverage.Exempts("G3", Exemption.ConcurrentUpdate, isConcurrent) ? safeAtCall : client.Model.Safe;
        BlockId? finalizedBefore = client.Model.Finalized;
        BlockId headBefore = client.Model.Head;
        var headsBefore = (client.Model.Head, client.Model.Safe, client.Model.Finalized);
        NodeRpcResponse response = apply();
        if (client.Model.Head != headBefore) _lastAdvances[client] = client.Model.Head;
        if (world.Coverage.Exempts("G3", Exemption.UnpairedInstance, world.Plan.Deployment == Deployment.Unpaired))
            return response;

        // Only a lower safe head could restore the order of a damaged client that ignores the update, and G3 forbids that.
        bool isIgnored = client.MayNeedRepair && client.Events.Any(static e => e.Kind == UncleanCrash)
            && headsBefore == (client.Model.Head, client.Model.Safe, client.Model.Finalized);
        if (response.Status == NodeStatusCode.Valid && !world.Coverage.Exempts("G3", Exemption.DamagedClient, isIgnored))
            CheckOrder(client);
        if (IsLowered(client, finalizedBefore, client.Model.Finalized))
            world.Violations.Fail("G3", "a finalized head was lowered", $"{client.Name} had {finalizedBefore}, got {finalized}");
        if (IsLowered(client, safeBefore, client.Model.Safe) && !MayFall(sender, chain, safeBefore!.Value))
            world.Violations.Fail("G3", "a safe head was lowered", $"{client.Name} had {safeBefore}, got {client.Model.Safe}");
        return response;
    }

    /// <summary>True from a reorg until an instance has had time to learn of it.</summary>
    public bool MayMissReorg(Instance instance, TrueChain chain) => _reorgs.ContainsKey((instance, chain));

    /// <summary>Called when a chain reorgs, or begins a branch that it will leave.</summary>
    public void OnReorg(TrueChain chain, ulong forkPoint)
    {
        foreach (Instance instance in world.Instances)
        {
            ulong earlier = _reorgs.GetValueOrDefault((instance, chain))?.ForkPoint ?? forkPoint;
            _reorgs[(instance, chain)] = new RecentReorg(Math.Min(earlier, forkPoint));
        }
    }

    public void OnSecond()
    {
        foreach (((Instance instance, TrueChain chain), RecentReorg reorg) in _reorgs)
        {
            bool canLearn = instance.IsListening && instance.HasSourceAndStore(chain) && !world.IsHalted(chain);
            if (canLearn) reorg.Seconds++;
            if (reorg.Seconds > ReorgSeconds) _reorgs.Remove((instance, chain));
        }

        Exempts(Exemption.NoInstance, !world.Instances.Exists(static i => i.IsListening));
        foreach (Replica replica in world.Replicas)
        {
            Instance[] drivers = [.. world.Instances.Where(i => CanDrive(i, replica))];
            CheckHead(replica, drivers);
            CheckTags(replica, drivers);
            CheckFinality(replica);
        }
    }

    /// <summary>A tag that the client does not have is in order.</summary>
    private void CheckOrder(Replica client)
    {
        ulong head = client.Model.Head.Number;
        ulong? safe = client.Model.Safe?.Number;
        ulong? finalized = client.Model.Finalized?.Number;
        if (finalized > safe || finalized > head || safe > head)
            world.Violations.Fail("G3", "an update left the heads out of order", $"{client.Name} has {(finalized, safe, head)}");
    }

    private void CheckHead(Replica replica, Instance[] drivers)
    {
        bool mustFollow = drivers is not [] && !IsHeadExempt(replica, drivers);
        long? progress = MeasureProgress(replica, mustFollow);
        if (!mustFollow) return;

        if (!replica.IsAtTip)
            world.Violations.FailAfter(CatchUpSeconds, "G2", "a driven client does not reach the tip", progress, replica);
        if (replica.Lag > 0 && replica.IsOnCanonicalChain && !replica.Model.IsStaged)
            world.Violations.FailAfter(StallSeconds, "G2", "a driven client stalls", replica.Model.Head, replica);
    }

    private bool IsHeadExempt(Replica replica, Instance[] drivers)
    {
        bool awaitsRepair =
            replica.MayNeedRepair && Array.Exists(drivers, i => ClientRepairs.HasAdvice(i.Views[replica].Status?.Text ?? ""));
        if (Exempts(Exemption.DamagedClient, awaitsRepair)) return true;

        Instance[] fast = Array.FindAll(drivers, i => !replica.Has(SlowClient) && !replica.Has(SlowUpload, i));
        if (Exempts(Exemption.SlowClient, fast is [] || replica.IsUnwinding)) return true;

        Instance[] supplied = Array.FindAll(fast, i => i.HasSourceAndStore(replica.Chain) || HasBlocksFor(i, replica));
        return Exempts(LackOf(fast[0], replica.Chain), supplied is [])
            || Exempts(Exemption.NoFinalityEvidence, Array.TrueForAll(supplied, i => i.AwaitsFinalityFor(replica)))
            || Exempts(Exemption.DerivedBranch, Array.TrueForAll(supplied, i => AwaitsBatch(i, replica)))
            || Exempts(Exemption.HaltAfterReorg, Array.TrueForAll(supplied, i => AwaitsHigherBranch(i, replica.Chain)));
    }

    /// <summary>True for a client that started on a derived branch, until the sources have derived its first height.</summary>
    private bool AwaitsBatch(Instance instance, Replica replica) =>
        replica.Model.Finalized is { } first && !replica.Chain.IsCanonical(first)
        && replica.Model.Safe == replica.Model.Head && !replica.IsOnCanonicalChain && world.Now < DerivedBranchSeconds
        && (instance.Process!.FindHeads(replica.Chain)?.Safe?.Id.Number ?? 0) < first.Number
        && instance.SourcesOf(replica.Chain).Any(s => s.Node.Safe.Ref.Id.Number < first.Number);

    private bool Exempts(Exemption exemption, bool applies) => world.Coverage.Exempts("G2", exemption, applies);

    private bool ExemptsTags(Exemption exemption, bool applies) => world.Coverage.Exempts("G2 tags", exemption, applies);

    /// <summary>Returns why <see cref="Instance.HasSourceAndStore"/> is false.</summary>
    public static Exemption LackOf(Instance instance, TrueChain chain)
    {
        if (instance.Has(HeadGrainDown)) return Exemption.NoForkChoice;
        if (!instance.HasStoreOf(chain)) return Exemption.NoStore;
        return instance.HasSourcesOnOldBranch(chain) ? Exemption.SourcesOnOldBranch : Exemption.NoSource;
    }

    /// <summary>A busy client or a slow link needs longer, so each 10 s by which its lag shrinks begin a new deadline.</summary>
    private long? MeasureProgress(Replica replica, bool isDriven)
    {
        bool isSlowed = replica.Has(BusyClient) || replica.Has(SlowLink);
        bool isCatchingUp = isSlowed && isDriven && !replica.IsAtTip;
        _lowestLags[replica] = isCatchingUp ? Math.Min(replica.Lag, _lowestLags.GetValueOrDefault(replica)) : long.MaxValue;
        return isCatchingUp ? _lowestLags[replica] / 10 : null;
    }

    /// <summary>After execution-layer sync, a source reports no safe head until its next batch.</summary>
    private ulong FindSafeHeight(Instance instance, TrueChain chain)
    {
        int reporting = instance.SourcesOf(chain).Count(static s => s.Node.Safe.Ref.Id.Number != s.MarkHeight);
        if (ExemptsTags(Exemption.NoSourceSafeHead, 2 * reporting <= instance.SourcesOf(chain).Length)) return 0;
        return instance.Process!.FindHeads(chain)?.Safe?.Id.Number ?? 0;
    }

    private static bool IsLowered(Replica client, BlockId? before, BlockId? after) =>
        before is { } block && client.Chain.IsCanonical(block) && (after?.Number ?? 0) < block.Number;

    /// <summary>True if a source was wrong about a safe block, or a recent reorg has reached down to it.</summary>
    private bool MayFall(Instance sender, TrueChain chain, BlockId safe) =>
        chain.WasMarked(safe) || safe.Number >= _reorgs.GetValueOrDefault((sender, chain))?.ForkPoint;

    /// <summary>The documented limit for a reorg after which the sequencer halts.</summary>
    public bool AwaitsHigherBranch(Instance instance, TrueChain chain) =>
        world.IsHalted(chain) && MayMissReorg(instance, chain) && !instance.Process!.HasStoredFromGossip(chain.Tip)
        && world.Plan.Events.Any(e => e.IsReorg && world.Chains[e.Chain] == chain && world.Now - e.At is >= 0 and < 600);

    public bool CanDrive(Instance instance, Replica replica)
    {
        if (!instance.IsListening || world.Control.FindDefinition(instance, replica) is not { IsDriven: true } definition)
            return false;

        bool isReached = replica.IsUp && !replica.Has(EngineLost, instance) && definition.Secret == replica.Secret;
        return world.Control.FindKnown(world.Operator[replica].Pause, instance, "G2") == false
            && !Exempts(Exemption.UnavailableClient, !isReached || replica.RefusesBlocks);
    }

    /// <summary>Without its source or its store, an instance has only gossip and what it has stored.</summary>
    public bool HasBlocksFor(Instance instance, Replica replica)
    {
        ulong head = replica.Model.Head.Number;
        ulong tip = replica.DueHeight;
        if (!replica.IsOnCanonicalChain) return false;

        // Replacing a stored block is a reorg, even if this client has not executed it.
        bool needsReorg = instance.Host.StoreOf(replica.Chain.Id).At(head + 1) is { } next
            && !replica.Chain.IsCanonical(new BlockId(head + 1, next.Hash));
        if (needsReorg && !instance.HasStoreOf(replica.Chain)) return false;

        // The tip itself may still be in flight.
        bool isStored = instance.HasStoreOf(replica.Chain);
        bool isGossiped = true;
        for (ulong number = head; number == head || number < tip; number++)
        {
            BlockId block = replica.Chain.Blocks.IdAt(number);
            isStored &= instance.Host.StoreOf(replica.Chain.Id).At(number)?.Hash == block.Hash;
            isGossiped &= instance.Process!.HasReceivedByGossip(block) || IsFetchableGap(number);
            if (!isStored && !isGossiped) return false;
        }

        return isStored || !Exempts(Exemption.BeyondTipBuffer, replica.Plan.Head is not null || tip - head >= BufferedBlocks);

        bool IsFetchableGap(ulong number) => instance.CanFetch(replica.Chain) && number > 0 && number < tip
            && instance.Process!.HasReceivedByGossip(replica.Chain.Blocks.IdAt(number - 1))
            && instance.Process.HasReceivedByGossip(replica.Chain.Blocks.IdAt(number + 1));
    }

    /// <summary>An op-node sets its client's tags itself, unless OpSync delivers the blocks first.</summary>
    private void CheckTags(Replica replica, Instance[] drivers)
    {
        Queue<(ulong Safe, ulong Finalized)> due = _dueTags[replica];

        // One instance can stop in the second in which the other starts. No running instance has then had the earlier heads.
        if (!drivers.Intersect(_lastDrivers.GetValueOrDefault(replica, [])).Any()) due.Clear();
        _lastDrivers[replica] = drivers;

        // A client that follows the safe or finalized head can already have every block of the remaining instance.
        Instance? sender = _lastSenders.GetValueOrDefault(replica);
        bool hasAllBlocks = replica.Plan.Head is not null && replica.Lag <= 0 && !drivers.Contains(sender);
        bool hasTakenOver = drivers.Contains(sender) && _lastAdvances.GetValueOrDefault(replica) == replica.Model.Head;
        bool mayBeOnStandby = (world.IsHalted(replica.Chain) || hasAllBlocks) && !hasTakenOver
            && (replica.Plan.HasOpNode || drivers.Length < world.Instances.Count);
        bool isOnlyDriver = drivers is not [] && (!replica.Plan.HasOpNode || replica.Has(DeadOpNode) || hasTakenOver)
            && !ExemptsTags(Exemption.FailoverWithoutBlock, mayBeOnStandby);

        bool lacksInputs = sender is { IsListening: true } && !sender.HasSourceAndStore(replica.Chain);
        Instance[] working = Array.FindAll(drivers, i => i.HasSourceAndStore(replica.Chain));
        if (isOnlyDriver && lacksInputs) CheckTakeover(replica, working);

        bool areTagsDue = isOnlyDriver && !ExemptsTags(LackOf(drivers[0], replica.Chain), working is []);
        if (!areTagsDue || lacksInputs || !replica.IsOnCanonicalChain)
        {
            due.Clear();
            return;
        }

        // The instances' heads differ with their sources. While blocks arrive, the one that sends them is the driver.
        // In a partition, that can be one whose knowledge of a pause is undefined.
        bool isSending = sender is { IsListening: true } && (working.Contains(sender) || world.Has(Partition));
        if (isSending && !world.IsHalted(replica.Chain)) working = [sender!];

        ulong head = Math.Min(replica.Model.Head.Number, replica.DueHeight);
        ulong dueSafe = working.Min(i => FindSafeHeight(i, replica.Chain));
        ulong dueFinalized = working.Min(i => i.Process!.FindHeads(replica.Chain)?.Finalized?.Id.Number ?? 0);
        if (ExemptsTags(Exemption.GapAboveClient, Array.TrueForAll(working, i => HasGapAbove(i, replica))))
        {
            // Only a finalized block that the client has needs none of the missing blocks.
            if (dueFinalized > replica.Model.Head.Number) dueFinalized = 0;
            dueSafe = Math.Min(dueSafe, dueFinalized);
        }

        due.Enqueue((Math.Min(head, dueSafe), Math.Min(head, dueFinalized)));
        if (due.Count <= (replica.Model.Keeps is null ? TagSeconds : PrunedTagSeconds) + ViolationLog.PollDelay) return;

        ulong safe = replica.Model.Safe?.Number ?? 0;
        ulong finalized = replica.Model.Finalized?.Number ?? 0;
        if (due.All(d => safe < d.Safe) || due.All(d => finalized < d.Finalized))
        {
            world.Violations.Fail(
                "G2", "a client's tags do not follow OpSync's", $"{replica.Name} has {(safe, finalized)}, not {due.Peek()}");
        }

        due.Dequeue();
    }

    /// <summary>True if the block after a client's head is not stored, so nothing links that head to the safe head.</summary>
    private static bool HasGapAbove(Instance instance, Replica replica) =>
        replica.Model.Head.Number < instance.Process!.FindHeads(replica.Chain)?.Safe?.Id.Number
        && instance.Host.StoreOf(replica.Chain.Id).At(replica.Model.Head.Number + 1) is null;

    /// <summary>Checks a client whose driver has lost its source or its store, while the other instance has both.</summary>
    private void CheckTakeover(Replica replica, Instance[] working)
    {
        if (!replica.IsOnCanonicalChain || world.Plan.Deployment != Deployment.Pair) return;
        if (ExemptsTags(Exemption.SafeHeadInPartition, world.Has(Partition))) return;

        ulong safe = replica.Model.Safe?.Number ?? 0;
        if (safe < replica.Model.Head.Number && working.Any(i => FindSafeHeight(i, replica.Chain) > safe))
            world.Violations.FailAfter(TakeoverTagSeconds, "G2", "the safe head stalls beside a working instance", safe, replica);
    }

    /// <summary>After the quiet phase, finality has resumed on every client, whatever its driver and its sources.</summary>
    private void CheckFinality(Replica replica)
    {
        if (world.Now == world.Plan.QuietAt) _finalizedWhenQuiet[replica.Chain] = replica.Chain.Finalized.Number;
        if (world.Now - world.QuietSince == 1_100 && !(replica.Model.Finalized?.Number > _finalizedWhenQuiet[replica.Chain]))
            world.Violations.Fail("G2", "finality does not resume", $"{replica.Name} has {replica.Model.Finalized}");
    }

    /// <param name="ForkPoint">Height of the highest block that no recent reorg has replaced.</param>
    private sealed record RecentReorg(ulong ForkPoint)
    {
        /// <summary>Counts the seconds in which the instance had its store and a source, and the sequencer was running.</summary>
        public int Seconds { get; set; }
    }
}
