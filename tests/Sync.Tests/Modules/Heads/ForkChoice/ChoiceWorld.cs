using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>
/// Simulates a sequencer, the nodes behind the trusted source, and one following service in 1-second steps. Events change the
/// simulation. The checks know the true chain; the service does not.
/// </summary>
internal sealed class ChoiceWorld
{
    private const int BlockSeconds = 2, SafeLag = 20, FinalLag = 60, PollPause = 4, GossipAgeMax = 60, FetchSeconds = 2;

    private static readonly DateTimeOffset Began = DateTimeOffset.FromUnixTimeSeconds(1_700_000_000);

    private readonly Dictionary<Hash32, int> _madeAt = [];
    private readonly HashSet<Hash32> _quick = [];          // derived blocks, which are safe immediately
    private readonly List<(int At, L2BlockRef Safe)> _reportedSafe = [];
    private readonly HashSet<BlockId> _finals = [];
    private readonly Follower _follower;
    private readonly ScriptedClients _clients;
    private readonly FollowOptions _following;
    private L2BlockRef? _source;        // the true head while it differs from the sequencer's tip
    private L2BlockRef? _ghost, _lostTip;
    private int _ghostUntil, _polls;
    private BlockId? _last;
    private ulong _finalMax;
    private int _servedAt;   // when the last reconcile pass completed
    private int _awayAt;     // the last second of a store outage

    public ChoiceWorld(bool hasSource = true, Fork fork = Fork.Lagoon)
    {
        HasSource = hasSource;
        Chain = new ChainSpec(
            1, new BlockId(0, new Hash32([.. Enumerable.Repeat((byte)1, 32)])), (ulong)Began.ToUnixTimeSeconds(), default,
            ForkSchedule.FromGenesis(fork), new BlockTime(0, BlockSeconds * 1_000));
        Tree = new BlockTree(Chain);
        _follower = new Follower(Tree, hash => Lost.Contains(hash) ? null : Tree.Find(hash));
        _clients = new ScriptedClients(_follower);
        _following = new FollowOptions { Depth = FollowOptions.All, Signer = new Address(new byte[20]) };
        Tip = new L2BlockRef(Chain.Genesis, default, Chain.GenesisTime, null, 0);
        Begin();
    }

    public bool HasSource { get; }

    public ChainSpec Chain { get; }

    public BlockTree Tree { get; }

    public StoredChain Rows => _follower.Rows;

    public SimHeadStore Store => _follower.Store;

    /// <summary>Number of blocks fetched by ranges.</summary>
    public long Fetched => _follower.Ranges.Fetched;

    public HeadReconciler Look => _follower.Reconciler;

    public int Now { get; private set; }

    public L2BlockRef Tip { get; private set; }

    public bool IsReplacing => _source is not null;

    public List<SourceNode> Sources { get; } = [new()];

    /// <summary>Blocks that no peer serves.</summary>
    public HashSet<Hash32> Lost { get; } = [];

    /// <summary>Actions scheduled for a later second.</summary>
    public List<(int At, Action Act)> Later { get; } = [];

    public bool IsGossiping { get; set; } = true;

    /// <summary>The second until which the service is down.</summary>
    public int DownUntil { get; set; }

    /// <summary>The second until which the store is unavailable.</summary>
    public int AwayUntil { get; set; }

    /// <summary>Overrides the delivery of the sequencer's blocks.</summary>
    public Action<L2BlockRef>? Gossip { get; set; }

    /// <summary>
    /// Seconds during which nodes were sent non-canonical blocks long after the source had reported the correct ones.
    /// </summary>
    public int Dead { get; set; }

    /// <summary>Number of reorgs seen by nodes.</summary>
    public int Swings { get; set; }

    /// <summary>True to trace every step.</summary>
    public bool IsTracing { get; init; } = Environment.GetEnvironmentVariable("OPSYNC_TRACE") == "1";

    /// <summary>Human-readable event trace.</summary>
    public List<string> Trace { get; } = [];

    /// <summary>Time that passed for the service while the chain was stalled.</summary>
    public TimeSpan Skipped { get; set; }

