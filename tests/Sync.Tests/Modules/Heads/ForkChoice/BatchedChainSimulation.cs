using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>
/// Simulates a chain at its real pace, one block per step: the safe head moves once per batch, and the finalized head once per L1
/// epoch. The sequencer and L1 reorg, gossip loses blocks, and peers do not serve blocks that were reorged out.
/// The faulty sources behave as op-node does. The checks know the canonical chain; the reconciler does not.
/// </summary>
internal sealed class BatchedChainSimulation
{
    private const int EpochBlocks = 192, FinalityBlocks = 2 * EpochBlocks, StartBlock = 1_400;
    private const int LateBlocks = 10;

    /// <summary>Time for a poll, a backfill and the expiry of a source's previous reports, in blocks.</summary>
    private const int SettleBlocks = 40;

    /// <summary>
    /// Time to backfill a reorg that was gossiped, and for the batcher to resubmit after an L1 reorg, in blocks.
    /// </summary>
    private const int ReorgBlocks = 12, ResubmitBlocks = 30;

    /// <summary>Gossip accepts blocks of the last minute.</summary>
    private const int GossipBlocks = 30;

    private static readonly DateTimeOffset Genesis = DateTimeOffset.FromUnixTimeSeconds(1_700_000_000);

    private static readonly bool IsTracing = Environment.GetEnvironmentVariable("OPSYNC_TRACE") == "1";

    private readonly List<string> _trace = [];
    private readonly BatchedChainPlan _plan;
    private readonly Random _random;
    private readonly ChainSpec _chain;
    private readonly BlockTree _tree;
    private readonly Follower _follower;
    private readonly List<L2BlockRef> _canonical, _dead = [];
    private readonly Dictionary<Hash32, int> _orphanedAt = [];
    private readonly List<(int At, List<L2BlockRef> Before)> _reorgs = [];
    private readonly SortedSet<string> _faults = new(StringComparer.Ordinal);
    private readonly int _faultAt, _repairAt, _endAt;
    private int _now, _startedAt, _lostAt, _inputLostAt, _unopposedAt, _unprovenAt, _clientRun, _clientAwayUntil;
    private (int At, int Depth) _l1Reorg, _nextReorg;
    private ulong _safeMax, _finalizedMax;
    private ulong _deliveredSafe;   // the highest safe block that clients have received
    private bool _isReported, _wasReorgGossiped;

    public BatchedChainSimulation(BatchedChainPlan plan)
    {
        (_plan, _random) = (plan, new Random(plan.Seed));
        _chain = new ChainSpec(
            1, new BlockId(0, new Hash32([.. Enumerable.Repeat((byte)1, 32)])), (ulong)Genesis.ToUnixTimeSeconds(), default,
            ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 2_000))
        { BatchWindow = (ulong)WindowBlocks / 6 };
        _tree = new BlockTree(_chain);
        _follower = new Follower(_tree, Serve);
        _follower.Ranges.Latency = 2 * plan.PeerLatency;
        _canonical = [new L2BlockRef(_chain.Genesis, default, _chain.GenesisTime, null, 0)];
        _faultAt = StartBlock + 100 + _random.Next(100);

