using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Sync.Peers;
using static OpSync.GrainSimulationKit.Checks;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>
/// One seed of G13 and G9: callers stream pruned history beside stuck and paused ranges and streams, while the store is slow, a
/// silo loses its database, and the process restarts.
/// </summary>
internal sealed class ContentionRun
{
    /// <summary>The blocks that no peer serves: one for the posted ranges, and one for the streams.</summary>
    private const ulong RangeHole = 250, StreamHole = 520;

    /// <summary>Earlier streams have left these blocks, which almost reach the limit of unpruned ones.</summary>
    private const ulong BacklogFirst = 1_001, BacklogLast = 33_600;

    private const int Episodes = 5;

    private static readonly string[] Callers = ["a", "b", "c"];

    /// <summary>A hold and a chunk each end after 2 minutes without progress. The rest is for restarts and lost calls.</summary>
    private static readonly TimeSpan HistoryWaitMax = TimeSpan.FromMinutes(7);

    /// <summary>Callers never delay the tip. This is for slow commits and lost calls.</summary>
    private static readonly TimeSpan TipWaitMax = TimeSpan.FromMinutes(2);

    /// <summary>The deadline of G9. An incident also resolves within it.</summary>
    private static readonly TimeSpan IncidentDelayMax = TimeSpan.FromMinutes(2);

    /// <summary>A range's state is deleted after its end is stored. This is for a lost call and its timeout.</summary>
    private static readonly TimeSpan DeletionDelayMax = TimeSpan.FromMinutes(1);

    private readonly Random _random;
    private readonly StreamWorld _world;
    private readonly HealthWatcher _health = new();
    private readonly Dictionary<StreamCaller, (ulong Next, TimeSpan At)> _healthy = [];
    private readonly List<string> _posted = [];
    private readonly bool _losesCalls;
    private readonly bool _hasBacklog;
    private StreamCaller? _stuck;
    private TimeSpan? _stalledSince;
    private TimeSpan? _extraRowsSince;
    private TimeSpan _hadStuckAt = TimeSpan.FromDays(-1);

    public ContentionRun(int seed)
    {
        _random = new Random(seed);
        _losesCalls = seed % 8 >= 6;
        _hasBacklog = seed % 2 == 0;
        _world = new StreamWorld(
            plan => _health.AddTo(plan) with
            {
                Seed = seed,
                Loss = _losesCalls ? 0.0005 : 0,
                Peers = [Honest() with { Lacks = static n => n is RangeHole or StreamHole }],
                PeerOptions = new PeerPolicyOptions { Rate = 30, Burst = 10, LearnsRate = false },
            },
            tip: 42_000);
    }

    public GrainWorld World => _world.World;

    private GrainId ChainId => SimSilo.IdOf(World.ChainGrain);

    /// <exception cref="SimulationKit.SimulationException">A guarantee was violated.</exception>
    public void Run()
    {
        PostStuckRange();
        if (_hasBacklog) AddBacklog();
        int chainLength = ReadChainWithoutAnchors().Length;
        StreamCaller follower = Watch(_world.Open(_world.Head, name: "follower"));
        for (int i = 0; i < Episodes; i++)
        {
            OpenHistory();
            Pass(_random.Next(1, 4));
            Disturb();
            Pass(_random.Next(5, 40));
        }

        while (_healthy.Keys.Any(c => c != follower && !c.HasEnded)) Pass(5);
        if (_stuck is not null) AwaitIncident();
        _stuck?.Disconnect();
        _stuck = null;
        _stalledSince = null;
        follower.Disconnect();
        _healthy.Clear();
        foreach (string id in _posted) Retry(() => World.ChainGrain.CancelRange(id));
        _world.Until(() => World.ChainReport is { Ranges: [], OpenStreams: 0 });
        _world.Until(() => !_health.Find(Conditions.StreamStalled).Any(), IncidentDelayMax.TotalMinutes);
        _world.Until(() => CountRangeRows() <= _posted.Count, DeletionDelayMax.TotalMinutes);

        // The document now lists the posted ranges as ended, and may count the unpruned blocks.
        string chain = ReadChainWithoutAnchors();
        Require(chain.Length <= chainLength + (32 * _posted.Count), $"the chain's document has grown to {chain}");
    }

    /// <summary>The anchors are the current and, at times, the previous safe and finalized heads.</summary>
    private string ReadChainWithoutAnchors()
    {
        JsonObject document = JsonNode.Parse(World.Disk.Read(ChainId).State.Json)!.AsObject();
        Require(document["Anchors"]!.AsArray().Count <= 4, $"the chain has the anchors {document["Anchors"]}");
        document.Remove("Anchors");
        return document.ToJsonString();
    }

    private void Disturb()
    {
        switch (_random.Next(8))
        {
            case 0: Restart(); break;
            case 1: PostStuckRange(); break;
            case 2 or 3: SlowStore(); break;
            case 4 or 5: World.LoseDatabaseOfOneSilo(); break;
            default: _stuck ??= _world.Open(StreamHole - 5, StreamHole + 5, name: DrawCaller()); break;
        }
    }

    private string DrawCaller() => Callers[_random.Next(Callers.Length)];

