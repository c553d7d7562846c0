using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Nodes.Engine;

namespace OpSync.SimulationKit.Nodes;

/// <summary>
/// Simulates one execution client with several potential drivers: independent OpSync instances and possibly its own op-node. The
/// drivers crash and restart. The seed determines the whole run.
/// </summary>
public sealed class DriverWorld
{
    /// <summary>Time within which OpSync must release the client to an op-node that has returned.</summary>
    private static readonly TimeSpan GiveBackMax = TimeSpan.FromSeconds(10);

    /// <summary>The same if there may be no evidence of the op-node.</summary>
    private static readonly TimeSpan UnconfiguredGiveBackMax = TimeSpan.FromMinutes(10.25);

    /// <summary>Maximum client lag when any driver dies.</summary>
    private static readonly TimeSpan LagMax = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Maximum time for which two instances may both drive. They detect each other with checks that can collide a few times.
    /// </summary>
    private static readonly TimeSpan TogetherMax = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Length = TimeSpan.FromMinutes(40), s_quiet = TimeSpan.FromMinutes(11);

    private readonly Random _random;
    private readonly TimeSpan _blockTime;
    private readonly DerivedChain _chain;
    private readonly List<Seat> _services = [];
    private readonly Dictionary<ulong, TimeSpan> _madeAt = [];
    private readonly bool _hasOpNode;
    private readonly bool _isOpNodeConfigured;   // its status is known; otherwise only a routine probe is sure to find it
    private TimeSpan _opNodeAt, _freeAt;   // since when the op-node is up, and since when the client has a driver
    private bool _isOpNodeUp;
    private (Seat Seat, TimeSpan At)? _chose;   // the sender of the last forkchoice update
    private TimeSpan _aloneAt;                  // when one instance had last been the only driver for a while
    private TimeSpan _sameAt;

    public DriverWorld(int seed)
    {
        _random = new Random(seed);
        _blockTime = TimeSpan.FromMilliseconds(_random.Next(3) switch { 0 => 200, 1 => 1_000, _ => 2_000 });
        _chain = new DerivedChain(_random, 100, 20);
        Client = new ClientModel(_chain.Genesis, ClientKind.Reth, _random);
        _isOpNodeUp = _hasOpNode = _random.Next(2) == 0;
        _isOpNodeConfigured = seed % 2 == 0;
        if (_hasOpNode) DriveByOpNode();   // the client gets its initial blocks from the op-node
        for (int i = _random.Next(_hasOpNode ? 1 : 2, 4); i > 0; i--) _services.Add(new Seat(this, $"opsync {i}"));
        _freeAt = Scheduler.Now;
        Scheduler.AfterAnyway(_blockTime, Produce);
        Scheduler.AfterAnyway(TimeSpan.FromSeconds(30), Disturb);
    }

    public EventScheduler Scheduler { get; } = new();

    public Trace Trace { get; } = new(200);

    public ClientModel Client { get; }

    /// <summary>Runs one simulation.</summary>
    /// <returns>The failure and how to reproduce it, or null on success.</returns>
    public static string? Fault(int seed)
    {
        DriverWorld world = new(seed);
        try
        {
            world.Run();
            return null;
        }
        catch (Exception e)
        {
            return SeedRun.Describe(seed, "DriversTests", e, world.Trace);
        }
    }

    /// <summary>Runs to completion.</summary>
    /// <exception cref="SimulationException">
    /// The client was left without a driver, or drivers interfered with each other.
    /// </exception>
    public void Run()
    {
        while (Scheduler.TryStep(Length))
        {
        }
    }

    private bool HasDriver => _isOpNodeUp || _services.Exists(static s => s.IsUp);

    private TimeSpan Short(int most = 50) => TimeSpan.FromMilliseconds(_random.Next(1, most));

    private void Produce()
    {
        _chain.Produce(1);
        _madeAt[_chain.Tip.Number] = Scheduler.Now;
        if (_random.Next(20) == 0) _chain.Derive();
        _chain.AskSource();
        while (_chain.Stored != _chain.Tip) _chain.Follow();
        foreach (Seat service in _services) Scheduler.AfterAnyway(Short(300), service.Feed.Notify);
        if (_isOpNodeUp) Scheduler.AfterAnyway(Short(500), DriveByOpNode);
        if (_isOpNodeUp && _isOpNodeConfigured)
        {
            foreach (Seat service in _services) (service.Feed.Driver as EngineDriver)?.OnOpNodeAtTip(Scheduler.Steady);
        }

        CheckLag();
        Scheduler.AfterAnyway(_blockTime, Produce);
    }

