using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.GossipRules;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;

namespace OpSync.SimulationKit.Following;

/// <summary>
/// One service that follows the chain: a <see cref="HeadReconciler"/> with small fakes for gossip, the store and ranges. Store
/// outages, crashes and concurrent writes can occur before any call in a reconcile pass.
/// </summary>
internal sealed class FollowNode
{
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(30);

    private readonly GossipWorld _world;
    private readonly FollowerPlan _plan;
    private readonly FollowReader _reader = new();
    private readonly Follower _follower;
    private readonly ScriptedClients _scriptedClients;
    private readonly Dictionary<ulong, TimeSpan> _safeHeights = [];   // when each was last published
    private SignerRotation _signers = new(null, null, default);
    private SeenBlocks _seen = new();
    private CatchUpDetector _tracker = new(SilenceMin);
    private (BlockSigners Signers, DateTimeOffset ChangedAt) _writtenSigners;
    private (DateTimeOffset Wall, TimeSpan At) _begun;
    private TimeSpan _awayUntil, _failedAt = TimeSpan.MinValue / 2;
    private bool _isViewCurrent;   // false if the last pass failed or raced with another writer, so its view is stale
    private BlockId? _solid;
    private int _life;

    public FollowNode(GossipWorld world, FollowerPlan plan, string name)
    {
        (_world, _plan, Name) = (world, plan, name);
        Checks = new FollowChecks(world, this);
        Store = new StoredChain(Checks.OnPointed);
        Sources = [.. Enumerable.Range(0, plan.SourceLag is null ? 0 : plan.Sources).Select(
            i => new SimSource(world, plan, $"{i}"))];
        _follower = new Follower(world.Tree, hash => world.Fetch(this, hash), Store, world.Replacements)
        {
            OnPersisted = () => _writtenSigners = (_signers.At(Now), _signers.ChangedAt),
        };
        _follower.Store.Meddle = Disturb;
        _scriptedClients = new ScriptedClients(_follower);
        Clients = [.. Enumerable.Range(0, plan.Clients).Select(i => new FollowClient(world, this, $"client {i} of {name}"))];
        Start();
    }

    public string Name { get; }

    public IReadOnlyList<SimSource> Sources { get; }

    public IReadOnlyList<FollowClient> Clients { get; }

    public FollowChecks Checks { get; }

    public StoredChain Store { get; }

    /// <summary>The heads that the service published after its last successful operation.</summary>
    public ChainHeads Heads { get; private set; } = new();

    /// <summary>Its state at that time.</summary>
    public PersistedHeadState Record { get; private set; } = new();

    /// <summary>True if none of its blocks is known to be right.</summary>
    public bool IsUnsure => _follower.Heads.IsUnconfirmed;

    /// <summary>The lowest safe height that it has published in the last minute; 0 if it had none.</summary>
    public ulong LowestRecentSafe => _safeHeights.Where(s => _world.Scheduler.Now - s.Value < TimeSpan.FromMinutes(1))
        .Select(static s => s.Key).Append(Heads.Safe?.Id.Number ?? 0).Min();

    public bool IsUp { get; private set; }

    /// <summary>The node's network partition. Only nodes in the same partition can communicate.</summary>
    public int Side { get; set; }

    /// <summary>Clock skew.</summary>
    public TimeSpan Skew { get; set; }

    public DateTimeOffset Now => _world.Scheduler.Wall + Skew;

    /// <summary>The sync state that the service reports.</summary>
    public FollowState State => FollowStatus.Evaluate(
        _world.Chain, Heads, _tracker,
        isGossiping: true, isSourceResponding: _plan.SourceLag is not null,
        Now).State;

    /// <summary>A monotonic clock, as in the head grain.</summary>
    private Instant Steady => (Instant)_begun.Wall + (_world.Scheduler.Now - _begun.At);

    /// <summary>Starts the process from its persisted state.</summary>
    public void Start()
    {
        if (IsUp) return;
        IsUp = true;
        _signers = new SignerRotation(
            _writtenSigners.Signers.Current, _writtenSigners.Signers.Previous, _writtenSigners.ChangedAt);
        _seen = new SeenBlocks();
        _tracker = new CatchUpDetector(SilenceMin);
        _begun = (Now, _world.Scheduler.Now);
        FollowOptions following = new() { Depth = _plan.Depth, Signer = _world.Signer };
        _follower.Start(following, Steady, [.. Sources.Select(static s => s.Name)]);
        (Heads, Record) = (_follower.Heads, _follower.Reconciler.Record);
        _solid = null;
        After(_world.Short(), ReadSigner);
        After(_world.Short(), Tick);
        if (_plan.SourceLag is not null) After(_world.Short(), AskSources);
        if (_world.Plan.HasOthers) After(_world.Others.Pause(), Meddle);
        foreach (FollowClient client in Clients) client.Feed.Start();
    }

    /// <summary>Kills the process. Stored blocks and persisted state remain.</summary>
    public void Kill()
    {
        IsUp = false;
        _life++;
        foreach (FollowClient client in Clients) client.Feed.Stop();
    }

    /// <summary>Receives a gossiped block.</summary>
    public void ReceiveGossip(SignedBlock message)
    {
        if (!IsUp || Validate(message) != GossipRule.None) return;
        Checks.OnAccepted(message);
        _world.Gossip(message, this);
        L2BlockRef block = message.Block;
        if (_world.Roll(_world.Plan.Outages))
        {
            After(_world.Short(), () => Take(block));   // store outage: the block is not stored
            return;
        }

        After(_world.Short(), () =>
        {
            _follower.StoreGossip(block);
            After(_world.Short(), () => Take(block));
        });
    }