    private Instant Clock => (Instant)Began + Skipped + TimeSpan.FromSeconds(Now);

    private L2BlockRef Truth => _source ?? Tip;

    public void Run(int seconds)
    {
        for (int i = 0; i < seconds; i++) Step();
    }

    /// <summary>Starts a process from the persisted state.</summary>
    public void Begin() => _follower.Start(_following, Clock);

    public bool IsOn(BlockId low, L2BlockRef top) => Tree.Ancestor(top, low.Number).Id == low;

    public L2BlockRef SafeOf(L2BlockRef top, int lag = 0) => Settled(top, SafeLag + lag, _quick);

    public L2BlockRef FinalOf(L2BlockRef top, int lag = 0) => Settled(top, FinalLag + lag, []);

    public L2BlockRef Extend(BlockId parent)
    {
        L2BlockRef block = Tree.Extend(parent);
        _madeAt[block.Id.Hash] = Now;
        Store.ExecutingMessages.Add(block.Id.Hash);   // any block may be replaced later
        return block;
    }

    /// <summary>Fails over to a sequencer that is missing the latest blocks.</summary>
    public void FailOver(ulong blocks)
    {
        ulong most = Tip.Id.Number - Math.Min(Tip.Id.Number, SafeOf(Tip).Id.Number + 1);
        Tip = Tree.Ancestor(Tip, Tip.Id.Number - Math.Min(blocks, most));
    }

    /// <summary>Simulates an L1 reorg that removes safe blocks.</summary>
    public void LoseL1(ulong blocks)
    {
        ulong safe = SafeOf(Tip).Id.Number, lowest = Math.Max(FinalOf(Tip).Id.Number, _finalMax);
        Tip = Tree.Ancestor(Tip, Math.Max(lowest, safe - Math.Min(safe, blocks)));
    }

    /// <summary>
    /// Simulates an invalid interop dependency: the block above the safe head is replaced. The sequencer extends its old branch
    /// for a while and then switches.
    /// </summary>
    /// <param name="stand">Seconds for which the sequencer stalls before switching.</param>
    public void Replace(int ghostSeconds, int stand = 0)
    {
        L2BlockRef low = Tree.Ancestor(Tip, SafeOf(Tip).Id.Number + 1);
        L2BlockRef made = Extend(new BlockId(low.Id.Number - 1, low.ParentHash));
        _quick.Add(made.Id.Hash);
        _follower.DepositOnly.Add(made.Id.Hash);
        (_source, _ghost, _ghostUntil) = (made, Tip, Now + ghostSeconds);
        Later.Add((Now + ghostSeconds + stand, () => (Tip, _source) = (made, null)));
    }

    public void CallInvalid(BlockId block, string client, string machine)
    {
        BlockId parent = new(block.Number - 1, Tree.Find(block.Hash)!.Value.ParentHash);
        _clients.Report(new ClientHeadStatus(machine, client, machine, parent, block), Clock);
    }

    public void CallValid(BlockId? block, string client, string machine) =>
        _clients.Report(new ClientHeadStatus(machine, client, machine, block, null), Clock);

    /// <summary>Reports that a client runs a new version.</summary>
    public void Renew(string client, string machine) =>
        _clients.Report(new ClientHeadStatus(machine, client, machine, null, null, "new"), Clock);

    /// <summary>Delivers a signed block to the service: the silo stores it and queues a notification.</summary>
    public void ReceiveGossip(L2BlockRef block)
    {
        if (!IsGossiping || Now < DownUntil) return;
        if (Now >= AwayUntil) _follower.StoreGossip(block);
        _received.Enqueue(block);
    }

    private readonly Queue<L2BlockRef> _received = [];