    private void CheckLag()
    {
        if (!HasDriver || !_madeAt.TryGetValue(Client.Head.Number + 1, out TimeSpan made))
        {
            _freeAt = HasDriver ? _freeAt : Scheduler.Now;
            return;
        }

        TimeSpan lag = Scheduler.Now - (made > _freeAt ? made : _freeAt);
        if (lag > LagMax) throw new SimulationException($"The client has stood at {Client.Head} for {lag}");
    }

    /// <summary>Checks that if two instances start driving simultaneously, one goes to standby.</summary>
    private void NoteDriver(Seat seat)
    {
        TimeSpan now = Scheduler.Now;
        if (_chose is not { } last || now - last.At > TimeSpan.FromSeconds(10)) (_sameAt, _aloneAt) = (now, now);
        else if (last.Seat != seat) _sameAt = now;
        else if (now - _sameAt > TimeSpan.FromSeconds(10)) _aloneAt = now;
        _chose = (seat, now);
        if (now - _aloneAt > TogetherMax) throw new SimulationException("Two OpSyncs drive one client");
    }

    private void DriveByOpNode()
    {
        if (!_isOpNodeUp) return;
        foreach (BlockId block in _chain.Truth(Client.Head.Number + 1).ToArray())
        {
            Client.NewPayload(block, _chain.Block(block).Parent);
            BlockId? safe = block.Number >= _chain.TrueSafe.Number ? _chain.TrueSafe : null;
            Client.Choose(block, safe, safe is null ? null : _chain.TrueFinalized);
        }
    }

    /// <summary>
    /// Stops a driver for a while. OpSync backs off longer each time a driver flaps, so outages are spaced apart.
    /// </summary>
    private void Disturb()
    {
        TimeSpan away = TimeSpan.FromSeconds(_random.Next(1, 90));
        if (_hasOpNode)
        {
            Trace.Add(Scheduler.Now, "the op-node is away", "", 0, away);
            _isOpNodeUp = false;
            Scheduler.AfterAnyway(away, () =>
            {
                (_isOpNodeUp, _opNodeAt) = (true, Scheduler.Now);
                DriveByOpNode();
            });
        }
        else
        {
            Seat service = _services[_random.Next(_services.Count)];
            Trace.Add(Scheduler.Now, "is away", service.Name, 0, away);
            service.Stop();
            Scheduler.AfterAnyway(away, service.Start);
        }

        Scheduler.AfterAnyway(away + (_hasOpNode ? s_quiet : TimeSpan.FromSeconds(_random.Next(60, 300))), Disturb);
    }

    /// <summary>One OpSync.</summary>
    private sealed class Seat : IFeedWorld
    {
        private readonly DriverWorld _world;

        public Seat(DriverWorld world, string name)
        {
            (_world, Name) = (world, name);
            ClientPlan plan = new(ClientKind.Reth, 0, false, world.Short(), false, default);
            Feed = new ClientFeed(world._chain, world.Client, plan, this, name)
            {
                Options = new EngineDriverOptions { BlockTime = world._blockTime, Spread = world._random.NextDouble() },
            };
            Start();
        }

        public string Name { get; }

        public ClientFeed Feed { get; }

        public bool IsUp { get; private set; }

        EventScheduler IFeedWorld.Scheduler => _world.Scheduler;

        Trace IFeedWorld.Trace => _world.Trace;

        TimeSpan IFeedWorld.Short() => _world.Short();

        public void Start()
        {
            if (IsUp) return;
            IsUp = true;
            Feed.Start();
        }

        public void Stop()
        {
            IsUp = false;
            Feed.Stop();
        }

        void IFeedWorld.OnChoose(NodeStep.UpdateForkchoice heads, BlockId? said)
        {
            _world.NoteDriver(this);
            TimeSpan together = _world.Scheduler.Now - _world._opNodeAt;
            if (_world._isOpNodeUp && together > (_world._isOpNodeConfigured ? GiveBackMax : UnconfiguredGiveBackMax))
                throw new SimulationException($"{Name} drives beside an op-node that has been there for {together}");
        }
    }
}
