using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>A fleet that is restarted in turn. Some clients are slow, some die, some hang until they are restarted. Scripts fail,
/// commands are killed, OpSync is restarted, answers are lost. An operator comes back now and then, mends what is broken and
/// calls the command again. One seed decides the whole run.</summary>
public sealed class TurnWorld
{
    private static readonly TimeSpan s_length = TimeSpan.FromDays(3), s_step = TimeSpan.FromSeconds(2);

    /// <summary>So old may be what OpSync knows of a client.</summary>
    private static readonly TimeSpan ReportAgeMax = TimeSpan.FromSeconds(6);

    private readonly Random _random;
    private readonly SimClient[] _clients;
    private readonly RollingRestartOptions _rules;
    private readonly int _least;
    private readonly Dictionary<string, int?> _scripts = [];   // those of the command that lives
    private RollingRestartState? _stored;
    private IReadOnlyDictionary<string, Instant> _storedRestarts = new Dictionary<string, Instant>();
    private RollingRestartController? _turn;      // null while OpSync is away
    private StuckClientRestartPolicy? _stuck;
    private string? _holder;       // null while no command runs
    private int _calls;
    private string? _restarted;    // the last one that its probe restarted
    private DateTimeOffset _restartedAt;

    /// <param name="lives">Mean time until a client dies by itself; null to have the seed choose.</param>
    public TurnWorld(int seed, TimeSpan? lives = null)
    {
        _random = new Random(seed);
        int count = _random.Next(3) == 0 ? _random.Next(1, 12) : 100;
        _rules = new RollingRestartOptions { AtOnce = _random.Next(3) == 0 ? _random.Next(1, 6) : 1 };
        _least = _rules.MinAvailable(count);
        _clients = [.. Enumerable.Range(0, count).Select(i => new SimClient($"node-{i}", _random, lives ?? LivesIn(count)))];
        StartService();
        Agenda.AfterAnyway(s_step, Step);
        Agenda.AfterAnyway(TimeSpan.FromMinutes(5), CallCommand);
        Agenda.AfterAnyway(TimeSpan.FromMinutes(_random.Next(1, 60)), Disturb);
    }

    public EventScheduler Agenda { get; } = new();

    public Trace Trace { get; } = new(60);

    /// <summary>Clients that a probe had restarted.</summary>
    public int Restarts { get; private set; }

    /// <summary>True to take nodes out without a look at the others: the checks have to notice.</summary>
    public bool IsCareless { get; init; }

    /// <summary>Runs one world.</summary>
    /// <returns>What went wrong, with the way back to it; null if nothing.</returns>
    public static string? Fault(int seed) => Fault(seed, new TurnWorld(seed));

    /// <inheritdoc cref="Fault(int)"/>
    public static string? Fault(int seed, TurnWorld world)
    {
        try
        {
            world.Run();
            return null;
        }
        catch (Exception e)
        {
            return SeedRun.Describe(seed, "TurnsTests", e, world.Trace);
        }
    }

    /// <summary>Runs until every client had its turn.</summary>
    /// <exception cref="SimulationException">Too few were at the tip by the turn's doing, or it never ends.</exception>
    public void Run()
    {
        while (_stored?.Nodes.All(static n => n.Stage == RollingRestartStage.Done) != true)
        {
            if (!Agenda.TryStep(s_length)) throw new SimulationException("The turn does not end");
        }

        if (Array.Find(_clients, static c => c.Upgrades == 0) is { } left)
            throw new SimulationException($"{left.Name} was not restarted");
    }

    private DateTimeOffset Now => Agenda.Wall;

    /// <summary>In a large fleet most are well: otherwise there is never enough of it at the tip.</summary>
    private TimeSpan LivesIn(int count) =>
        count > 10 && _random.Next(10) > 0 ? TimeSpan.FromDays(30) : TimeSpan.FromHours(_random.Next(2, 48));

    private FleetNode[] Fleet => [.. _clients.Select(static c => c.Told)];

    /// <summary>Nodes whose scripts run.</summary>
    private string[] Running => [.. _scripts.Where(static s => s.Value is null).Select(static s => s.Key)];

