using OpSync.Simulation.Ranges;
using static OpSync.GrainSimulationKit.Checks;

namespace OpSync.Simulation.Peers;

/// <summary>One seed in which the tip, gaps and the streams of several callers compete for one troubled endpoint.</summary>
internal sealed class EndpointRun
{
    private const double BlockSeconds = 2;

    /// <summary>A chunk is sent only when it is complete, and a gap leaves the callers 1 of 16 calls.</summary>
    private static readonly TimeSpan HistoryWaitMax = TimeSpan.FromMinutes(3);

    /// <summary>The follower also waits for the gaps, which take about 10 s each.</summary>
    private static readonly TimeSpan TipWaitMax = TimeSpan.FromMinutes(1);

    private readonly Random _random;
    private readonly EndpointWorld _world;
    private readonly Dictionary<StreamCaller, (ulong Next, TimeSpan At)> _callers = [];

    /// <summary>Number of blocks that the endpoint serves in about 10 s.</summary>
    private readonly int _workload;

    public EndpointRun(int seed)
    {
        _random = new Random(seed);
        Plan = DrawPlan(seed);
        _world = new EndpointWorld(Plan, Draw(0.001, 0.025, 0.1), seed);
        double receiptsPerSecond = 100e6 / Plan.ReceiptBytes;
        _workload = (int)(10 * Math.Min(Math.Min(Plan.Capacity, Plan.Quota ?? int.MaxValue), Math.Min(receiptsPerSecond, 50)));
    }

    public EndpointPlan Plan { get; }

    private StreamWorld Streams => _world.Streams;

    private GrainWorld World => _world.World;

    /// <exception cref="SimulationKit.SimulationException">An invariant was violated.</exception>
    public void Run()
    {
        StreamCaller follower = Open(Streams.Head, to: null, "follower");
        for (int i = 0; i < 4; i++)
        {
            // The blocks of the first range are missing, and those of the second are stored.
            ulong from = (ulong)Draw(_random.Next(1_000, 19_000), _random.Next(22_500, 24_000));
            Open(from, from + (ulong)_random.Next(_workload / 2, _workload), Draw("a", "b", "c"));
            if (_random.Next(3) == 0) Streams.Grow((ulong)_random.Next(_workload));
            for (int blocks = _random.Next(4); blocks > 0; blocks--) PassBlock();
        }

        while (_callers.Keys.Any(c => c != follower && !c.HasEnded) || follower.Next + 5 < Streams.Head) PassBlock();
        Streams.Until(() => follower.Next > Streams.Head, TipWaitMax.TotalMinutes);
        follower.Disconnect();
        _world.Pass(30);
        Require(World.BytesPeak <= World.Plan.Budget, $"the silo has reserved {World.BytesPeak} bytes");
        Require(World.Budget.Used == 0, $"the idle silo still reserves {World.Budget.Used} bytes");
        Require(Streams.ReceiptBudget.Used == 0, $"closed streams still reserve {Streams.ReceiptBudget.Used} bytes");
    }

    /// <summary>Each trouble appears in one of five seeds, and at random in the others.</summary>
    private EndpointPlan DrawPlan(int seed)
    {
        EndpointPlan plan = new() { ReceiptBytes = Draw(2 << 10, 30 << 10, 300 << 10, 5 << 20) };
        if (Has(0)) plan = plan with { Capacity = Draw(3, 5, 20) };
        if (Has(1)) plan = plan with { Quota = Draw(5, 25, 200), RejectsBatches = Draw(false, true) };
        if (Has(2)) plan = plan with { BatchMax = Draw(1, 3, 10) };
        if (Has(3)) plan = plan with { ResponseBytesMax = Draw(100 << 10, 10 << 20) };
        if (Has(4)) plan = plan with { PrunedShare = 1.0 / 3, PrunedBelow = 24_800 };
        return plan;

        bool Has(int trouble) => seed % 5 == trouble || _random.Next(4) == 0;
    }

    private T Draw<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private StreamCaller Open(ulong from, ulong? to, string name)
    {
        StreamCaller caller = Streams.Open(from, to, name: name, includes: StreamReceiptSource.All);
        _callers[caller] = (from, World.Elapsed);
        return caller;
    }

    private void PassBlock()
    {
        Streams.Grow(1);
        _world.Pass(BlockSeconds);
        Require(World.Elapsed < World.Plan.Limit, $"the streams have not ended: {string.Join("; ", _callers.Keys)}");
        foreach ((StreamCaller caller, (ulong next, TimeSpan at)) in _callers.ToArray())
        {
            Require(caller.Failure is null, $"{caller} has failed");
            if (caller.Next != next || caller.HasEnded) _callers[caller] = (caller.Next, World.Elapsed);
            else Require(World.Elapsed - at < (caller.Query.To is null ? TipWaitMax : HistoryWaitMax), $"{caller} is stopped");
        }
    }
}
