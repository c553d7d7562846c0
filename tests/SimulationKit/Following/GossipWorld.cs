using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;

namespace OpSync.SimulationKit.Following;

/// <summary>A gossiped block and its signer.</summary>
internal sealed record SignedBlock(L2BlockRef Block, Address Signer);

/// <summary>
/// Simulates a sequencer, an optional successor, malicious peers, and services that follow the chain over an unreliable network.
/// The seed determines the whole run.
/// </summary>
internal sealed class GossipWorld
{
    /// <summary>
    /// Number of blocks produced after faults stop. A service needs at least one of them to detect what it is missing.
    /// </summary>
    private const int LastBlocks = 3;

    /// <summary>Number of messages kept for malicious peers to replay.</summary>
    private const int ReplayBufferMax = 64;

    /// <summary>Time within which every service must be fully synced after the sequencer stops.</summary>
    private static readonly TimeSpan SettleMax = TimeSpan.FromMinutes(20);

    /// <summary>Delay before a new sequencer key is used, so that every service can read it from L1 first.</summary>
    public static readonly TimeSpan SignerDelay = TimeSpan.FromSeconds(90);

    private static readonly Address Stranger = Named(0xee);

    private readonly List<L2BlockRef> _tips = [];   // the sequencer's head after each step
    private readonly List<SignedBlock> _received = [];
    private L2BlockRef _tip;
    private L2BlockRef? _ghost;   // head of a replaced branch that the sequencer still extends
    private int _ghostBlocks;
    private L2BlockRef? _lost;   // head of the nodes that missed a hardfork
    private ulong _lostFrom;   // their common ancestor with the sequencer
    private ulong _final;   // the highest finalized block reported by a source
    private DateTimeOffset _rotatedAt = DateTimeOffset.MaxValue;
    private ulong _lastAt = ulong.MaxValue;

    public GossipWorld(FollowPlan plan, int eventsKept = Trace.Usual)
    {
        Plan = plan;
        Trace = new Trace(eventsKept);
        Random = new Random(plan.Seed);
        BlockId genesis = new(0, new SimChain(1, static _ => 0).Hash(0));
        ulong before = (ulong)(plan.BlocksBefore * plan.BlockTime.TotalSeconds);
        Chain = new ChainSpec(
            1, genesis, (ulong)Scheduler.Wall.ToUnixTimeSeconds() - before, default, ForkSchedule.FromGenesis(Fork.Lagoon),
            new BlockTime(0, (ulong)plan.BlockTime.TotalMilliseconds));
        Tree = new BlockTree(Chain);
        _tip = Tree.Extend(genesis);
        while (_tip.Id.Number < (ulong)plan.BlocksBefore) _tip = Tree.Extend(_tip.Id);
        Others = new OtherWriters(this);
        Nodes = [.. plan.Followers.Select((f, i) => new FollowNode(this, f, $"node {i}"))];
        foreach (FollowNode node in plan.HasOthers ? Nodes : []) Others.Leave(node, isOld: Random.Next(2) == 0);
        Scheduler.AfterAnyway(plan.BlockTime, Produce);
        if (plan.HasLiars) Scheduler.AfterAnyway(plan.BlockTime * 3, Lie);
    }

    public FollowPlan Plan { get; }

    public EventScheduler Scheduler { get; } = new();

    public Trace Trace { get; }

    public Random Random { get; }

    public ChainSpec Chain { get; }

    public BlockTree Tree { get; }

    public IReadOnlyList<FollowNode> Nodes { get; }

    /// <summary>Deposit-only replacement blocks.</summary>
    public HashSet<Hash32> Replacements { get; } = [];

    public OtherWriters Others { get; }

    /// <summary>The sequencer's latest block.</summary>
    public L2BlockRef Tip => _tip;

    /// <summary>The current signer according to L1.</summary>
    public Address Signer { get; private set; } = Named(1);

    /// <summary>True once message loss and partitions have ended.</summary>
    public bool IsFaultFree { get; private set; }

