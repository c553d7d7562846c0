using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Grains;
using OpSync.Silo.Hosting;

namespace OpSync.Silo.Cluster;

/// <summary>Moves grains to other silos when this silo stops, or lacks the store or a chain that another silo has.</summary>
/// <remarks>
/// Node and head grains migrate with their memory. Other grains are deactivated, and reload their state on their next silo.
/// <see cref="HealthySiloDirector"/> selects the destinations.
/// </remarks>
internal sealed class SiloEvacuator(
    ClusterMonitor cluster, LocalActivations activations, ChainWakeUpService wakeUp, IHostApplicationLifetime lifetime,
    ChainPlacementFilter chains, [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time, ILogger<SiloEvacuator> log)
    : BackgroundService, IHostedLifecycleService
{
    /// <summary>Maximum wait for grains to leave. A grain finishes its current call first, which may hang on the store.</summary>
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(2);

    private static readonly DeactivationReason Evacuation =
        new(DeactivationReasonCode.ApplicationRequested, "This silo is stopping, or lacks the database or the chain.");

    private bool _isEvacuating;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Runs before any service stops. Nodes thus receive gossiped blocks until they have moved, and a service that waits for the
    /// database cannot use up the shutdown timeout first.
    /// </summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested || cluster.Current.Others.Count == 0) return;
        if (cluster.Current.Others.Any(static s => s.IsAvailable)) await HandOverAsync(cancellationToken).ConfigureAwait(false);

        // The periodic probes do not show an outage that has just begun.
        bool hasStore = cluster.Current.HasStore && await cluster.ProbeStoreAsync(cancellationToken).ConfigureAwait(false);
        if (!hasStore) Log.StoppingWithoutDatabase(log);
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => cluster.RunWithOtherSilosAsync(
        ClusterMonitor.Period, CheckAsync, e => SharedLog.Failed(log, nameof(SiloEvacuator), e), stoppingToken);

    private static bool Migrates(IGrainContext grain) =>
        grain.GrainId.Type == LocalActivations.NodeType || grain.GrainId.Type == LocalActivations.HeadType;

    private async Task HandOverAsync(CancellationToken cancellationToken)
    {
        // Placement avoids a stopping silo, but the host announces the shutdown only after this step.
        lifetime.StopApplication();
        IGrainContext[] grains = [.. activations.All.Where(Migrates)];
        await MoveAsync(grains, cancellationToken).ConfigureAwait(false);
        foreach (IGrainContext late in grains.Where(static g => !g.Deactivated.IsCompleted))
        {
            Log.HandoverTimedOut(log, late.GrainId);
        }
    }

    private async Task CheckAsync(CancellationToken stop)
    {
        bool mustEvacuate = cluster.Current.MustEvacuate;
        if (mustEvacuate && !_isEvacuating) Log.SiloEvacuating(log);
        _isEvacuating = mustEvacuate;
        if (!mustEvacuate && !chains.DoSilosDiffer) return;

        IGrainContext[] grains = [.. activations.All.Where(grain => mustEvacuate || chains.IsMisplaced(grain.GrainId))];
        if (grains.Length == 0) return;
        await MoveAsync(grains, stop).ConfigureAwait(false);
        wakeUp.Begin();
    }

    private async Task MoveAsync(ICollection<IGrainContext> grains, CancellationToken cancellationToken)
    {
        foreach (IGrainContext grain in grains)
        {
            // Orleans would also migrate a state that was never read, and the grain would arrive with an empty document.
            if (Migrates(grain) && activations.HasLoadedState(grain)) grain.Migrate(requestContext: [], CancellationToken.None);
            else grain.Deactivate(Evacuation, CancellationToken.None);
        }

        await Task.WhenAll(grains.Select(static g => g.Deactivated)).WaitAsync(LeaveTimeout, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