    /// <summary>Returns the invariant violations that remain after a long quiet period.</summary>
    public string Faults()
    {
        List<string> faults = [];
        ChainHeads heads = Look.Heads;
        if (_finals.Any(f => !IsOn(f, Tip))) faults.Add("a dead block is final");
        bool isNew = heads.ContiguousHead is { } whole && IsOn(whole, Tip) && whole.Number + 4 >= Tip.Id.Number;
        if (!isNew) faults.Add("the head is stalled");
        if (HasSource && Lags(heads.Finalized, FinalOf(Tip))) faults.Add("finalized is stalled");
        if (HasSource && Lags(heads.Safe, SafeOf(Tip))) faults.Add("safe is stalled");
        if (heads.ContiguousHead is { } top && Rows.FindBreak(1, top) is { } gap) faults.Add(gap);
        return string.Join(", ", faults);

        static bool Lags(Head? head, L2BlockRef truth) =>
            head is not { } known || known.Id.Number + (16 / BlockSeconds) < truth.Id.Number;
    }

    private void Step()
    {
        Now++;
        foreach ((int, Action Act) due in Later.Where(l => l.At <= Now).ToArray())
        {
            Later.Remove(due);
            due.Act();
        }

        Produce();
        if (Now >= DownUntil)
        {
            if (HasSource && Now % PollPause == 0) Poll(Sources[++_polls % Sources.Count]);
            Store.IsAway = Now < AwayUntil;
            if (Store.IsAway) _awayAt = Now;
            Serve();
            _follower.Backfill();
        }

        Check();
    }

    private void Serve()
    {
        while (_received.TryDequeue(out L2BlockRef block)) Try(() => _follower.ReportSigned(block, Clock));
        _clients.Repeat(Clock);
        Try(() =>
        {
            _follower.Reconcile(Clock);
            _servedAt = Now;
        });
    }

    /// <summary>Tolerates a store outage, and restarts the process if it dies during the call.</summary>
    private void Try(Action act)
    {
        try
        {
            act();
        }
        catch (IOException)
        {
            _awayAt = Now;
            if (Store.CallsLeft == 0) Begin();
        }
    }

    private void Produce()
    {
        ulong due = (ulong)(Now / BlockSeconds);
        for (int i = 0; i < 4 && _source is null && Tip.Id.Number < due; i++)
        {
            Tip = Extend(Tip.Id);
            if ((int)Tip.Id.Number * BlockSeconds > Now - GossipAgeMax) Publish(Tip);
        }

        if (_ghost is not { } ghost || Now >= _ghostUntil || ghost.Id.Number >= due) return;
        _ghost = Extend(ghost.Id);
        Publish(_ghost.Value);
    }

    private void Publish(L2BlockRef block) => (Gossip ?? ReceiveGossip)(block);

    /// <summary>Polls the source and, like the silo, drops implausible finalized heads before fork choice sees them.</summary>
    private void Poll(SourceNode node)
    {
        if (node.Mode == SourceMode.Silent) return;
        L2BlockRef top = Truth;
        switch (node.Mode)
        {
            case SourceMode.Lost or SourceMode.Empty:
                top = ExtendLost(isEmpty: node.Mode == SourceMode.Empty);
                break;
            case SourceMode.Plain:
                top = _ghost ?? top;
                break;
            case SourceMode.Old:
                top = node.Old.Top;
                break;
            default:
                break;
        }

        L2BlockRef safe = SafeOf(top, node.Lag), final = FinalOf(top, node.Lag);
        if (node.Mode == SourceMode.Old) safe = node.Old.Safe;
        if (node.Mode == SourceMode.Jumps && !_quick.Contains(safe.Id.Hash))
            top = safe = Tree.Ancestor(safe, Math.Max(safe.Id.Number / 10 * 10, final.Id.Number));
        if (node.Mode == SourceMode.Reset) safe = final;
        if (node.Mode == SourceMode.Shared) final = FinalOf(ExtendLost(isEmpty: false));
        if (node.Mode == SourceMode.Anchor) safe = final = Tree.Ancestor(top, 1);
        if (node.Mode == SourceMode.JustSynced) safe = final = top;
        else if (node.Mode is not (SourceMode.Lost or SourceMode.Empty or SourceMode.Shared))
            _finalMax = Math.Max(_finalMax, final.Id.Number);
        if (node.Mode is SourceMode.Well or SourceMode.Reset && safe.Id.Number > 0) _reportedSafe.Add((Now, safe));

        bool isFinal = _madeAt.GetValueOrDefault(final.Id.Hash) <= Now - FinalLag;
        SourceHeads heads = new(top, safe.Id.Number == 0 ? null : safe, !isFinal || final.Id.Number == 0 ? null : final);
        if (IsTracing) Note($"poll {Name(top.Id)} {Name(heads.Safe?.Id)} {Name(heads.Finalized?.Id)}");
        Look.Report(
            heads with { IsSupernode = true, SkipsParentCheck = node.Mode is SourceMode.Lost or SourceMode.Empty }, Clock);
    }

