using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.SimulationKit.Fleet;

/// <summary>
/// Simulates a rolling restart. Clients are slow, crash, or hang until restarted. Scripts fail, commands are killed, OpSync
/// restarts, and responses are lost. An operator periodically repairs broken clients and reruns the command. The seed determines
/// the whole run.
/// </summary>
internal sealed class RollingRestartWorld
{
    private static readonly TimeSpan Length = TimeSpan.FromDays(3), s_step = TimeSpan.FromSeconds(2);

    /// <summary>Maximum age of the client status that OpSync has.</summary>
    private static readonly TimeSpan ReportAgeMax = TimeSpan.FromSeconds(6);

    private readonly Random _random;
    private readonly SimClient[] _clients;
    private readonly RollingRestartOptions _rules;
    private readonly int _least;
    private readonly Dictionary<string, int?> _scripts = [];   // of the running command
    private RollingRestartState? _stored;
    private IReadOnlyDictionary<string, Instant> _storedRestarts = new Dictionary<string, Instant>();
    private RollingRestartController? _turn;      // null while OpSync is down
    private StuckClientRestartPolicy? _stuck;
    private string? _holder;       // null while no command runs
    private int _calls;
    private string? _restarted;    // the last client restarted by its probe
    private DateTimeOffset _restartedAt;

    /// <param name="lives">Mean time between client failures; null to derive it from the seed.</param>
    public RollingRestartWorld(int seed, TimeSpan? lives = null)
    {
        _random = new Random(seed);
        int count = _random.Next(3) == 0 ? _random.Next(1, 12) : 100;
        _rules = new RollingRestartOptions { AtOnce = _random.Next(3) == 0 ? _random.Next(1, 6) : 1 };
        _least = _rules.MinAvailable(count);
        _clients = [.. Enumerable.Range(0, count).Select(i => new SimClient($"node-{i}", _random, lives ?? LivesIn(count)))];
        StartService();
        Scheduler.AfterAnyway(s_step, Step);
        Scheduler.AfterAnyway(TimeSpan.FromMinutes(5), CallCommand);
        Scheduler.AfterAnyway(TimeSpan.FromMinutes(_random.Next(1, 60)), Disturb);
    }

    public EventScheduler Scheduler { get; } = new();

    public Trace Trace { get; } = new(60);

    /// <summary>Number of restarts triggered by probes.</summary>
    public int Restarts { get; private set; }

    /// <summary>True to drain nodes without checking the others, which the invariant checks must detect.</summary>
    public bool IsCareless { get; init; }

    /// <summary>Runs one simulation.</summary>
    /// <returns>The failure and how to reproduce it, or null on success.</returns>
    public static string? Fault(int seed) => Fault(seed, new RollingRestartWorld(seed));

    /// <inheritdoc cref="Fault(int)"/>
    public static string? Fault(int seed, RollingRestartWorld world)
    {
        try
        {
            world.Run();
            return null;
        }
        catch (Exception e)
        {
            return SeedRun.Describe(seed, "RollingRestartSimulationTests", e, world.Trace);
        }
    }

    /// <summary>Runs until every client has been restarted.</summary>
    /// <exception cref="SimulationException">The rolling restart left too few clients at the tip, or never ends.</exception>
    public void Run()
    {
        while (_stored?.Nodes.All(static n => n.Stage == RollingRestartStage.Done) != true)
        {
            if (!Scheduler.TryStep(Length)) throw new SimulationException("The turn does not end");
        }

        if (Array.Find(_clients, static c => c.Upgrades == 0) is { } left)
            throw new SimulationException($"{left.Name} was not restarted");
    }

    private DateTimeOffset Now => Scheduler.Wall;

    /// <summary>Large fleets get mostly reliable clients, because otherwise too few would ever be at the tip.</summary>
    private TimeSpan LivesIn(int count) =>
        count > 10 && _random.Next(10) > 0 ? TimeSpan.FromDays(30) : TimeSpan.FromHours(_random.Next(2, 48));

    private FleetNode[] Fleet => [.. _clients.Select(static c => c.Observed)];

    /// <summary>Nodes whose scripts run.</summary>
    private string[] Running => [.. _scripts.Where(static s => s.Value is null).Select(static s => s.Key)];

    private void StartService()
    {
        _turn = new RollingRestartController(_stored, Scheduler.Steady);
        _stuck = new StuckClientRestartPolicy(_storedRestarts);
    }

    private void Step()
    {
        foreach (SimClient client in _clients) client.Pass(s_step, Now, _random);
        if (_holder is { } holder)
        {
            foreach (string ended in Running.Where(n => Find(n).ScriptEnd <= Now))
                _scripts[ended] = Find(ended).EndScript(Now, _random);
            if (_turn is not null && _random.Next(50) > 0) Ask(holder);
        }

        if (_turn is not null) Probe();
        Scheduler.AfterAnyway(s_step, Step);
    }