    /// <summary>Runs to completion.</summary>
    /// <exception cref="SimulationException">An invariant was violated, or a service is not fully synced at the end.</exception>
    public void Run()
    {
        while (_tip.Id.Number < _lastAt) Scheduler.TryStep(TimeSpan.MaxValue);
        TimeSpan limit = Scheduler.Now + SettleMax + (10 * Plan.BlockTime);
        while (Nodes.Any(n => FindLack(n) is not null))
        {
            TimeSpan next = Scheduler.Now + TimeSpan.FromSeconds(1);   // checking costs more than a step
            while (Scheduler.Now < next && Scheduler.TryStep(limit)) { }
            if (Scheduler.Now >= next) continue;
            IEnumerable<string> lacks = Nodes.Where(n => FindLack(n) is not null).Select(n => $"{n.Name} {FindLack(n)}");
            throw new SimulationException(string.Join("; ", lacks));
        }

        foreach (FollowNode node in Nodes) node.Checks.OnEnd(_tip);
    }

    public bool Roll(double share) => !IsFaultFree && share > 0 && Random.NextDouble() < share;

    /// <summary>Returns a random duration for a call or a commit.</summary>
    public TimeSpan Short() => TimeSpan.FromMilliseconds(Random.Next(1, 60));

    /// <summary>Relays a message to all other nodes in the sender's partition.</summary>
    /// <param name="message">The message.</param>
    /// <param name="from">The sender, or null for the sequencer, which is always in partition 0.</param>
    public void Gossip(SignedBlock message, FollowNode? from)
    {
        foreach (FollowNode node in Nodes)
        {
            if (node == from || node.Side != (from?.Side ?? 0)) continue;
            for (int copies = Roll(Plan.Doubled) ? 2 : 1; copies > 0; copies--)
            {
                if (Roll(Plan.Loss)) continue;
                TimeSpan delay = Roll(Plan.Late) ? TimeSpan.FromSeconds(30 * Random.NextDouble()) : Short();
                Scheduler.AfterAnyway(delay, () => node.ReceiveGossip(message));
            }
        }
    }

    /// <summary>Returns a block if a reachable node has it. The sequencer has all of its own blocks.</summary>
    public L2BlockRef? Fetch(FollowNode node, Hash32 hash)
    {
        bool isHad = node.Side == 0 || Nodes.Any(n => n != node && n.IsUp && n.Side == node.Side && n.Store.Has(hash));
        return isHad ? Tree.Find(hash) : null;
    }

    /// <summary>Returns a trusted source's latest block and current report, or null if there is none.</summary>
    /// <param name="isElsewhere">True for a source that missed a hardfork.</param>
    public (L2BlockRef Head, SourceHeads Told)? SeenBySource(FollowerPlan plan, bool isElsewhere)
    {
        if (plan.SourceLag is not { } lag || _tips.Count == 0) return null;
        int behind = IsFaultFree ? 0 : Roll(0.05) ? lag * 5 : lag;   // sometimes a different, freshly started node responds
        L2BlockRef head = _tips[Math.Max(0, _tips.Count - 1 - behind)];
        if (isElsewhere) head = Tree.Ancestor(ExtendLost(), head.Id.Number);
        L2BlockRef At(int below) => Tree.Ancestor(head, head.Id.Number - Math.Min(head.Id.Number - 1, (ulong)below));

        // The sequencer never reorgs finalized blocks. Once it stops, all of its blocks soon reach L1.
        bool isSilent = _tip.Id.Number == _lastAt;
        L2BlockRef safe = At(isSilent ? 0 : plan.SafeLag), finalized = At(Math.Max(plan.SafeLag, Plan.ReorganisedMax + 1));
        if (!isElsewhere) _final = Math.Max(_final, finalized.Id.Number);

        // Below the hardfork, all nodes derive the same blocks from L1, so a block there that the sequencer reorged out cannot be
        // finalized.
        ulong shared = Math.Min(finalized.Id.Number, _lostFrom);
        bool isFinal = !isElsewhere || (shared <= _tip.Id.Number && Tree.Ancestor(_tip, shared) == Tree.Ancestor(head, shared));
        return (head, new SourceHeads(
            Roll(0.1) ? null : head, Roll(0.1) ? null : safe, Roll(0.1) || !isFinal ? null : finalized));
    }

