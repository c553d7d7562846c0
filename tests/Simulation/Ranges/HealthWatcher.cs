using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Notifications;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;

namespace OpSync.Simulation.Ranges;

/// <summary>Runs the health monitor of a <see cref="StreamWorld"/>, and keeps the latest status.</summary>
internal sealed class HealthWatcher
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private HealthSummary _latest = new();

    public HealthSummary Latest => _latest;

    public WorldPlan AddTo(WorldPlan plan) => plan with { Starting = plan.Starting + Start };

    /// <summary>Returns the open incidents of a condition.</summary>
    public IEnumerable<Incident> Find(Condition condition) => _latest.Troubles.Where(i => i.Code == condition.Code);

    private void Start(GrainWorld world)
    {
        world.Silo.Add<IIncidentNotifier>(new NoReceivers());
        world.Silo.Add(StubProxy.Of<IClusterStatus>(static (_, _) => new ClusterSnapshot()));
        world.Silo.Add(new WriteFailureTracker());
        world.Scheduler.After(Period, Evaluate);

        void Evaluate()
        {
            _ = EvaluateAsync(world);
            world.Scheduler.After(Period, Evaluate);
        }
    }

    private async Task EvaluateAsync(GrainWorld world) => _latest = await world.Silo.Grains.GetHealthMonitor().Evaluate();

    private sealed class NoReceivers : IIncidentNotifier
    {
        public IReadOnlySet<long> Publish(
            IReadOnlyList<Incident> incidents, HealthSummary health, Dictionary<string, long[]>? accepted = null) =>
            new HashSet<long>();

        public void SendHeartbeat()
        {
        }
    }
}