    /// <summary>Performs the command's periodic poll for the nodes to restart next.</summary>
    private void Ask(string holder)
    {
        if (!_turn!.OnHeartbeat(holder, _scripts, Scheduler.Steady))
        {
            _holder = null;
            return;
        }

        string[] before = [.. _turn.Out];
        FleetNode[] fleet = IsCareless ? [.. Fleet.Select(static f => f with { IsAtTip = true })] : Fleet;
        _turn.Reconcile(fleet, _stuck!.Current(fleet, Scheduler.Steady) is not null, Scheduler.Steady);
        Store();
        foreach (string name in _turn.Out.Except(before)) Check(name, "is taken out");
        if (_random.Next(50) == 0) return;   // the response is lost
        foreach (string known in _scripts.Keys.Where(k => StageOf(k) != RollingRestartStage.Away).ToArray())
            _scripts.Remove(known);
        foreach (RollingRestartNode node in _turn.State!.Nodes.Where(
            n => n.Stage == RollingRestartStage.Away && !_scripts.ContainsKey(n.Name)))
        {
            Check(node.Name, "is restarted");
            _scripts.Add(node.Name, null);
            Find(node.Name).BeginScript(Now, _random);
        }

        if (!_turn.State.IsOver) return;
        foreach (RollingRestartNode node in _turn.State.Nodes.Where(static n => n.HasFailed))
            Trace.Add(Scheduler.Now, "stops at", node.Name, 0, node.Stage);
        EndCommand(isKilled: false);
    }

    private RollingRestartStage StageOf(string name) => _turn!.State!.Nodes.First(n => n.Name == name).Stage;

    /// <summary>
    /// Checks that enough other clients are at the tip. A client that fell behind after its last status report does not count
    /// against the rolling restart.
    /// </summary>
    private void Check(string name, string what)
    {
        Trace.Add(Scheduler.Now, what, name);
        if (!Find(name).Observed.IsAtTarget) return;   // it serves no traffic
        int there = _clients.Count(c => c.Name != name && !_turn!.Out.Contains(c.Name) && Now - c.TipAt <= ReportAgeMax);
        if (there < _least) throw new SimulationException($"{name} {what} while {there} others are at the tip, of {_least}");
    }

    /// <summary>Runs each client's liveness probe every 10 s, and restarts the client after 3 consecutive failures.</summary>
    private void Probe()
    {
        foreach (SimClient client in _clients.Where(c => c.MustProbe(Now)))
        {
            if (!client.Observed.IsStuck && client.Failures == 0 && client.Name != _restarted) continue;   // saves time
            bool isFree = !_turn!.Out.Any();
            if (!_stuck!.ShouldRestart(client.Name, Fleet, isFree, Scheduler.Steady))
            {
                client.Failures = 0;
                continue;
            }

            _storedRestarts = _stuck.Restarts;
            if (++client.Failures < 3) continue;
            if (!client.IsHung) throw new SimulationException($"{client.Name} is restarted and was not stuck");
            if (Now - _restartedAt < TimeSpan.FromMinutes(15) && Find(_restarted!).IsAway(Now))
                throw new SimulationException($"{client.Name} is restarted while {_restarted} is not back");
            Trace.Add(Scheduler.Now, "is restarted by its probe", client.Name);
            (_restarted, _restartedAt, Restarts) = (client.Name, Now, Restarts + 1);
            client.Restart(Now, _random);
        }
    }

    private void Store() => _stored = _turn!.State;

    private SimClient Find(string name) => Array.Find(_clients, c => c.Name == name)!;

    /// <summary>Simulates the operator, who repairs broken clients and runs the command.</summary>
    private void CallCommand()
    {
        if (_holder is null && _turn is not null)
        {
            foreach (SimClient client in _clients.Where(static c => c.IsBroken)) client.Repair(Now, _random);
            RollingRestartSpec spec = new($"command {++_calls}", null, _rules);
            string? refusal = _turn.Begin(spec, Fleet, Scheduler.Steady);
            Store();
            Trace.Add(Scheduler.Now, "calls", spec.Holder, 0, refusal);
            if (refusal is null) _holder = spec.Holder;
        }

        Scheduler.AfterAnyway(TimeSpan.FromMinutes(_random.Next(2, 40)), CallCommand);
    }

    private void EndCommand(bool isKilled)
    {
        if (!isKilled)
        {
            _turn!.Leave(_holder!);
            Store();
        }

        foreach (string name in Running) Find(name).EndScript(Now, _random);
        _scripts.Clear();
        _holder = null;
    }

    private void Disturb()
    {
        if (_random.Next(3) == 0 && _holder is not null)
        {
            Trace.Add(Scheduler.Now, "is killed", _holder);
            EndCommand(isKilled: true);
        }
        else if (_turn is not null)
        {
            Trace.Add(Scheduler.Now, "OpSync is away");
            _turn = null;
            Scheduler.AfterAnyway(TimeSpan.FromSeconds(_random.Next(1, 200)), StartService);
        }

        Scheduler.AfterAnyway(TimeSpan.FromMinutes(_random.Next(10, 200)), Disturb);
    }
}