    /// <summary>Receives an execution client's status report.</summary>
    public void Take(ClientHeadStatus word) => _follower.Reconciler.OnClientStatus(word, Steady);

    /// <summary>Receives the status of a client that has no model, and repeats it from now on.</summary>
    public void TakeScripted(ClientHeadStatus status) => _scriptedClients.Report(status, Steady);

    /// <summary>Schedules an action that is dropped if the process is killed first.</summary>
    public void After(TimeSpan delay, Action act)
    {
        int life = _life;
        _world.Scheduler.AfterAnyway(delay, () =>
        {
            if (life == _life) act();
        });
    }

    private void Take(L2BlockRef block)
    {
        _world.Trace.Add(_world.Scheduler.Now, $"{Name} signed {EventText.Of(block.Id)} on {EventText.Of(block.ParentHash)}");
        Do(() => _follower.ReportSigned(block, Steady));
    }

    private void Tick()
    {
        _follower.Store.IsAway = _world.Scheduler.Now < _awayUntil;
        if (!_follower.Store.IsAway && _world.Roll(_world.Plan.Outages / 4))
            _awayUntil = _world.Scheduler.Now + TimeSpan.FromSeconds(_world.Random.Next(1, 30));
        After(TimeSpan.FromSeconds(1), Tick);
        _scriptedClients.Repeat(Steady);
        Do(() =>
        {
            _isViewCurrent = true;
            _follower.Reconcile(Steady);
        });
        _follower.Backfill();
    }

    /// <summary>Injects faults before each store call.</summary>
    private void Disturb()
    {
        if (_world.Roll(_world.Plan.Outages / 20)) throw new IOException("transient store outage");
        if (_world.Roll(_world.Plan.Outages / 200)) _follower.Store.CallsLeft = 0;
        if (!_world.Plan.HasOthers || !_world.Roll(0.002)) return;
        _isViewCurrent = false;
        _world.Others.Act(this);
    }

    private void Do(Action act)
    {
        try
        {
            act();
        }
        catch (IOException)
        {
            (_failedAt, _isViewCurrent) = (_world.Scheduler.Now, false);
            if (_follower.Store.CallsLeft != 0) return;
            _world.Trace.Add(_world.Scheduler.Now, "dies during a reconcile pass", Name);
            Kill();
            Start();
            return;
        }

        ChainHeads before = Heads;
        _safeHeights[before.Safe?.Id.Number ?? 0] = _world.Scheduler.Now;
        (Heads, Record) = (_follower.Heads, _follower.Reconciler.Record);
        if ((before.ContiguousHead, before.Unsafe?.Id, before.Safe?.Id)
            != (Heads.ContiguousHead, Heads.Unsafe?.Id, Heads.Safe?.Id))
        {
            _world.Trace.Add(
                _world.Scheduler.Now, $"{Name} is whole up to {EventText.Of(Heads.ContiguousHead)} below "
                    + $"{EventText.Of(Heads.Unsafe?.Id)}, safe {EventText.Of(Heads.Safe?.Id)}");
            foreach (FollowClient client in Clients) client.Feed.Notify();
        }

        if (before.Finalized?.Id != Heads.Finalized?.Id)
            _world.Trace.Add(_world.Scheduler.Now, $"{Name} calls {Heads.Finalized?.Id} final");
        if (_isViewCurrent && !Store.HasChangedSince(Record.ChangesSeen)) Check();
    }

    /// <summary>Checks the invariants after an event.</summary>
    private void Check()
    {
        _reader.OnUpdate(Heads, Record, Store);
        Checks.OnStepped(isDone: _world.Scheduler.Now - _failedAt > TimeSpan.FromSeconds(12));
        if (Heads.ContiguousHead is not { } whole || whole == _solid) return;
        Came(whole, whole.Number - Math.Min(whole.Number, _solid?.Number ?? whole.Number));
        _solid = whole;
    }

    private GossipRule Validate(SignedBlock message)
    {
        BlockSigners signers = _signers.At(Now);
        if (signers.Current is null) return GossipRule.NoSigner;
        if (!signers.Contains(message.Signer)) return GossipRule.WrongSigner;
        long now = Now.ToUnixTimeSeconds(), time = (long)message.Block.Timestamp;
        if (time < now - GossipTimes.PastMaxSeconds) return GossipRule.TooOld;
        if (time > now + GossipTimes.FutureMaxSeconds) return GossipRule.TooEarly;
        return _seen.Validate(message.Block.Id);
    }

    private void ReadSigner()
    {
        if (_signers.Set(_world.Signer, Now)) Checks.OnSignerRead(_world.Signer);
        After(TimeSpan.FromSeconds(60), ReadSigner);
    }

    private void AskSources()
    {
        foreach (SimSource source in Sources)
        {
            SourceHeads? heads = _world.Roll(_world.Plan.Outages) ? null : source.Poll();
            _follower.Reconciler.Sources.OnResponse(source.Name, heads, Steady);
            if (heads is null) continue;
            Checks.OnReported(heads);
            _world.Trace.Add(
                _world.Scheduler.Now, $"{Name} told {EventText.Of(heads.Unsafe?.Id)}, safe {EventText.Of(heads.Safe?.Id)}, "
                    + $"final {EventText.Of(heads.Finalized?.Id)}");
        }

        After(TimeSpan.FromSeconds(_world.IsFaultFree ? 2 : 12), AskSources);
    }

    /// <summary>Simulates another process writing to the store.</summary>
    private void Meddle()
    {
        if (_world.IsFaultFree) return;
        _world.Others.Act(this);
        After(_world.Others.Pause(), Meddle);
    }

    private void Came(BlockId block, ulong blocks) => _tracker.OnBlock(_world.Chain.TimeOf(block.Number), blocks, Now);
}
