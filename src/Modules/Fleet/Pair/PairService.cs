using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Grains;
using OpSync.Silo.Hosting;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Polls the other instance of the HA pair, starts the heartbeats, and hands the clients over at shutdown.</summary>
internal sealed class PairService(
    IPairLink link, PairView view, PairHeartbeats heartbeats, PairHeartbeatSender sender, SiloSettings settings,
    TimeProvider time, ILogger<PairService> log)
    : BackgroundService, IHostedLifecycleService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private bool _hasStarted;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _hasStarted = true;
        return Task.CompletedTask;
    }

    /// <summary>Runs before any service stops. A silo of a cluster moves its nodes to the other silos instead.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        // An instance that fails during startup must not pass for one that is restarting as planned.
        if (link.Address is not { } address || settings.Cluster is not null || !_hasStarted) return;

        // Suspend first, because the other instance drives as soon as it has the request.
        TaskCompletionSource resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        view.Suspension = resumed.Task;
        string? problem = await link.HandOverAsync().ConfigureAwait(false);

        // An instance that has announced its own stop still accepts the request, but no longer drives any client.
        if (view.GetSnapshot().StoppedFor is not null) problem ??= "it is stopping too";
        if (problem is not null)
        {
            resumed.SetResult();
            Log.PairHandoverFailed(log, address, problem);
        }
        else
        {
            Log.PairHandedOver(log, address);
        }
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A heartbeat would reach only one silo of a cluster, which drives only some of the clients.
        if (settings.Cluster is null) sender.Start(stoppingToken);
        return Loop.RunPeriodicAsync(Period, time, PollAsync, e => SharedLog.Failed(log, nameof(PairService), e), stoppingToken);
    }

    private async Task PollAsync(CancellationToken stop)
    {
        view.SetOtherRestarted(heartbeats.HasOtherRestarted);
        long requestedAt = time.GetTimestamp();
        view.OnPolled(await link.GetNodesAsync().WaitAsync(stop).ConfigureAwait(false), requestedAt);
    }
}
