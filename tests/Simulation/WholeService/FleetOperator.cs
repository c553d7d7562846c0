using Microsoft.AspNetCore.Http;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Views;

namespace OpSync.Simulation.WholeService;

/// <summary>Runs the plan's commands through the node routes, and repeats each until it is acknowledged.</summary>
internal sealed class FleetOperator(ServiceWorld world)
{
    /// <summary>In maintenance, the seconds from the first command to the stop, and from the start to the last one.</summary>
    private const int StopDelay = 15, ReturnDelay = 30;

    private const int ScriptSeconds = 20;

    private readonly Dictionary<Replica, (Decision Pause, Decision Drain)> _decisions =
        world.Replicas.ToDictionary(static r => r, static _ => (new Decision(), new Decision()));

    private readonly Dictionary<string, int?> _scripts = [];
    private ServiceEvent? _restart;
    private RollingRestartReport? _report;
    private int _reportedAt;

    public int ScriptsRun { get; private set; }

    /// <summary>True from the confirmation of a pause until the operator begins to resume the replica.</summary>
    public bool IsPaused(Replica replica) => _decisions.TryGetValue(replica, out var known) && known.Pause.Confirmed == true;

    /// <summary>Returns whether a replica is drained; null while the outcome of a command is unknown.</summary>
    public bool? IsDrained(Replica replica) => _decisions[replica].Drain.Confirmed;

    /// <summary>True if a rolling restart has drained the replica, or may have since its last report.</summary>
    public bool MayBeRestarting(Replica replica) =>
        _restart is not null && (world.Now - _reportedAt > 2 || _report?.Restarts(replica.Name) == true);

    public void OnSecond(ServiceProcess? process)
    {
        foreach (ServiceEvent work in world.Plan.Events.Where(static e => e.Kind == ServiceEventKind.Maintenance))
        {
            if (world.Now == work.At + StopDelay) world.Replicas[work.Replica!.Value].Stop(lostBlocks: 0);
            if (world.Now == work.End - ReturnDelay) world.Replicas[work.Replica!.Value].Start();
        }

        if (process is null) return;

        foreach ((Replica replica, (Decision pause, Decision drain)) in _decisions)
        {
            bool? pauses = world.FindActive(ServiceEventKind.Maintenance, replica.Index) is { } work ? work.Size % 2 == 0 : null;
            pause.Apply(replica.Has(ServiceEventKind.Pause) || pauses == true, process, on => PauseAsync(process, replica, on));
            drain.Apply(replica.Has(ServiceEventKind.Drain) || pauses == false, process, on => NodeEndpoints.SetDrainedAsync(
                replica.Name, on, process.Grains, process.Get<NodeStatusCache>(), process.Get<GrainReportReader>()));
        }

        _restart ??= world.FindActive(ServiceEventKind.RollingRestart);
        if (_restart is { } restart) process.Run(() => StepAsync(process.Grains.GetFleet(), restart));
    }

    private Task<IResult> PauseAsync(ServiceProcess process, Replica replica, bool on) => on
        ? NodeEndpoints.PauseAsync(replica.Name, null, null, process.Grains, world.Time, process.Get<GrainReportReader>())
        : NodeEndpoints.ResumeAsync(replica.Name, process.Grains, process.Get<GrainReportReader>());

    /// <summary>Acts as <c>opsync nodes rolling-restart</c>, which the operator interrupts at the end of the event.</summary>
    private async Task StepAsync(IFleetGrain fleet, ServiceEvent restart)
    {
        string command = $"restart-{restart.At}";
        int minAvailable = 1 + (restart.Size % Math.Max(1, world.Replicas.Length - 1));
        bool ends = world.Now >= restart.End || _report is { IsOver: true };
        RollingRestartReport report = _report is null && !ends
            ? await fleet.BeginRollingRestart(
                new RollingRestartPost { Command = command, LeastAtTip = minAvailable, Settle = 20, Anew = true })
            : await fleet.StepRollingRestart(
                new RollingRestartStepPost { Command = command, Scripts = new(_scripts), Ends = ends });
        if (restart != _restart) return;

        _reportedAt = world.Now;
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
                RunScript(world.Replicas.Single(r => r.Name == node.Name), minAvailable);
        }
    }

    private void RunScript(Replica replica, int minAvailable)
    {
        ScriptsRun++;
        world.Oracles.OnScript(replica, minAvailable);
        replica.Stop(lostBlocks: 0);
        world.Scheduler.AfterAnyway(TimeSpan.FromSeconds(ScriptSeconds), () =>
        {
            replica.Start();
            if (_scripts.ContainsKey(replica.Name)) _scripts[replica.Name] = 0;
        });
    }

    /// <summary>A switch that the operator sets by command.</summary>
    private sealed class Decision
    {
        private ServiceProcess? _pendingIn;

        /// <summary>The acknowledged value; null while a command is in flight or after it has failed.</summary>
        public bool? Confirmed { get; private set; } = false;

        public void Apply(bool wanted, ServiceProcess process, Func<bool, Task<IResult>> send)
        {
            if (Confirmed == wanted || _pendingIn == process) return;

            Confirmed = null;
            _pendingIn = process;
            process.Run(async () =>
            {
                try
                {
                    if (await send(wanted) is IStatusCodeHttpResult { StatusCode: StatusCodes.Status200OK }) Confirmed = wanted;
                }
                finally
                {
                    _pendingIn = null;
                }
            });
        }
    }
}
