using OpSync.Codec.Primitives;
using OpSync.Sync.Asking;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.SimulationKit;

/// <summary>What a range writes down.</summary>
public sealed class RangeDocument
{
    public required RangePlan Plan { get; init; }

    public required RangeTarget Target { get; set; }

    /// <summary>The fork that its anchor is of.</summary>
    public ulong Fork { get; set; }

    public long Generation { get; set; }

    public bool IsPaused { get; set; }

    public RangeResult Result { get; set; }

    public TimeSpan? EndedAt { get; set; }
}

/// <summary>Stands for the grain of a range: carries out what the product's own runner orders, with calls that fail.</summary>
public sealed class RangeShell : IRangeWorld
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    private readonly World _world;
    private readonly RangeRunner _runner;
    private readonly HeaderTail _headers;
    private bool _isReading;
    private bool _isGone;

    public RangeShell(World world, RangeDocument document)
    {
        _world = world;
        Document = document;
        document.Generation++;
        Key = new RangeKey(document.Plan.Chain, document.Plan.Id, document.Generation);
        RangeTarget target = document.Target;
        List<Island> islands = world.Store.Islands(Key.ChainId, new BlockRange(target.Range.First, target.Anchor.Number));
        int seed = unchecked((world.Plan.Seed * 31) + (int)document.Generation);
        RangeSync core = new(target, world.Plan.RangeOptions, islands, seed);
        _runner = new RangeRunner(core, this);
        _headers = new HeaderTail(target.Anchor.Block, target.Range.First, islands);
        if (document.IsPaused) Step(new RangeEvent.Pause(true));
        Tick();
    }

    public RangeDocument Document { get; }

    public RangeKey Key { get; }

    public RangeStatus Status => _runner.Status;

    public RangeResult Result => _runner.Result;

    /// <summary>Its own priority or that of the most urgent range that waits for it.</summary>
    public int Priority { set => _runner.Priority = value; }

    TimeSpan IRangeWorld.Now => _world.Agenda.Now;

    /// <summary>The activation is lost: nothing reaches the core any more.</summary>
    public void Lose() => _isGone = true;

    /// <summary>Outcomes for this generation or an earlier one.</summary>
    public void Deliver(long generation, IReadOnlyList<FetchReply> replies)
    {
        if (!_isGone) _runner.OnReplies(replies, isCurrent: generation == Key.Generation);
    }

    public void OthersStored()
    {
        if (Status.Cursor is not { } cursor || _isGone) return;
        foreach (Island island in _world.Store.Islands(Key.ChainId, new BlockRange(Document.Target.Range.First, cursor)))
            Step(new RangeEvent.IslandStored(island));
    }

    public void Step(RangeEvent input)
    {
        if (!_isGone) _runner.Step(input);
    }

    void IRangeWorld.Reject(BlockId block) => _world.Call(() => _world.Quarantine.Reject(Key.ChainId, block), null);

    void IRangeWorld.Charge(Charge charge)
    {
        _world.Trace.Add(_world.Agenda.Now, "charge", charge.Peer.Value, charge.Sent.Number);
        _world.Call(() => _world.Peer(charge.Peer).Charge(Key.ChainId, charge, Document.Target.Anchor), null);
    }

    void IRangeWorld.Prove(PeerKey peer, int blocks) => _world.Call(() => _world.Peer(peer).Proven(blocks), null);

    void IRangeWorld.Cancel(PeerKey peer, ulong[]? requestIds) => _world.Call(
        () =>
        {
            if (requestIds is null) _world.Peer(peer).Link.Cancel(Key);
            else _world.Peer(peer).Link.Cancel(Key, requestIds);
        },
        null);

    void IRangeWorld.Ask(PeerKey peer, AskItem[] items, int priority)
    {
        bool answered = false;
        _world.Call(
            () =>
            {
                (int taken, TimeSpan retryAfter, RefusalReason? reason) =
                    _world.Peer(peer).Fetch(Key, [.. items.Select(i => i with { Priority = priority })]);
                _world.Answer(() => OnTaken(taken, retryAfter, reason ?? RefusalReason.RateLimited), GiveUp);
            },
            GiveUp);

        void GiveUp() => _world.Agenda.After(CallTimeout, () => OnTaken(0, CallTimeout, RefusalReason.Unreachable));

        void OnTaken(int taken, TimeSpan retryAfter, RefusalReason reason)
        {
            if (!answered && !_isGone) _runner.OnTaken(peer, items, taken, retryAfter, reason);
            answered = true;
        }
    }

    void IRangeWorld.Promote(BlockId[] blocks)
    {
        bool late = false;
        _world.Agenda.After(_world.CallTime(), () =>
        {
            PromoteReply[] replies = Array.ConvertAll(blocks, block =>
            {
                bool lost = _world.Roll(_world.Plan.Loss / 4);
                late |= lost;
                return new PromoteReply(
                    block, lost ? PromoteAnswer.Unknown : _world.Quarantine.Promote(Key, block, Document.Target.Anchor.Rank));
            });
            _world.Agenda.After(late ? CallTimeout : _world.CallTime(), () => Step(new RangeEvent.PromoteAnswered(replies)));
        });
    }

    WindowShare IRangeWorld.Claim(int priority, WindowShare wanted, long held) =>
        _world.Shares.Claimed(Key, priority, wanted, _world.Agenda.Now, held);

    void IRangeWorld.OnStepped(RangeCommands done)
    {
        _world.Checks.OnStep(this, done);
        if (!_world.Plan.HasHeaders || _isReading || _runner.Cursor is not { } cursor) return;
        if (_headers.Next(cursor) is not var (from, count)) return;

        // Whoever is asked gives a few of them, by and by.
        _isReading = true;
        SimChain chain = _world.Plan.Chain(Key.ChainId);
        IEnumerable<int> below = Enumerable.Range(0, Math.Min(count, 30) + 1);
        Hash32[] hashes = [.. below.Select(i => chain.Hash(from.Number - (ulong)i, Document.Fork))];
        _world.Agenda.After(100 * _world.CallTime(), () =>
        {
            _isReading = false;
            _headers.MoveTo(from.Number, hashes);
            Step(new RangeEvent.HashesKnown(from.Number, hashes));
        });
    }

    void IRangeWorld.Finish(RangeResult result)
    {
        _world.Shares.Leave(Key);
        Document.Result = result;
        Document.EndedAt = _world.Agenda.Now;
        _world.Trace.Add(_world.Agenda.Now, "range ends", Key.RangeId, 0, result);
        _world.Send(() => _world.Chain(Key.ChainId).RangeMoved(Key.RangeId));
    }

    private void Tick()
    {
        if (_isGone || Result != RangeResult.None) return;
        _runner.Tick();
        _world.Agenda.After(RangeRunner.TickPeriod, Tick);
    }
}
