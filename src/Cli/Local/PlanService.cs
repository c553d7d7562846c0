using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Configuration;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Chains;

namespace OpSync.Cli.Local;

/// <summary>Tells the grains at the start what the configuration names.</summary>
internal sealed class PlanService(
    UpPlan plan, PlanGrains hands, ChainRegistry chains, IGrainFactory grains, TimeProvider time, ILogger<PlanService> log)
    : IHostedService
{
    /// <summary>Time for which a call is made again. A silo that has just died may have the grain, and the others need a
    /// while to notice; the call that waited for it is given up after half a minute.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), LatePause = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (ChainPlan chain in plan.Chains)
        {
            try
            {
                await RepeatAsync(() => hands.ConfigureAsync(chain), cancellationToken);
            }
            catch (IOException e) when (plan.Chains.Count > 1 || chains.Find(chain.Spec.ChainId) is LateStore)
            {
                LogMessages.Warning(log, $"Chain {chain.Name} has to wait for its store, and the rest does not: {e.Message}");
                _ = ConfigureLaterAsync(chain);
            }
        }

        await RepeatAsync(ConfigureNodesAsync, cancellationToken);
    }

    /// <summary>Again and again, until its store can be used.</summary>
    private async Task ConfigureLaterAsync(ChainPlan chain)
    {
        using CancellationTokenSource done = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        await Loop.EveryAsync(
            LatePause, time,
            async stop =>
            {
                await Task.Delay(LatePause, time, stop);
                await hands.ConfigureAgainAsync(chain.Spec.ChainId);
                await done.CancelAsync();
                LogMessages.Note(log, $"Chain {chain.Name} is served, too.");
            },
            static _ => { }, done.Token);
    }

    /// <summary>Does what may be done twice, and again if a silo of the cluster did not answer.</summary>
    private async Task RepeatAsync(Func<Task> work, CancellationToken cancellationToken)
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
                    && time.GetElapsedTime(started) < Patience)
            {
                LogMessages.Warning(log, $"The cluster does not take this silo's configuration yet. It tries again: {e.Message}");
                await Task.Delay(Pause, time, cancellationToken);
            }
        }
    }

    /// <summary>Nodes that the configuration named before and does not name any more are forgotten.</summary>
    private async Task ConfigureNodesAsync()
    {
        foreach ((string name, NodeSetup node) in plan.Nodes) await hands.SetAsync(name, node);

        // A silo whose configuration names none leaves the nodes to the others.
        if (plan.Role == Role.Silo && plan.Nodes.Count + plan.NodeGroups.Count == 0) return;
        foreach (string name in (await grains.GetNodeBook().List()).Except(plan.Nodes.Keys))
        {
            if (!plan.NodeGroups.Any(g => g.Has(name))) await hands.RemoveAsync(name);
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => _stop.CancelAsync();
}
