using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Heads.ForkChoice;

/// <summary>
/// Simulates a chain at its real pace, one block per step: the safe head moves once per batch, and the finalized head once per L1
/// epoch. The faulty sources behave as op-node does. The checks know the canonical chain; the reconciler does not.
/// </summary>
internal sealed class BatchedChainSimulation
{
    private const int EpochBlocks = 192, FinalityBlocks = 2 * EpochBlocks, WindowBlocks = 300, StartBlock = 1_400;

    /// <summary>Time for a poll, a backfill and the expiry of a source's previous reports, in blocks.</summary>
    private const int SettleBlocks = 40;

    private static readonly DateTimeOffset Genesis = DateTimeOffset.FromUnixTimeSeconds(1_700_000_000);

    private readonly BatchedChainPlan _plan;
    private readonly Random _random;
    private readonly ChainSpec _chain;
    private readonly BlockTree _tree;
    private readonly StoredChain _rows = new();
    private readonly SimHeadStore _store;
    private readonly SimHeadRanges _ranges;
    private readonly List<L2BlockRef> _canonical, _dead = [];
    private readonly HashSet<Hash32> _depositOnly = [];
    private readonly SortedSet<string> _faults = new(StringComparer.Ordinal);
    private readonly int _faultAt, _repairAt, _endAt;
    private PersistedHeadState _disk = new();
    private HeadReconciler _reconciler = null!;
    private int _now, _startedAt, _clientRun, _clientAwayUntil;
    private ulong _safeMax;
    private bool _isReported;

    public BatchedChainSimulation(BatchedChainPlan plan)
    {
        (_plan, _random) = (plan, new Random(plan.Seed));
        _chain = new ChainSpec(
            1, new BlockId(0, new Hash32([.. Enumerable.Repeat((byte)1, 32)])), (ulong)Genesis.ToUnixTimeSeconds(), default,
            ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 2_000));
        _tree = new BlockTree(_chain);
        _store = new SimHeadStore(_rows, _tree, _depositOnly);
        _ranges = new SimHeadRanges(_rows, _tree.Find, _store.Call);
        _canonical = [new L2BlockRef(_chain.Genesis, default, _chain.GenesisTime, null, 0)];
        _faultAt = StartBlock + 100 + _random.Next(100);

