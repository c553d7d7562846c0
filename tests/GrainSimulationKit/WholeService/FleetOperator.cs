using OpSync.Contracts.Nodes;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Runs the plan's commands. In a pair, the operator calls the same instance for as long as it is up.</summary>
internal sealed class FleetOperator(ServiceWorld world)
{
    private const int DrainSeconds = 10, ScriptSeconds = 20, RepairSeconds = 30;

    private readonly Dictionary<Replica, NodeCommands> _commands =
        world.Replicas.ToDictionary(static r => r, r => new NodeCommands(world, r));

    private readonly Dictionary<string, int?> _scripts = [];
    private Instance? _via;
    private (ServiceEvent Event, Instance Via)? _restart;
    private RollingRestartReport? _report;

    public int ScriptsRun => Stops.Count;

    /// <summary>The stops by rolling restarts, each from its drain.</summary>
    public List<ServiceEvent> Stops { get; } = [];

    public NodeCommands this[Replica replica] => _commands[replica];

    /// <summary>True if the running rolling restart has drained the replica, by its last report or a health check.</summary>
    public bool IsRestarting(Replica replica)
    {
        if (_restart is null) return false;
        if (_report?.Restarts(replica.Name) == true) return true;

        return _report is not { IsOver: true }
            && world.Instances.Exists(i => i.Views[replica].PlainCheck?.Status == ServingStatus.Restarting);
    }

    public void OnSecond()
    {
        if (_via is not { IsListening: true }) _via = world.Instances.Find(static i => i.IsListening);
        foreach (Replica replica in world.Replicas)
        {
            if (_commands[replica].Name != replica.Name) _commands[replica] = new NodeCommands(world, replica);
            _commands[replica].OnSecond(_via);
            if (world.Now % RepairSeconds == 0 && replica.MayNeedRepair) Repair(replica);
        }

        if (_restart is null && _via is not null && world.Find(ServiceEventKind.RollingRestart) is { } due)
            _restart = (due, _via);
        if (_restart is ({ } restart, { Gateway: { } process } via))
            process.Run(() => StepAsync(process.Grains.GetFleet(), restart, via));
    }

    private void Repair(Replica replica)
    {
        if (_via?.Views[replica].Status is { } status && ClientRepairs.TryFollow(status.Text, replica))
            world.Timeline.Add($"the operator repairs {replica.Name}: {status.Text}");
    }

    /// <summary>Acts as <c>opsync nodes rolling-restart</c>, which the operator interrupts at the end of the event.</summary>
    private async Task StepAsync(IFleetGrain fleet, ServiceEvent restart, Instance via)
    {
        string command = $"restart-{restart.At}";
        int fewest = world.Replicas.CountBy(static r => r.Chain).Min(static chain => chain.Value);
        int minAvailable = 1 + (restart.Size % Math.Max(1, fewest - 1));
        int requested = world.Plan.Sabotage == Sabotage.G6 ? 1 : minAvailable;
        bool ends = world.Now >= restart.End || _report is { IsOver: true };
        RollingRestartReport report = _report is null && !ends
            ? await fleet.BeginRollingRestart(
                new RollingRestartPost { Command = command, LeastAtTip = requested, Settle = 20, Anew = true })
            : await fleet.StepRollingRestart(
                new RollingRestartStepPost { Command = command, Scripts = new(_scripts), Ends = ends });
        if (restart != _restart?.Event) return;

        _report = report.Refusal is null ? report : null;
        if (ends && world.Now >= restart.End)
        {
            _restart = null;
            _report = null;
            _scripts.Clear();
        }

        foreach (RollingRestartNodeReport node in _report?.Nodes ?? [])
        {
            if (!ends && node.Stage == RollingRestartStage.Away && _scripts.TryAdd(node.Name, null))
                RunScript(node.Name, minAvailable, via);
        }
    }

    private void RunScript(string name, int minAvailable, Instance via)
    {
        if (Array.Find(world.Replicas, r => r.Name == name) is not { } replica)
        {
            _scripts[name] = 1;   // the pod no longer exists
            return;
        }

        Stops.Add(new ServiceEvent(
            world.Now - DrainSeconds, ServiceEventKind.RollingRestart, DrainSeconds + ScriptSeconds, replica.Index));
        world.Timeline.Add($"the rolling restart stops {name}");
        world.Traffic.OnScript(replica, minAvailable, via);
        replica.Stop(lostBlocks: 0);
        world.Scheduler.AfterAnyway(TimeSpan.FromSeconds(ScriptSeconds), () =>
        {
            replica.Start();
            if (_scripts.ContainsKey(name)) _scripts[name] = 0;
        });
    }
}
