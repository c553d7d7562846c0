using OpSync.Gateway.Streaming.Rules;
using OpSync.GrainSimulationKit.Hosting;
using static OpSync.GrainSimulationKit.Checks;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>
/// One seed of G15 and G16: callers stream pruned history and the tip, while the chain reorgs, a source diverges, silos are lost,
/// another caller stores a dead branch, and receipts are late, pruned or wrong. <see cref="StreamCaller"/> checks every step,
/// and all must end on the true chain.
/// </summary>
internal sealed class StreamRun
{
    private static readonly string[] LostGrains = ["chain", "syncrange", "storekeeper", "heads"];
    private static readonly StreamIncludes[] Includes =
        [StreamIncludes.None, new() { HasHeads = true }, StreamReceiptSource.All, StreamReceiptSource.TokenLogs];

    private static readonly TimeSpan Length = TimeSpan.FromMinutes(20);

    private readonly Random _random;
    private readonly StreamWorld _world;
    private readonly List<StreamCaller> _callers = [];

    public StreamRun(int seed)
    {
        _random = new Random(seed);

        // The retained blocks start at 2,500, so a stream can cross all pruned ones.
        _world = new StreamWorld(plan => plan with { Seed = seed, Loss = seed % 2 == 0 ? 0 : 0.001 }, tip: 7_500);
    }

    public GrainWorld World => _world.World;

    /// <exception cref="SimulationKit.SimulationException">G15, G16 or G1 was violated.</exception>
    public void Run()
    {
        foreach (HeadTag head in Enum.GetValues<HeadTag>()) Open(_world.Head - 100, to: null, head);
        while (World.Elapsed < Length)
        {
            Act();
            DisturbReceipts();
            ResumeEnded();
            _world.Grow((ulong)_random.Next(4));
            _world.Pass(_random.NextDouble() * 20);
        }

        _world.IsSourceDiverged = false;
        _world.Receipts.Repair();
        _world.Receipts.Latency = TimeSpan.FromMilliseconds(20);
        foreach (StreamCaller caller in _callers.Where(static c => c is { IsConnected: false, HasEnded: false, Failure: null }))
            caller.Connect();

        // A wait for pruning, and a few lost calls with their timeouts.
        _world.Until(() => _callers.TrueForAll(HasArrived), minutes: 20);
        foreach (StreamCaller caller in _callers) caller.Disconnect();
        _world.Until(() => World.ChainReport.OpenStreams == 0 && _world.Unpruned < 60);
        _world.Pass(60);
        Require(_world.ReceiptBudget.Used == 0, $"closed streams still reserve {_world.ReceiptBudget.Used} bytes for receipts");
    }

    private bool HasArrived(StreamCaller caller)
    {
        if (caller.Failure is { Code: "no-receipts" }) caller.Connect();
        Require(caller.Failure is null, $"{caller} has failed");
        if (caller.Query.To is not null) return caller.HasEnded;
        return caller.Next == _world.HeightOf(caller.Query.Head) + 1 && caller.IsOnTrueChain && caller.HasCurrentHeads;
    }

    private void DisturbReceipts()
    {
        StreamReceiptSource source = _world.Receipts;
        switch (_random.Next(12))
        {
            case 0 or 1: source.ExecutedTo = _world.Head - (ulong)_random.Next(10); break;
            case 2: source.PrunedBelow = _random.Next(2) == 0 ? 2_000 : _world.Head; break;
            case 3: source.IsWrong = true; break;
            case 4: source.IsSiloDown = true; break;
            case 5: source.Latency = TimeSpan.FromMilliseconds(Math.Pow(10, 4 * _random.NextDouble())); break;
            case 6: source.PageLength = _random.Next(10, 200); break;
            default: source.Repair(); break;
        }
    }

    /// <summary>Resumes the streams that pruned receipts have ended, as after the operator has added an archive node.</summary>
    private void ResumeEnded()
    {
        foreach (StreamCaller caller in _callers.Where(static c => c.Failure is { Code: "no-receipts" })) caller.Connect();
    }

    private void Act()
    {
        StreamCaller caller = _callers[_random.Next(_callers.Count)];
        switch (_random.Next(20))
        {
            case 0: _world.Restart(); break;
            case 1 or 2: LoseGrains(GrainType.Create(LostGrains[_random.Next(LostGrains.Length)])); break;
            case 3 or 4 or 5: _world.Reorg((ulong)_random.Next(1, 25)); break;
            case 6: _world.IsSourceDiverged = true; break;
            case 7 or 8 or 9: _world.IsSourceDiverged = false; break;
            case 10: StoreDeadBranch(); break;
            case 11 or 12: OpenHistory(); break;
            case 13 or 14: caller.Disconnect(); break;
            case 15: Open(_world.Head - (ulong)_random.Next(40), to: null, HeadTag.Unsafe); break;
            case > 15 when caller is { HasEnded: false, Failure: null }: caller.Connect(); break;
        }
    }

    private void OpenHistory()
    {
        ulong from = (ulong)_random.Next(1_400, 2_400);
        ulong? to = _random.Next(4) == 0 ? null : from + (ulong)_random.Next(600);
        StreamCaller caller = Open(from, to, (HeadTag)_random.Next(3), parentFork: _random.Next(2) == 0 ? 0 : null);
        if (to is not null && _random.Next(3) == 0) caller.BlockTime = TimeSpan.FromSeconds(1);
    }

    private StreamCaller Open(ulong from, ulong? to, HeadTag head, ulong? parentFork = null)
    {
        StreamIncludes includes = Includes[_random.Next(Includes.Length)];
        _callers.Add(_world.Open(from, to, head, parentFork, name: $"token{_random.Next(3)}", includes: includes));
        return _callers[^1];
    }

    /// <summary>Stores what a range with a caller's wrong anchor leaves behind.</summary>
    private void StoreDeadBranch()
    {
        ulong first = (ulong)_random.Next(1_400, 2_400);
        World.Store().Import(first, first + 20, TrustRank.Caller, Other);
    }

    private void LoseGrains(GrainType type)
    {
        SimSilo silo = World.Silo;
        foreach (GrainId grain in silo.ActiveGrains.Where(g => g.Type == type).ToArray()) silo.Lose(grain);
    }
}
