using System.Text.Json;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Silo.Chains;

namespace OpSync.Hosting.Reload;

/// <summary>Applies the configuration to the grains at startup.</summary>
internal sealed class StartupConfigService(
    ServiceConfig config, ConfigApplier applier, ChainRegistry chains, TimeProvider time, ILogger<StartupConfigService> log)
    : IHostedService
{
    /// <summary>Batches of nodes are configured concurrently, and each queues at most one write at the node registry.</summary>
    private const int BatchesMax = 16;

    private const int NodesPerBatchMin = 32;

    /// <summary>
    /// How long calls are retried. The grain may be on a silo that just died, which the cluster takes a while to detect, and a
    /// call to it times out only after 30 s.
    /// </summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DeferredRetryInterval = TimeSpan.FromSeconds(5);

    /// <summary>How long one of several chains may delay the start, for example because its table is locked.</summary>
    private static readonly TimeSpan ChainTimeout = TimeSpan.FromSeconds(20);

    private readonly CancellationTokenSource _stop = new();

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(config.Chains.Select(chain => ConfigureChainAsync(chain, cancellationToken)));
        try
        {
            await ConfigureNodesAsync(cancellationToken);
        }
        catch (Exception e) when (ConfigApplier.IsDiskFull(e))
        {
            _ = ApplyLaterAsync("The changed node configuration", applier.RetryNodeChangesAsync, e);
        }
    }

    private async Task ConfigureChainAsync(ChainConfig chain, CancellationToken cancellationToken)
    {
        try
        {
            Task configuring = RetryAsync(() => applier.ConfigureAsync(chain), cancellationToken);
            await (config.Chains.Count > 1 ? configuring.WaitAsync(ChainTimeout, time, cancellationToken) : configuring);
        }
        catch (Exception e) when (ConfigApplier.IsDiskFull(e) || CanStartWithout(chain, e))
        {
            _ = ApplyLaterAsync($"Chain {chain.Name}", () => applier.ConfigureAgainAsync(chain.Spec.ChainId), e);
        }
    }

    private bool CanStartWithout(ChainConfig chain, Exception fault) => config.Chains.Count > 1
        ? TransientErrors.IsTransient(fault) || fault is JsonException
        : fault is IOException && chains.Find(chain.Spec.ChainId) is DeferredStoreProxy;

    /// <summary>Retries a part of the configuration until its store is available. Logs each type of failure once.</summary>
    private async Task ApplyLaterAsync(string subject, Func<Task> apply, Exception first)
    {
        HashSet<Type> logged = [];
        OnFailure(first);
        using CancellationTokenSource done = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        await Loop.RunPeriodicAsync(
            DeferredRetryInterval, time,
            async stop =>
            {
                await Task.Delay(DeferredRetryInterval, time, stop);
                await apply();
                await done.CancelAsync();
                LogMessages.Note(log, $"{subject} is no longer waiting for its store.");
            },
            OnFailure, done.Token);

        void OnFailure(Exception e)
        {
            Exception cause = e is IOException ? e : e.GetBaseException();
            if (logged.Add(cause.GetType())) LogMessages.Warning(log, $"{subject} is waiting for its store: {cause.Message}");
        }
    }

    /// <summary>Runs an idempotent operation, retrying if a silo does not respond. The caller handles a failed store.</summary>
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
                TransientErrors.IsTransient(e) && e is not IOException && config.Silo.Cluster is not null
                    && time.GetElapsedTime(started) < RetryTimeout)
            {
                LogMessages.Warning(log, $"Failed to apply this silo's configuration to the cluster; retrying: {e.Message}");
                await Task.Delay(RetryDelay, time, cancellationToken);
            }
        }
    }

    /// <summary>Configures the nodes, and removes those that are no longer in the configuration.</summary>
    /// <remarks>Each step has its own retries, so that a timeout late in a slow start neither repeats nor fails it.</remarks>
    private async Task ConfigureNodesAsync(CancellationToken cancellationToken)
    {
        // A silo with no configured nodes leaves node management to the other silos.
        if (config.Role == Role.Silo && config.Nodes.Count + config.NodeGroups.Count == 0) return;

        IEnumerable<Func<Task>> settings = config.Nodes.Select(n => WithRetries(() => applier.SetAsync(n.Key, n.Value)));
        int batchSize = Math.Max(NodesPerBatchMin, (config.Nodes.Count + BatchesMax - 1) / BatchesMax);
        List<string> removed = [];
        await RetryAsync(
            async () => removed = await applier.FindRegisteredAsync(name => applier.IsObsoleteAsync(config, name)),
            cancellationToken);
        IEnumerable<(string, NodeSetup?)> all =
            config.Nodes.Keys.Concat(removed).Select(name => (name, config.Nodes.GetValueOrDefault(name)));
        await ConfigApplier.RunAllAsync(
        [
            WithRetries(() => applier.AssignClientsAsync(all)),
            () => Task.WhenAll(settings.Chunk(batchSize).Select(ConfigApplier.RunAllAsync)),
            .. removed.Select(name => WithRetries(() => applier.RemoveAsync(name))),
        ]);

        Func<Task> WithRetries(Func<Task> step) => () => RetryAsync(step, cancellationToken);
    }

    public Task StopAsync(CancellationToken cancellationToken) => _stop.CancelAsync();
}