        // Long enough for the source to finalize its dead branch, and with frequent batches to force blocks.
        _repairAt = _faultAt + plan.BatchBlocks + 700;
        _endAt = _repairAt + plan.BatchBlocks + 150;
    }

    /// <summary>The coincidences that have occurred so far.</summary>
    public HashSet<BatchedChainEvent> Events { get; } = [];

    /// <summary>Extends each deadline by the round trips of a backfill. Zero unless the peers are slow.</summary>
    private int NetworkBlocks => 6 * (_plan.PeerLatency + _plan.PeerLag);

    /// <summary>The sequencing window. Finality requires a batch at least every half window.</summary>
    private int WindowBlocks => (2 * _plan.BatchBlocks * (_plan.Fault == SourceFault.BatchBehind ? 2 : 1)) + 120;

    private bool HasMismatch => _plan is { Fault: SourceFault.MissedHardfork, HasRollupConfig: true };

    /// <summary>Until the late node behind the URL reports that height, nothing contradicts the first dead block.</summary>
    private bool IsUnopposed => !HasGossip && IsWithin(LateBlocks + ReorgBlocks + NetworkBlocks, _unopposedAt);

    /// <summary>A random load balancer can hide the only healthy node for any length of time, so no deadline applies.</summary>
    private bool MayHideHealthyNode =>
        _plan is { Sources: 1, IsLoadBalanced: true, IsBalancerRandom: true, Gossip: not GossipPath.Peers }
        && (HasDeadBranch || _plan.Fault == SourceFault.WrongChain)
        && _now >= _faultAt && IsWithin(SettleBlocks + NetworkBlocks, _repairAt);

    private Instant Clock => (Instant)_chain.TimeOf((ulong)_now);

    private bool IsFaulty => _now >= _faultAt && _now < _repairAt;

    private bool HasDeadBranch => _plan.Fault is SourceFault.MissedHardfork or SourceFault.RejectedTransaction;

    private bool HasGossip => _plan.Gossip == GossipPath.Peers
        || (_plan.Gossip == GossipPath.ThroughSource && !(IsFaulty && HasDeadBranch));

    /// <summary>True if the only node that reports the chain is the faulty one.</summary>
    private bool HasNoHealthyNode => _plan is { Sources: 1, IsLoadBalanced: false };

    /// <summary>True while nothing can tell OpSync about a reorg.</summary>
    private bool HasNoInput => IsFaulty && _plan.Fault == SourceFault.WrongChain && HasNoHealthyNode && !HasGossip;

    /// <returns>The violated checks; empty if there are none.</returns>
    public string Run()
    {
        for (_now = 1; _now <= _endAt; _now++)
        {
            _canonical.Add(Extend(_canonical[^1].Id));
            if (_now < StartBlock) continue;
            if (_now == StartBlock || (_now < _repairAt && _random.Next(1_500) == 0)) Start();
            int replaced = _plan.HasReorgs ? Reorg() : 0;
            bool isLost = _now % 2 == 1 && _random.Next(100) == 0;
            if (isLost) _lostAt = _now;
            if (HasNoInput) _inputLostAt = _now;
            RecordChainEvents(replaced);
            for (int n = _now - Math.Min(replaced, GossipBlocks); HasGossip && !isLost && n <= _now; n++) Gossip(n);

            // Right after a reorg the peers are slow, so that the next one interrupts the backfill.
            _follower.Ranges.PageLength = IsWithin(3, LastReorgAt) ? 4 : 40;
            for (int source = 0; _now % 2 == 0 && source < _plan.Sources; source++) Poll(source);
            for (int pass = 0; pass < 2; pass++)
            {
                _follower.Reconcile(Clock);
                _follower.Backfill();
            }

            ReportClients();
            Check();
        }

        CheckEnd();
        return string.Join(", ", _faults);
    }

    private int LastReorgAt => _reorgs is [.., var last] ? last.At : 0;

    private IEnumerable<Gap> Backfills => _follower.Reconciler.Record.Backfills.Values;

    private bool IsBackfillingReorg => IsWithin(ReorgBlocks, LastReorgAt) && Backfills.Any();

    private bool IsWithin(int blocks, int since) => _now < since + blocks;

    private L2BlockRef? Serve(Hash32 hash) =>
        !_orphanedAt.ContainsKey(hash) && _tree.Find(hash) is { } block && block.Id.Number <= (ulong)(_now - _plan.PeerLag)
            ? block
            : null;

    private void Gossip(int number)
    {
        _follower.ReceiveGossip(_canonical[number], Clock);
        if (number < _now && number % 4 == 0) _follower.Reconcile(Clock);   // rebuilding a branch takes time
    }

    /// <summary>
    /// Sometimes replaces the latest blocks. The sequencer replaces only unsafe ones, and may do so again 6 s later. An L1 reorg
    /// also removes the batches of that time.
    /// </summary>
    /// <returns>The number of replaced blocks below the new one.</returns>
    private int Reorg()
    {
        bool isRepeat = _now == _nextReorg.At;
        if (!isRepeat && (IsWithin(2 * SettleBlocks, LastReorgAt) || _now > _endAt - (3 * SettleBlocks) || _random.Next(200) > 0))
            return 0;
        bool isL1 = !isRepeat && _random.Next(3) == 0;
        int depth = isRepeat ? _nextReorg.Depth : _random.Next(1, 61);
        int forkPoint = Math.Max(_now - 1 - depth, Math.Max(isL1 ? 0 : SafeAt(_now), _now >= _faultAt ? _faultAt : 0));
        if (forkPoint >= _now - 1) return 0;
        if (isL1) _l1Reorg = (_now, _now - forkPoint);
        else if (!isRepeat && _random.Next(2) == 0) _nextReorg = (_now + 3, depth + _random.Next(-4, 9));
        if (isL1) AllowL1Rewind();
        _reorgs.Add((_now, [.. _canonical]));
        _wasReorgGossiped = HasGossip;
        for (int n = forkPoint + 1; n <= _now; n++)
        {
            _orphanedAt[_canonical[n].Id.Hash] = _now;
            _canonical[n] = Extend(_canonical[n - 1].Id);
        }

        return _now - 1 - forkPoint;
    }

    private void Start()
    {
        FollowOptions options = new() { Depth = _plan.Depth, Signer = new Address(new byte[20]) };
        _follower.Start(options, Clock, [.. Enumerable.Range(0, _plan.Sources).Select(static i => $"{i}")]);
        _follower.Reconciler.IsGossipUnavailable = _plan.Gossip == GossipPath.None;
        _startedAt = _now;
        if (_follower.Rows.Find(_safeMax) is not { Rank: >= TrustRank.Signed })
            _safeMax = 0;   // only a stored safe head is restored
        _clientRun++;
    }

    /// <summary>Source 0 has the fault. Behind a load balancer, half of the responses are from its second node.</summary>
    private void Poll(int source)
    {
        bool isSecondNode = source == 0 && _plan.IsLoadBalanced
            && (_plan.IsBalancerRandom ? _random.Next(2) == 0 : _now % 4 == 0);
        bool isFaulty = IsFaulty && (_plan.Fault == SourceFault.LostL1 || (source == 0 && !isSecondNode));
        int seen = _now - (isSecondNode ? LateBlocks : 0);
        int derived = isFaulty && _plan.Fault == SourceFault.LostL1 ? Math.Min(_faultAt, seen)
            : source == 1 && _plan.Fault == SourceFault.BatchBehind ? seen - _plan.BatchBlocks : seen;
        bool areBatchesMissing = seen >= _l1Reorg.At && seen < _l1Reorg.At + ResubmitBlocks;
        int batched = areBatchesMissing ? Math.Min(derived, _l1Reorg.At - _l1Reorg.Depth) : derived;
        (int tip, int safe, int finalized) = (seen, SafeAt(batched), FinalizedAt(derived));
        List<L2BlockRef> branch = _reorgs.Find(r => r.At > seen).Before ?? _canonical;
        Func<int, L2BlockRef> blockAt = n => branch[n];
        if (isFaulty && HasDeadBranch && safe >= _faultAt)
        {
            // It derives one block of its own, and extends it only once the sequencing window has expired.
            tip = safe = Math.Max(_faultAt, seen - WindowBlocks);
            finalized = Math.Min(finalized, safe - 1);
            blockAt = DeadAt;
            if (_plan is { Sources: 1, IsLoadBalanced: true } && _now <= _faultAt + LateBlocks + 2) _unopposedAt = _now;
        }
        else if (isFaulty && HasDeadBranch)
        {
            tip = _faultAt - 1;
        }
        else if (isFaulty && _plan.Fault == SourceFault.WrongChain)
        {
            blockAt = ForeignAt;
        }

        SourceHeads heads = new(blockAt(tip), blockAt(safe), blockAt(finalized), (ulong)(derived / 6));
        bool isMismatch = source == 0 && HasMismatch && _now < _repairAt;
        if (IsTracing) _trace.Add($"{_now} source {source}: {string.Join(' ', heads.Blocks.Select(b => Name(b?.Id)))}");
        ulong? trustedBefore = isMismatch ? _chain.TimestampOf((ulong)_faultAt) : null;
        heads = heads with { IsSupernode = _plan.IsSupernode, TrustedBefore = trustedBefore };
        _follower.Reconciler.Sources.OnResponse($"{source}", heads, Clock);
        if (source == 0) RecordSourceEvents(heads, isSecondNode, isFaulty);
    }

    /// <param name="replaced">The number of blocks that a reorg has just replaced.</param>
    private void RecordChainEvents(int replaced)
    {
        ChainHeads heads = _follower.Heads;
        bool isSecondReorg = replaced > 0 && _now == _nextReorg.At;
        Record(BatchedChainEvent.SecondReorgDuringBackfill, isSecondReorg && IsBackfillingReorg);
        Record(BatchedChainEvent.SecondReorgWhileAncestryIsUnknown,
            isSecondReorg && Backfills.Any(static g => g.IsClaim || g.Purpose == GapPurpose.Branch));
        Record(BatchedChainEvent.ReorgWithSlowPeers, replaced > 0 && _plan.PeerLatency > 0);
        Record(BatchedChainEvent.BatchDuringReorgBackfill, IsBackfillingReorg && SafeAt(_now) > SafeAt(_now - 1));
        Record(BatchedChainEvent.L1ReorgDeeperThanGossip, HasGossip && _now == _l1Reorg.At && replaced > GossipBlocks);

        bool isAfterL1Reorg = IsWithin(SettleBlocks, _l1Reorg.At);
        Record(BatchedChainEvent.L1ReorgBeforeOnlySourceChangesChain,
            isAfterL1Reorg && _now == _faultAt && _plan.Fault == SourceFault.WrongChain && HasNoHealthyNode);
        Record(BatchedChainEvent.GossipLostAfterL1Reorg, isAfterL1Reorg && HasGossip && _now == _lostAt);

        bool isRestart = _now == _startedAt && _now > StartBlock;
        Record(BatchedChainEvent.RestartDuringGossipGap,
            isRestart && HasGossip && _lostAt > 0 && !_follower.Rows.Has(_canonical[_lostAt].Id.Hash));
        Record(BatchedChainEvent.RestartRightAfterBatch, isRestart && SafeAt(_now - 1) > SafeAt(_now - 4));

        if (_now != _repairAt || _dead.Count == 0) return;
        Record(BatchedChainEvent.RepairWithLaggingPeers, _plan.PeerLag > 0 && heads.Unsafe is { } head && IsDead(head.Id));
        Record(BatchedChainEvent.RepairOfBranchThatWasNeverStored, !_dead.Exists(b => _follower.Rows.Has(b.Id.Hash)));
    }

    private void RecordSourceEvents(SourceHeads heads, bool isSecondNode, bool isFaulty)
    {
        BlockId safe = heads.Safe!.Value.Id;
        if (!_plan.IsLoadBalanced) return;

        bool isForeign = isFaulty && _plan.Fault == SourceFault.WrongChain;
        Record(BatchedChainEvent.ForeignNodeResponds, isForeign);
        Record(BatchedChainEvent.ForeignNodeRespondsDuringReorgBackfill, isForeign && IsBackfillingReorg);
        Record(BatchedChainEvent.LateNodeReportsReorgedBlock, isSecondNode && !IsCanonical(heads.Tip!.Value));
        if (!IsDead(safe)) return;

        bool isFirstPoll = IsWithin(2, _startedAt);
        Record(BatchedChainEvent.DeadNodeOvertakesSafeHead, safe.Number > _follower.Heads.Safe?.Id.Number);
        Record(BatchedChainEvent.DeadNodeRespondsFirstAfterRestart, isFirstPoll);
        Record(BatchedChainEvent.DeadNodeRespondsFirstDuringReorg, isFirstPoll && IsWithin(ReorgBlocks, LastReorgAt));
        Record(BatchedChainEvent.DeadNodeIsStuckWithSlowPeers, _dead.Count == 1 && _plan.PeerLatency > 0);
    }

    private void Record(BatchedChainEvent coincidence, bool hasOccurred)
    {
        if (hasOccurred) Events.Add(coincidence);
    }

    private int SafeAt(int block) => Math.Max(1, (block - 6) / _plan.BatchBlocks * _plan.BatchBlocks);

    private int FinalizedAt(int block) => Math.Max(0, SafeAt((block - FinalityBlocks) / EpochBlocks * EpochBlocks) - 1);

    private L2BlockRef DeadAt(int number)
    {
        if (number < _faultAt) return _canonical[number];
        while (_dead.Count <= number - _faultAt)
        {
            _dead.Add(Extend(_dead is [.., var last] ? last.Id : _canonical[_faultAt - 1].Id));
            _follower.DepositOnly.Add(_dead[^1].Id.Hash);
        }

        return _dead[number - _faultAt];
    }

    /// <summary>A block of an older chain: at the same time it is much higher.</summary>
    private L2BlockRef ForeignAt(int number)
    {
        Hash32 HashOf(int n) => new([.. BitConverter.GetBytes(n), .. Enumerable.Repeat((byte)7, 28)]);
        return new L2BlockRef(
            new BlockId((ulong)number + 50_000, HashOf(number)), HashOf(number - 1), _chain.TimestampOf((ulong)number), null, 0);
    }

    private bool IsCanonical(BlockId block) =>
        block.Number < (ulong)_canonical.Count && _canonical[(int)block.Number].Id == block;

    /// <summary>True if a block is canonical, or was so recently that OpSync cannot have followed the reorg yet.</summary>
    private bool WasCanonical(BlockId block, int blocks) =>
        IsCanonical(block) || (_orphanedAt.TryGetValue(block.Hash, out int at)
            && IsWithin(blocks + NetworkBlocks, Math.Max(_inputLostAt, at == LastReorgAt - 3 ? LastReorgAt : at)));

    private bool IsDead(BlockId block) => _follower.DepositOnly.Contains(block.Hash);

    /// <summary>One client is upgraded and restarts now and then. The other executes whatever it is sent.</summary>
    private void ReportClients()
    {
        if (_follower.Heads.ContiguousHead is not { } head) return;
        if (_random.Next(200) == 0) (_clientRun, _clientAwayUntil) = (_clientRun + 1, _now + 5);
        bool rejects = _plan.ClientsRejectDeadBranch && _follower.DepositOnly.Contains(head.Hash);
        (BlockId? executed, BlockId? rejected) = _now < _clientAwayUntil ? ((BlockId?)null, (BlockId?)null)
            : rejects ? (_canonical[_faultAt - 1].Id, _dead[0].Id) : (head, (BlockId?)null);
        _follower.Reconciler.OnClientStatus(new ClientHeadStatus("new", "reth", "a", executed, rejected, $"{_clientRun}"), Clock);
        _follower.Reconciler.OnClientStatus(new ClientHeadStatus("old", "Geth", "b", head, null), Clock);
    }

    private void Check()
    {
        ChainHeads heads = _follower.Heads;
        if (IsTracing)
        {
            _trace.Add($"{_now} contiguous {Name(heads.ContiguousHead)}, head {Name(heads.Unsafe?.Id)}, "
                + $"safe {Name(heads.Safe?.Id)}, {heads.ForkChoice?.FinalityWait}, "
                + $"rejected {string.Join(' ', heads.Rejected.Select(r => Name(r)))}, backfills "
                + string.Join(' ', Backfills.Select(g => $"{g.Range.First}..{Name(g.Top)}")));
        }

        Require(heads.Finalized is not { } final || IsCanonical(final.Id), "dead block finalized");
        Require((heads.Finalized?.Id.Number ?? 0) >= _finalizedMax || heads.ForkChoice is null, "finalized head decreased");
        _finalizedMax = Math.Max(_finalizedMax, heads.Finalized?.Id.Number ?? 0);
        if (!MayHideHealthyNode)
        {
            CheckSafeHead(heads);
            CheckUnsafeHead(heads);
        }

        if (_plan is { Fault: SourceFault.None, Sources: > 0 } && _now == StartBlock + SettleBlocks + NetworkBlocks)
            Require(heads.Finalized is not null, "no finalized head after the first start");
        _isReported |= heads.DisputedFrom is not null;
        for (int source = 0; source < _plan.Sources; source++)
        {
            SourceHealth health = _follower.Reconciler.Sources.HealthOf($"{source}", Clock);
            _isReported |= health is SourceHealth.Diverged or SourceHealth.WrongChain;
        }
    }

    private void CheckSafeHead(ChainHeads heads)
    {
        // Only a signature, another node or the source's rollup config can show that its branch is dead.
        bool isUndetectable = HasDeadBranch && HasNoHealthyNode && !HasMismatch && _plan.Gossip != GossipPath.Peers;
        bool mayBeDead = (IsUnopposed && !HasMismatch)
            || (isUndetectable && IsWithin((HasGossip ? ReorgBlocks : SettleBlocks) + NetworkBlocks, _repairAt));
        if (heads.Safe?.Id is { } safe)
        {
            Require(WasCanonical(safe, SettleBlocks) || (mayBeDead && IsDead(safe)), "dead block safe");

            // Until the new branch is backfilled, only the finalized block may be known to have survived an L1 reorg.
            bool isForkPointUnknown = IsWithin(ReorgBlocks + NetworkBlocks, _l1Reorg.At) && safe == heads.Finalized?.Id;
            Require(safe.Number >= _safeMax || isForkPointUnknown, "safe head decreased");

            if (IsCanonical(safe)) _safeMax = Math.Max(_safeMax, safe.Number);
        }

        // If slow peers delay the return from a dead branch, clients wait at a lower block that the sources reported.
        bool isLeavingDeadBranch = mayBeDead && NetworkBlocks > 0;
        bool hasFallen = heads.ContiguousHead is { } contiguous && contiguous.Number < _deliveredSafe;
        Require(isLeavingDeadBranch || !hasFallen, "head fell below a safe block");
        if (heads.ContiguousHead is { } top && IsCanonical(top) && top.Number >= _safeMax) _deliveredSafe = _safeMax;
        if (IsWithin(SettleBlocks, _l1Reorg.At)) AllowL1Rewind();
    }

    /// <summary>An L1 reorg lowers the safe head to the last batch that remains, and no further.</summary>
    private void AllowL1Rewind()
    {
        ulong remaining = (ulong)SafeAt(_l1Reorg.At - _l1Reorg.Depth);
        (_safeMax, _deliveredSafe) = (Math.Min(_safeMax, remaining), Math.Min(_deliveredSafe, remaining));
    }

    private void CheckUnsafeHead(ChainHeads heads)
    {
        bool hasTip = _plan.Gossip == GossipPath.Peers || !HasNoHealthyNode
            || _plan.Fault is SourceFault.None or SourceFault.LostL1 or SourceFault.BatchBehind;
        if (!hasTip) return;
        int reorgBlocks = HasGossip && _wasReorgGossiped ? ReorgBlocks : SettleBlocks;

        // A documented limit: slow peers cannot prove the ancestry of a source's head before the next poll replaces it.
        if (NetworkBlocks > 0 && !HasGossip && _follower.Reconciler.RequiresAncestryCheck) _unprovenAt = _now;
        bool mayStall = IsWithin(SettleBlocks + NetworkBlocks, _unprovenAt);
        if (heads.ContiguousHead is { } head)
        {
            bool isExcused = IsDead(head) ? IsUnopposed : mayStall && _orphanedAt.ContainsKey(head.Hash);
            Require(WasCanonical(head, reorgBlocks) || isExcused, "dead block is the head");
        }

        if (IsWithin(SettleBlocks + 1 + NetworkBlocks, _startedAt) || IsWithin(reorgBlocks + NetworkBlocks, LastReorgAt)) return;

        if (mayStall) return;
        bool isGossipResuming = _plan.Gossip == GossipPath.ThroughSource && _now >= _repairAt
            && IsWithin(5 + NetworkBlocks, _repairAt);
        bool isPrompt = HasGossip && !isGossipResuming && !IsWithin(6 + NetworkBlocks, _lostAt);
        int lowest = _now - (isPrompt ? 1 : 16 + NetworkBlocks);
        Require(IsUnopposed || heads.ContiguousHead?.Number >= (ulong)lowest, "head is behind");
    }

    private void CheckEnd()
    {
        ChainHeads heads = _follower.Heads;
        int derived = _endAt - SettleBlocks - (_plan.Fault == SourceFault.BatchBehind ? _plan.BatchBlocks : 0);
        ulong lag = (ulong)(16 + (2 * (_plan.PeerLatency + _plan.PeerLag)));
        Require(
            heads.ContiguousHead is { } head && IsCanonical(head) && head.Number + lag >= (ulong)_endAt, "head not recovered");
        if (heads.ContiguousHead is { } top)
            Require(_follower.Rows.FindBreak(_follower.Reconciler.Record.From!.Value, top) is null, "gap remains");
        if (_plan.Sources == 0) return;
        Require(heads.Safe is { } safe && IsCanonical(safe.Id) && safe.Id.Number >= (ulong)SafeAt(derived), "safe head stalled");
        Require(heads.Finalized?.Id.Number >= (ulong)FinalizedAt(derived), "finalized head stalled");

        // A hardfork mismatch is reported by the poller, which is not part of this simulation.
        if (_plan.Fault == SourceFault.WrongChain || (HasDeadBranch && !HasMismatch && _plan.Gossip == GossipPath.Peers))
            Require(_isReported, "faulty source not reported");
    }

    private void Require(bool condition, string fault)
    {
        if (condition || !_faults.Add(fault) || !IsTracing) return;
        _faults.Add($"{fault} at {_now} (fault {_faultAt}, repair {_repairAt}, start {_startedAt}, "
            + $"reorgs {string.Join(' ', _reorgs.Select(static r => r.At))}, L1 {_l1Reorg}):\n"
            + string.Join('\n', _trace.TakeLast(40)));
    }

    /// <summary>Marks a block that is not canonical with an apostrophe.</summary>
    private string Name(BlockId? block) => block is not { } b ? "-" : IsCanonical(b) ? $"{b.Number}" : $"{b.Number}'";

    /// <summary>Creates a child block. The L1 origin advances every 12 s.</summary>
    private L2BlockRef Extend(BlockId parent)
    {
        (ulong origin, ulong sequenceNumber) = Math.DivRem(parent.Number + 1, 6UL);
        L2BlockRef block = _tree.Extend(parent) with { L1Origin = new BlockId(origin, default), SequenceNumber = sequenceNumber };
        _tree.Add(block);
        return block;
    }
}