    /// <summary>
    /// Extends the branch of the nodes that missed a hardfork to the sequencer's height. The sequencer never signs it.
    /// </summary>
    private L2BlockRef ExtendLost()
    {
        if (_lost is null) _lostFrom = Math.Max(_final, _tip.Id.Number - Math.Min(_tip.Id.Number, (ulong)Random.Next(60)));
        _lost ??= Tree.Ancestor(_tip, _lostFrom);
        while (_lost.Value.Id.Number < _tip.Id.Number) _lost = Tree.Extend(_lost.Value.Id);
        return _lost.Value;
    }

    private string? FindLack(FollowNode node)
    {
        if (node.Heads.Unsafe?.Id != _tip.Id) return $"has the head {node.Heads.Unsafe?.Id}, not {_tip.Id}";
        if (node.Heads.ContiguousHead != _tip.Id) return $"is whole up to {node.Heads.ContiguousHead} only, not {_tip.Id}";
        if (node.Heads.DisputedFrom is { } height) return $"is in a conflict from {height}";
        if (node.Clients.FirstOrDefault(c => c.Model.OutdatedFrom is null && c.Model.Head != _tip.Id) is { } client)
            return $"leaves {client} at {client.Model.Head}: {client.Feed.Driver.Status}";
        return node.State == FollowState.Behind
            ? "says that it is behind"
            : node.Store.FindBreak(node.Record.From!.Value, _tip.Id);
    }

    private void Produce()
    {
        int made = (int)_tip.Id.Number - Plan.BlocksBefore;
        if (made >= Plan.RotatedAfter && _rotatedAt == DateTimeOffset.MaxValue) (Signer, _rotatedAt) = (Named(2), Scheduler.Wall);
        ulong leftMax = Math.Min((ulong)Plan.ReorganisedMax, _tip.Id.Number - Math.Max(1, _final));
        if (leftMax > 0 && Roll(Plan.Reorganised))
        {
            ulong left = (ulong)Random.Next(1, (int)leftMax + 1);
            Trace.Add(Scheduler.Now, $"the sequencer leaves {left} blocks", "", _tip.Id.Number);
            if (Plan.HasGhosts && Random.Next(2) == 0) (_ghost, _ghostBlocks) = (_tip, Random.Next(1, 100));
            if (Plan.HasInvalid) CallInvalid(Tree.Ancestor(_tip, _tip.Id.Number - left + 1).Id, "reth", "Geth");
            _tip = Tree.Ancestor(_tip, _tip.Id.Number - left);
        }

        // The sequencer catches up after reorgs and stalls.
        ulong due = Chain.ExpectedNumberAt((ulong)Scheduler.Wall.ToUnixTimeSeconds()) ?? 0;
        Address signer = Scheduler.Wall - _rotatedAt > SignerDelay ? Signer : Named(1);
        while (_tip.Id.Number < Math.Min(due, _lastAt))
        {
            _tip = Tree.Extend(_tip.Id);
            SignedBlock message = new(_tip, signer);
            _received.Add(message);
            if (_received.Count > ReplayBufferMax) _received.RemoveAt(0);
            Gossip(message, from: null);
        }

        if (_ghost is { } ghost && _ghostBlocks-- > 0 && !IsFaultFree)
        {
            _ghost = Tree.Extend(ghost.Id);
            Gossip(new SignedBlock(_ghost.Value, signer), from: null);
        }

        if (Plan.HasInvalid && Roll(0.01))
            CallInvalid(Tree.Ancestor(_tip, _tip.Id.Number - 3).Id, "reth", "reth");   // clients with the same bug
        _tips.Add(_tip);
        if (made >= Plan.Blocks && !IsFaultFree) Calm();
        if (!IsFaultFree && Random.Next(Plan.DisturbedEvery) == 0) Disturb();
        int pause = Roll(0.01) ? Random.Next(1, 50) : 1;
        if (_tip.Id.Number < _lastAt) Scheduler.AfterAnyway(Plan.BlockTime * pause, Produce);
    }