        // Without signatures, finality resumes only after 3 hours.
        _repairAt = _faultAt + (plan.Gossip == GossipPath.ThroughSource ? 5_500 : plan.BatchBlocks + 700);
        _endAt = _repairAt + plan.BatchBlocks + 150;
    }

    private Instant Clock => (Instant)_chain.TimeOf((ulong)_now);

    private bool IsFaulty => _now >= _faultAt && _now < _repairAt;

    private bool HasDeadBranch => _plan.Fault is SourceFault.MissedHardfork or SourceFault.RejectedTransaction;

    private bool HasGossip => _plan.Gossip == GossipPath.Peers
        || (_plan.Gossip == GossipPath.ThroughSource && !(IsFaulty && HasDeadBranch));

    /// <summary>True if the only node that reports the chain is the faulty one.</summary>
    private bool HasNoHealthyNode => _plan is { Sources: 1, IsLoadBalanced: false };

    /// <returns>The violated checks; empty if there are none.</returns>
    public async Task<string> RunAsync()
    {
        for (_now = 1; _now <= _endAt; _now++)
        {
            L2BlockRef tip = _tree.Extend(_canonical[^1].Id);
            _canonical.Add(tip);
            if (_now < StartBlock) continue;
            if (_now == StartBlock || (_now < _repairAt && _random.Next(1_500) == 0)) Start();
            if (HasGossip)
            {
                if (!_reconciler.RequiresAncestryCheck || _rows.Find(tip.Id.Number - 1)?.Hash == tip.ParentHash)
                    _rows.Append(tip.Id, tip.ParentHash, TrustRank.Signed);
                await _reconciler.OnSignedBlockAsync(tip, Clock);
            }

            for (int source = 0; _now % 2 == 0 && source < _plan.Sources; source++) Poll(source);
            for (int pass = 0; pass < 2; pass++)
            {
                await _reconciler.TickAsync(Clock);
                _ranges.Advance();
            }

            ReportClients();
            Check();
        }

        CheckEnd();
        return string.Join(", ", _faults);
    }

    private void Start()
    {
        FollowOptions options = new() { Depth = _plan.Depth, Signer = new Address(new byte[20]) };
        _reconciler = new HeadReconciler(_chain, options, _store, _ranges, WriteAsync, _disk, Clock)
        {
            IsGossipUnavailable = _plan.Gossip == GossipPath.None,
        };
        string[] names = [.. Enumerable.Range(0, _plan.Sources).Select(static i => $"{i}")];
        _reconciler.Sources.SetSources(names);
        (_startedAt, _safeMax) = (_now, 0);
        _clientRun++;
    }

    private ValueTask WriteAsync(PersistedHeadState record)
    {
        _disk = record;
        return default;
    }

    /// <summary>Source 0 has the fault. Behind a load balancer, every other response is from its second node.</summary>
    private void Poll(int source)
    {
        bool isSecondNode = source == 0 && _plan.IsLoadBalanced && _now % 4 == 0;
        bool isFaulty = IsFaulty && (_plan.Fault == SourceFault.LostL1 || (source == 0 && !isSecondNode));
        int seen = _now - (isSecondNode ? 10 : 0);
        int derived = isFaulty && _plan.Fault == SourceFault.LostL1 ? _faultAt
            : source == 1 && _plan.Fault == SourceFault.BatchBehind ? seen - _plan.BatchBlocks : seen;
        (int tip, int safe, int finalized) = (seen, SafeAt(derived), FinalizedAt(derived));
        Func<int, L2BlockRef> blockAt = n => _canonical[n];
        if (isFaulty && HasDeadBranch && safe >= _faultAt)
        {
            // It derives one block of its own, and extends it only once the sequencing window has expired.
            tip = safe = Math.Max(_faultAt, seen - WindowBlocks);
            finalized = Math.Min(finalized, safe - 1);
            blockAt = DeadAt;
        }
        else if (isFaulty && HasDeadBranch)
        {
            tip = _faultAt - 1;
        }
        else if (isFaulty && _plan.Fault == SourceFault.WrongChain)
        {
            blockAt = ForeignAt;
        }

        ulong? height = _reconciler.Heads.ForkChoice?.QueryHeight;
        L2BlockRef? at = _plan.HasOutputAtBlock && height <= (ulong)tip ? blockAt((int)height) : null;
        SourceHeads heads = new(blockAt(tip), blockAt(safe), blockAt(finalized), at, (ulong)(derived / 6));
        bool isMismatch = source == 0 && _plan is { Fault: SourceFault.MissedHardfork, HasRollupConfig: true }
            && _now < _repairAt;
        _isReported |= isMismatch;
        _reconciler.Sources.OnResponse(
            $"{source}",
            heads with { IsSupernode = true, TrustedBefore = isMismatch ? _chain.TimestampOf((ulong)_faultAt) : null },
            Clock);
    }

    private int SafeAt(int block) => Math.Max(1, (block - 6) / _plan.BatchBlocks * _plan.BatchBlocks);

    private int FinalizedAt(int block) => Math.Max(0, SafeAt((block - FinalityBlocks) / EpochBlocks * EpochBlocks) - 1);

    private L2BlockRef DeadAt(int number)
    {
        if (number < _faultAt) return _canonical[number];
        while (_dead.Count <= number - _faultAt)
        {
            _dead.Add(_tree.Extend(_dead is [.., var last] ? last.Id : _canonical[_faultAt - 1].Id));
            _depositOnly.Add(_dead[^1].Id.Hash);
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

    /// <summary>One client is upgraded and restarts now and then. The other executes whatever it is sent.</summary>
    private void ReportClients()
    {
        if (_reconciler.Heads.ContiguousHead is not { } head) return;
        if (_random.Next(200) == 0) (_clientRun, _clientAwayUntil) = (_clientRun + 1, _now + 5);
        bool rejects = _plan.ClientsRejectDeadBranch && _dead.Count > 0 && !IsCanonical(head);
        (BlockId? executed, BlockId? rejected) = _now < _clientAwayUntil ? ((BlockId?)null, (BlockId?)null)
            : rejects ? (_canonical[_faultAt - 1].Id, _dead[0].Id) : (head, (BlockId?)null);
        _reconciler.OnClientStatus(new ClientHeadStatus("new", "reth", "a", executed, rejected, $"{_clientRun}"), Clock);
        _reconciler.OnClientStatus(new ClientHeadStatus("old", "Geth", "b", head, null), Clock);
    }

    private void Check()
    {
        ChainHeads heads = _reconciler.Heads;
        Require(heads.Finalized is not { } final || IsCanonical(final.Id), "dead block finalized");

        // Only a signature, another node or the source's rollup config can show that its branch is dead.
        bool isDetectable = HasGossip || !HasNoHealthyNode || !HasDeadBranch;
        if (isDetectable || _plan is { Fault: SourceFault.MissedHardfork, HasRollupConfig: true })
        {
            bool isRepairing = !HasGossip && _now >= _repairAt && _now < _repairAt + SettleBlocks;
            Require(isRepairing || heads.Safe is not { } safe || IsCanonical(safe.Id), "dead block safe");
            Require(heads.Safe is not { } now || now.Id.Number >= _safeMax, "safe head decreased");
            _safeMax = Math.Max(_safeMax, heads.Safe?.Id.Number ?? 0);
        }

        bool isGossipResuming = _plan.Gossip == GossipPath.ThroughSource && _now >= _repairAt && _now < _repairAt + 5;
        bool hasTip = _plan.Gossip == GossipPath.Peers || !HasNoHealthyNode
            || _plan.Fault is SourceFault.None or SourceFault.LostL1 or SourceFault.BatchBehind;
        if (hasTip && heads.ContiguousHead is { } head) Require(IsCanonical(head), "dead block is the head");
        if (hasTip && _now > _startedAt + SettleBlocks)
            Require(heads.ContiguousHead?.Number + (HasGossip && !isGossipResuming ? 1UL : 16) >= (ulong)_now, "head is behind");
        if (_plan.Fault == SourceFault.None && _now == StartBlock + SettleBlocks)
            Require(heads.Finalized is not null, "no finalized head after the first start");
        _isReported |= LegacyHeadProjection.ToLegacyState(_reconciler).Dispute is not null;
        for (int source = 0; source < _plan.Sources; source++)
        {
            _isReported |= _reconciler.Sources.HealthOf($"{source}", Clock) is SourceHealth.Diverged or SourceHealth.WrongChain;
        }
    }

    private void CheckEnd()
    {
        ChainHeads heads = _reconciler.Heads;
        int derived = _endAt - SettleBlocks - (_plan.Fault == SourceFault.BatchBehind ? _plan.BatchBlocks : 0);
        Require(heads.ContiguousHead is { } head && IsCanonical(head) && head.Number + 16 >= (ulong)_endAt, "head not recovered");
        Require(heads.Safe is { } safe && IsCanonical(safe.Id) && safe.Id.Number >= (ulong)SafeAt(derived), "safe head stalled");
        Require(heads.Finalized?.Id.Number >= (ulong)FinalizedAt(derived), "finalized head stalled");
        if (_plan.Fault == SourceFault.WrongChain || (HasDeadBranch && _plan.Gossip == GossipPath.Peers))
            Require(_isReported, "faulty source not reported");
    }

    private void Require(bool condition, string fault)
    {
        if (condition || !_faults.Add(fault) || Environment.GetEnvironmentVariable("OPSYNC_TRACE") != "1") return;
        ChainHeads heads = _reconciler.Heads;
        _faults.Add($"{fault} at {_now} (fault {_faultAt}, repair {_repairAt}, start {_startedAt}): contiguous "
            + $"{heads.ContiguousHead}, obstacle {heads.Obstacle}, "
            + $"backfills {string.Join(' ', _reconciler.Record.Backfills.Values)}, "
            + $"runs {string.Join(' ', _rows.Islands(new BlockRange(1, ulong.MaxValue)).Select(static r => r.Range))}, "
            + $"{heads.ForkChoice}");
    }
}

internal enum GossipPath
{
    Peers,
    None,

    /// <summary>The only peer is the op-node of source 0, which stops relaying when it leaves the canonical chain.</summary>
    ThroughSource,
}

internal enum SourceFault
{
    None,
    MissedHardfork,

    /// <summary>The source's client rejects one transaction, so op-node builds that block with deposits only.</summary>
    RejectedTransaction,

    /// <summary>All sources lose L1 and keep receiving new blocks.</summary>
    LostL1,
    WrongChain,

    /// <summary>Source 1 is always one batch behind.</summary>
    BatchBehind,
}

/// <param name="IsLoadBalanced">True if source 0 has a second, healthy node that is 20 s late.</param>
internal sealed record BatchedChainPlan(
    int Seed, SourceFault Fault, GossipPath Gossip, int Sources = 1, bool IsLoadBalanced = false, int BatchBlocks = 120,
    bool HasOutputAtBlock = true, bool HasRollupConfig = true, bool ClientsRejectDeadBranch = false, ulong Depth = 0)
{
    public static BatchedChainPlan FromSeed(int seed)
    {
        Random random = new(seed);
        BatchedChainPlan plan = new(
            seed, (SourceFault)random.Next(6),
            random.Next(24) switch { 0 => GossipPath.ThroughSource, < 12 => GossipPath.None, _ => GossipPath.Peers },
            random.Next(4) switch { 0 => 2, 1 => 3, _ => 1 }, random.Next(3) == 0,
            random.Next(4) == 0 ? random.Next(30, 901) : random.Next(30, 151), random.Next(2) == 0, random.Next(2) == 0,
            random.Next(2) == 0, random.Next(2) == 0 ? 0UL : 200);

        // A lone node without gossip is the only input, unless its rollup config or a client contradicts it.
        bool isUndetectable = plan is { Gossip: not GossipPath.Peers, Sources: 1, IsLoadBalanced: false }
            && plan is not { Fault: SourceFault.MissedHardfork, HasRollupConfig: true };
        return isUndetectable ? plan with { ClientsRejectDeadBranch = true } : plan;
    }
}