    private void OpenHistory()
    {
        ulong from = BacklogLast + (ulong)_random.Next(1, 2_000);
        Watch(_world.Open(from, from + (ulong)_random.Next(100, 400), name: DrawCaller()));
    }

    private StreamCaller Watch(StreamCaller caller)
    {
        _healthy[caller] = (caller.Next, World.Elapsed);
        return caller;
    }

    /// <summary>The range is below all streams, so its hold keeps all their blocks from pruning.</summary>
    private void PostStuckRange()
    {
        string caller = $"owner{_posted.Count}";
        ulong first = RangeHole - 5 - (ulong)_posted.Count;
        RangePost post = NewRangePost(first, RangeHole + 5, TrustRank.Caller) with { Caller = caller };
        string id = Retry(() => World.ChainGrain.PostRange(post)).RangeId!;
        _posted.Add(id);
        RangeCommand pause = new(id, RangeAction.Pause, caller);
        if (_random.Next(2) == 0) Retry(() => World.ChainGrain.ExecuteRangeCommand(pause));
    }

    /// <summary>Stores what earlier streams leave behind, because streaming that much would take most of a seed's time.</summary>
    private void AddBacklog()
    {
        World.Store().Import(BacklogFirst, BacklogLast, TrustRank.Caller);
        StateBlob state = World.Disk.Read(ChainId).State;
        JsonNode document = JsonNode.Parse(state.Json)!;
        document["UnprunedChunks"] = new JsonObject { ["Blocks"] = BacklogLast - BacklogFirst + 1, ["Last"] = BacklogLast };
        World.Disk.Put(ChainId, state.Version, Encoding.UTF8.GetBytes(document.ToJsonString()));
        Restart();
    }

    private void Restart()
    {
        _world.Restart();
        _stalledSince = null;
    }

    /// <summary>Only a lost call makes a range promote a block twice.</summary>
    private void SlowStore()
    {
        HashSet<(RangeKey, Hash32)> promoted = [];
        int repeats = 0;
        Action<SimCall> usual = World.Silo.Sent;
        World.Silo.Sent += call =>
        {
            if (call.Arguments is [PromoteRequest request] && !promoted.Add((request.Range, request.Hash))) repeats++;
        };
        World.CommitTime = TimeSpan.FromSeconds(_random.Next(3, 15));

        Pass(40);

        World.CommitTime = World.Plan.CommitTime;
        World.Silo.Sent = usual;
        Require(repeats == 0 || _losesCalls, $"a slow store has caused {repeats} repeated promotions");
    }

    private void AwaitIncident()
    {
        TimeSpan began = World.Elapsed;
        while (!_health.Find(Conditions.StreamStalled).Any())
        {
            Require(World.Elapsed - began < HistoryWaitMax, $"{_stuck} has no incident");
            Pass(5);
        }
    }

    private void Pass(int seconds)
    {
        for (; seconds > 0; seconds -= 5)
        {
            _world.Pass(Math.Min(seconds, 5));
            if (_random.Next(4) == 0) _world.Grow(1);
            CheckProgress();
            CheckIncident();
            CheckRows();
        }
    }

    private void CheckProgress()
    {
        foreach ((StreamCaller caller, (ulong next, TimeSpan at)) in _healthy.ToArray())
        {
            Require(caller.Failure is null, $"{caller} has failed");
            if (caller.Next != next || caller.HasEnded || caller.Next > _world.Head) Watch(caller);
            else Require(World.Elapsed - at < (caller.Query.To is null ? TipWaitMax : HistoryWaitMax), $"{caller} is stopped");
        }
    }

    private void CheckIncident()
    {
        if (_stuck is not null) _hadStuckAt = World.Elapsed;
        if (_stuck?.WaitsFor.Contains($"No peer served block {StreamHole}", StringComparison.Ordinal) == true)
            _stalledSince ??= World.Elapsed;
        Incident[] open = [.. _health.Find(Conditions.StreamStalled)];
        if (World.Elapsed - _stalledSince > IncidentDelayMax)
        {
            bool isNamed = open is [var only] && only.Text.Contains($"waiting for block {StreamHole}", StringComparison.Ordinal);
            Require(isNamed, $"{_stuck} has these incidents: {string.Join("; ", open.Select(static i => i.Text))}");
        }

        Require(open is [] || World.Elapsed - _hadStuckAt < IncidentDelayMax, $"a false alarm: {open.FirstOrDefault()?.Text}");
    }

    /// <summary>Only the rows of posted ranges outlast their ranges, also after a crash.</summary>
    private void CheckRows()
    {
        int open = Retry(() => World.ChainGrain.GetReport()).Ranges.Length;
        int rows = CountRangeRows();
        _extraRowsSince = rows > open ? _extraRowsSince ?? World.Elapsed : null;
        Require(!(World.Elapsed - _extraRowsSince > DeletionDelayMax), $"{rows} ranges are stored, but only {open} are open");
    }

    private int CountRangeRows() => World.Disk.StoredGrains.Count(static g => g.Type == GrainType.Create("syncrange"));

    private T Retry<T>(Func<Task<T>> call)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return World.Wait(call());
            }
            catch (Exception e) when (TransientErrors.IsTransient(e) && attempt < 20)
            {
                _world.Pass(1);
            }
        }
    }
}