    /// <summary>Extends the branch of the nodes that missed a hardfork.</summary>
    private L2BlockRef ExtendLost(bool isEmpty)
    {
        _lostTip ??= Tree.Ancestor(Tip, SafeOf(Tip).Id.Number);
        while (_lostTip.Value.Id.Number < Tip.Id.Number)
        {
            _lostTip = Extend(_lostTip.Value.Id);
            _madeAt[_lostTip.Value.Id.Hash] = Now - SafeLag;
            _quick.Add(_lostTip.Value.Id.Hash);
            if (isEmpty) _follower.DepositOnly.Add(_lostTip.Value.Id.Hash);
        }

        return _lostTip.Value;
    }

    private void Check()
    {
        if (Look.Heads.Finalized is { } final) _finals.Add(final.Id);
        if (Look.Heads.ContiguousHead is not { } whole) return;
        L2BlockRef contiguous = Tree.Find(whole.Hash)!.Value, top = Truth;
        if (_last is { } last && !IsOn(last, contiguous))
        {
            Swings++;
            Note("nodes lose blocks");
        }

        if (_last != whole && IsTracing) Note("");
        _last = whole;
        if (IsOn(whole, top) || IsOn(top.Id, contiguous)) return;
        if (_servedAt < Now) return;   // the store failed, so the service could not read the blocks to send

        // A report alone moves nothing, and the blocks that support it cannot be fetched during an outage.
        if (Now <= Math.Max(_awayAt, DownUntil) + FetchSeconds) return;
        bool isCorrected = _reportedSafe.Any(t => Now - t.At > 12 && t.Safe.Id.Number <= whole.Number
            && IsOn(t.Safe.Id, top) && !IsOn(t.Safe.Id, contiguous));
        if (!isCorrected) return;

        // A documented limit: a replacement right after an L1 reorg falls back to the old branch until its reports expire.
        bool isOldBranchReported = _reportedSafe.Any(
            t => Now - t.At <= 30 && !IsOn(t.Safe.Id, top) && IsOn(t.Safe.Id, contiguous));
        if (IsReplacing && isOldBranchReported) return;
        Dead++;
        Note("dead blocks");
    }

    public void Note(string what)
    {
        ForkChoiceResult? c = Look.Heads.ForkChoice;
        Trace.Add($"{Now,4} {what,-20} tip {Name(Truth.Id)}, whole {Name(Look.Heads.ContiguousHead)}, head {Name(c?.Head)}, "
            + $"safe {Name(c?.Safe)}, final {Name(c?.Finalized)}, signed {Name(c?.Signed)}"
            + $", {c?.FinalityWait}{(c?.RequiresAncestryCheck == true ? ", careful" : "")}"
            + $", wrong {string.Join(' ', c?.Rejected.Select(w => Name(w)) ?? [])}");
    }

    private string Name(BlockId? block) => block is not { } b || Tree.Find(b.Hash) is not { } known ? "-"
        : IsOn(b, Truth) || IsOn(Truth.Id, known) ? $"{b.Number}" : $"{b.Number}'";

    private L2BlockRef Settled(L2BlockRef top, int lag, HashSet<Hash32> quick)
    {
        L2BlockRef block = top;
        while (block.Id.Number > 0 && !quick.Contains(block.Id.Hash) && _madeAt[block.Id.Hash] + lag > Now)
            block = Tree.Find(block.ParentHash) ?? new L2BlockRef(Chain.Genesis, default, 0, null, 0);
        return block;
    }
}
