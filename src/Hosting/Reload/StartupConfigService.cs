using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Silo.Chains;

namespace OpSync.Hosting.Reload;

/// <summary>Tells the grains at the start what the configuration names.</summary>
internal sealed class StartupConfigService(
    ServiceConfig plan, ConfigApplier applier, ChainRegistry chains, IGrainFactory grains, TimeProvider time, ILogger<StartupConfigService> log)
    : IHostedService
{
    /// <summary>Time for which a call is made again. A silo that has just died may have the grain, and the others need a
    /// while to notice; the call that waited for it is given up after half a minute.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1), DeferredRetryInterval = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (ChainConfig chain in plan.Chains)
        {
            try
            {
                await RetryAsync(() => applier.ConfigureAsync(chain), cancellationToken);
            }
            catch (IOException e) when (plan.Chains.Count > 1 || chains.Find(chain.Spec.ChainId) is DeferredStoreProxy)
            {
                LogMessages.Warning(log, $"Chain {chain.Name} has to wait for its store, and the rest does not: {e.Message}");
                _ = ConfigureLaterAsync(chain);
            }
        }

        await RetryAsync(ConfigureNodesAsync, cancellationToken);
    }

    /// <summary>Again and again, until its store can be used.</summary>
    private async Task ConfigureLaterAsync(ChainConfig chain)
    {
        using CancellationTokenSource done = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        await Loop.RunPeriodicAsync(
            DeferredRetryInterval, time,
            async stop =>
            {
                await Task.Delay(DeferredRetryInterval, time, stop);
                await applier.ConfigureAgainAsync(chain.Spec.ChainId);
                await done.CancelAsync();
                LogMessages.Note(log, $"Chain {chain.Name} is served, too.");
            },
            static _ => { }, done.Token);
    }

    /// <summary>Does what may be done twice, and again if a silo of the cluster did not answer.</summary>
    private async Task RetryAsync(Func<Task> work, CancellationToken cancellationToken)
    {
        for (long started = time.GetTimestamp(); ;)
        {
            try
            {
                await work().WaitAsync(cancellationToken);
                return;
            }
            catch (Exception e) when (
                e is TimeoutException or OrleansException && plan.Silo.Cluster is not null
                    && time.GetElapsedTime(started) < RetryTimeout)
            {
                LogMessages.Warning(log, $"The cluster does not take this silo's configuration yet. It tries again: {e.Message}");
                await Task.Delay(RetryDelay, time, cancellationToken);
            }
        }
    }

    /// <summary>Nodes that the configuration named before and does not name any more are forgotten.</summary>
    private async Task ConfigureNodesAsync()
    {
        foreach ((string name, NodeSetup node) in plan.Nodes) await applier.SetAsync(name, node);

        // A silo whose configuration names none leaves the nodes to the others.
        if (plan.Role == Role.Silo && plan.Nodes.Count + plan.NodeGroups.Count == 0) return;
        foreach (string name in (await grains.GetNodeRegistry().List()).Except(plan.Nodes.Keys))
        {
            if (!plan.NodeGroups.Any(g => g.Has(name))) await applier.RemoveAsync(name);
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => _stop.CancelAsync();
}