    private void StartService()
    {
        _turn = new RollingRestartController(_stored, Agenda.Steady);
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
        Agenda.AfterAnyway(s_step, Step);
    }

    /// <summary>What the command asks all the time: who is to be restarted now.</summary>
    private void Ask(string holder)
    {
        if (!_turn!.OnHeartbeat(holder, _scripts, Agenda.Steady))
        {
            _holder = null;
            return;
        }

        string[] before = [.. _turn.Out];
        FleetNode[] fleet = IsCareless ? [.. Fleet.Select(static f => f with { IsAtTip = true })] : Fleet;
        _turn.Reconcile(fleet, _stuck!.Current(fleet, Agenda.Steady) is not null, Agenda.Steady);
        Store();
        foreach (string name in _turn.Out.Except(before)) Check(name, "is taken out");
        if (_random.Next(50) == 0) return;   // the answer is lost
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
            Trace.Add(Agenda.Now, "stops at", node.Name, 0, node.Stage);
        EndCommand(isKilled: false);
    }

    private RollingRestartStage StageOf(string name) => _turn!.State!.Nodes.First(n => n.Name == name).Stage;

    /// <summary>Enough others are at the tip. Who left it since OpSync heard of it last did so by itself.</summary>
    private void Check(string name, string what)
    {
        Trace.Add(Agenda.Now, what, name);
        if (!Find(name).Told.IsAtTarget) return;   // it serves no traffic
        int there = _clients.Count(c => c.Name != name && !_turn!.Out.Contains(c.Name) && Now - c.TipAt <= ReportAgeMax);
        if (there < _least) throw new SimulationException($"{name} {what} while {there} others are at the tip, of {_least}");
    }

    /// <summary>Each client's probe asks every 10 s, and restarts the client after three answers that say so.</summary>
    private void Probe()
    {
        foreach (SimClient client in _clients.Where(c => c.MustProbe(Now)))
        {
            if (!client.Told.IsStuck && client.Failures == 0 && client.Name != _restarted) continue;   // saves time
            bool isFree = !_turn!.Out.Any();
            if (!_stuck!.ShouldRestart(client.Name, Fleet, isFree, Agenda.Steady))
            {
                client.Failures = 0;
                continue;
            }

            _storedRestarts = _stuck.Restarts;
            if (++client.Failures < 3) continue;
            if (!client.IsHung) throw new SimulationException($"{client.Name} is restarted and was not stuck");
            if (Now - _restartedAt < TimeSpan.FromMinutes(15) && Find(_restarted!).IsAway(Now))
                throw new SimulationException($"{client.Name} is restarted while {_restarted} is not back");
            Trace.Add(Agenda.Now, "is restarted by its probe", client.Name);
            (_restarted, _restartedAt, Restarts) = (client.Name, Now, Restarts + 1);
            client.Restart(Now, _random);
        }
    }

    private void Store() => _stored = _turn!.State;

    private SimClient Find(string name) => Array.Find(_clients, c => c.Name == name)!;

    /// <summary>The operator mends what has stopped, and calls the command.</summary>
    private void CallCommand()
    {
        if (_holder is null && _turn is not null)
        {
            foreach (SimClient client in _clients.Where(static c => c.IsBroken)) client.Mend(Now, _random);
            RollingRestartSpec wish = new($"command {++_calls}", null, _rules);
            string? refusal = _turn.Begin(wish, Fleet, Agenda.Steady);
            Store();
            Trace.Add(Agenda.Now, "calls", wish.Holder, 0, refusal);
            if (refusal is null) _holder = wish.Holder;
        }

        Agenda.AfterAnyway(TimeSpan.FromMinutes(_random.Next(2, 40)), CallCommand);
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
            Trace.Add(Agenda.Now, "is killed", _holder);
            EndCommand(isKilled: true);
        }
        else if (_turn is not null)
        {
            Trace.Add(Agenda.Now, "OpSync is away");
            _turn = null;
            Agenda.AfterAnyway(TimeSpan.FromSeconds(_random.Next(1, 200)), StartService);
        }

        Agenda.AfterAnyway(TimeSpan.FromMinutes(_random.Next(10, 200)), Disturb);
    }
}