    /// <summary>Reports that clients have executed the parent of a block, and reject the block.</summary>
    private void CallInvalid(BlockId block, params string[] clients)
    {
        BlockId parent = new(block.Number - 1, Tree.Find(block.Hash)!.Value.ParentHash);
        foreach (FollowNode node in Nodes)
        {
            foreach (string client in clients)
            {
                TimeSpan delay = TimeSpan.FromSeconds(20 * Random.NextDouble());
                Scheduler.AfterAnyway(delay, () => node.TakeScripted(new ClientHeadStatus(client, client, "", parent, block)));
            }
        }
    }

    private void Calm()
    {
        IsFaultFree = true;
        _lastAt = _tip.Id.Number + LastBlocks;
        Trace.Add(Scheduler.Now, "the network is whole");
        foreach (FollowNode node in Nodes)
        {
            (node.Side, node.Skew) = (0, TimeSpan.Zero);
            node.Start();

            // If no client supports the hardfork, upgrade one. The others stay outdated and must not block progress.
            if (node.Clients is [var first, ..] && node.Clients.All(static c => c.Model.OutdatedFrom is not null))
                first.Upgrade();
        }
    }

    private void Disturb()
    {
        FollowNode node = Nodes[Random.Next(Nodes.Count)];
        TimeSpan time = Plan.BlockTime * Random.Next(1, 60);
        switch (Random.Next(node.Clients.Count > 0 ? 6 : 4))
        {
            case 0:
                Trace.Add(Scheduler.Now, "restarted", node.Name);
                node.Kill();
                node.Start();
                break;
            case 1:
                Trace.Add(Scheduler.Now, "down", node.Name, 0, time);
                node.Kill();
                Scheduler.AfterAnyway(time, node.Start);
                break;
            case 2:
                foreach (FollowNode other in Nodes) other.Side = Random.Next(2);
                Trace.Add(Scheduler.Now, "parted", string.Concat(Nodes.Select(static n => n.Side)), 0, time);
                Scheduler.AfterAnyway(time, () =>
                {
                    foreach (FollowNode other in Nodes) other.Side = 0;
                });
                break;
            case > 3:
                node.Clients[Random.Next(node.Clients.Count)].Kill(time);
                break;
            default:
                node.Skew = TimeSpan.FromSeconds(Random.Next(-70, 70));
                Trace.Add(Scheduler.Now, "has a wrong clock", node.Name, 0, node.Skew);
                Scheduler.AfterAnyway(time, () => node.Skew = TimeSpan.Zero);
                break;
        }
    }

    /// <summary>Sends a forged block at any height, or replays an earlier message.</summary>
    private void Lie()
    {
        // The replaced signer's key is stolen, and anything it signs is accepted during the grace period. By the end it must be
        // rejected, allowing for a service that was down during the change and learns of it up to an hour later.
        bool isStolen = Signer != Named(1)
            && (!IsFaultFree || Scheduler.Wall - _rotatedAt > SignerRotation.Grace + TimeSpan.FromMinutes(75));
        L2BlockRef parent = Tree.Ancestor(_tip, _tip.Id.Number - (ulong)Random.Next((int)Math.Min(5, _tip.Id.Number)));
        BlockId below = Random.Next(3) == 0 ? new BlockId((ulong)Random.NextInt64(), parent.Id.Hash) : parent.Id;
        L2BlockRef forged = Tree.Extend(below) with { Timestamp = (ulong)Scheduler.Wall.ToUnixTimeSeconds() };
        SignedBlock message = Random.Next(3) == 0 && _received.Count > 0
            ? _received[Random.Next(_received.Count)] : new SignedBlock(forged, isStolen ? Named(1) : Stranger);
        foreach (FollowNode node in Nodes) Scheduler.AfterAnyway(Short(), () => node.ReceiveGossip(message));
        Scheduler.AfterAnyway(Plan.BlockTime * Random.Next(1, 6), Lie);
    }

    private static Address Named(byte name)
    {
        Span<byte> bytes = stackalloc byte[Address.Size];
        bytes.Fill(name);
        return new Address(bytes);
    }
}
