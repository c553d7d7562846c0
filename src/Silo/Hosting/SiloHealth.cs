using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts;
using OpSync.Contracts.Serving;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Hosting;

/// <summary>Liveness and readiness checks of a silo. Thread-safe.</summary>
public sealed class SiloHealth
{
    private static readonly TimeSpan AliveTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(3);

    private readonly PendingCalls _calls = new();
    private readonly ChainRegistry _chains;
    private readonly IServiceProvider _services;
    private readonly SwarmHolder _swarm;
    private readonly SiloSettings _settings;
    private readonly IGrainFactory _grains;
    private readonly IHostApplicationLifetime _lifetime;
    private readonly TimeProvider _time;

    internal SiloHealth(IServiceProvider services)
    {
        _services = services;
        _chains = services.GetRequiredService<ChainRegistry>();
        _swarm = services.GetRequiredService<SwarmHolder>();
        _settings = services.GetRequiredService<SiloSettings>();
        _grains = services.GetRequiredService<IGrainFactory>();
        _lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        _time = services.GetRequiredService<TimeProvider>();
    }

    /// <summary>
    /// Liveness check: returns problems that a restart would fix. Passes if this silo can activate a grain and call it; stores
    /// and other silos are not checked. Fails during shutdown, which a failed component may have triggered.
    /// </summary>
    public async Task<IReadOnlyList<string>> CheckAliveAsync()
    {
        if (_lifetime.ApplicationStopping.IsCancellationRequested) return ["stopping"];
        string? problem = await ProbeAsync(_grains.GetNewReader(_time).Ping, AliveTimeout).ConfigureAwait(false);
        return problem is null ? [] : [$"the grains: {problem}"];
    }

    /// <summary>
    /// Readiness check: returns reasons not to send work to this silo. Passes if the silo is not stopping, is a cluster member,
    /// its swarm is listening, and every store is responsive and writable.
    /// </summary>
    public Task<IReadOnlyList<string>> CheckReadyAsync() => CheckAsync(mustBeWritable: true);

    /// <summary>
    /// Readiness check for reads. A full or read-only store passes, because it can still serve peers. An unavailable store also
    /// passes if another store responds, because failing would remove the silo from all chains.
    /// </summary>
    public Task<IReadOnlyList<string>> CheckReadsAsync() => CheckAsync(mustBeWritable: false);

    private async Task<IReadOnlyList<string>> CheckAsync(bool mustBeWritable)
    {
        List<string> problems = [];
        if (_lifetime.ApplicationStopping.IsCancellationRequested) problems.Add("stopping");
        if (SiloOrleans.MembershipProblem(_services) is { } outside) problems.Add(outside);
        if (!_swarm.IsReady) problems.Add("the swarm has not started");
        else if (_swarm.Value.ListenAddresses.Count() < _settings.Listen.Count) problems.Add("the swarm is not listening");
        Task<string?>[] stores = [.. _chains.Chains.Select(c => CheckStoreAsync(c, mustBeWritable))];
        await foreach (Task<string?> store in Task.WhenEach(stores).ConfigureAwait(false))
        {
            // Do not wait for the other stores: the probe may time out first.
            if (await store.ConfigureAwait(false) is null && !mustBeWritable) return problems;
        }

        return [.. problems, .. (await Task.WhenAll(stores).ConfigureAwait(false)).OfType<string>()];
    }

    private async Task<string?> CheckStoreAsync(ServedChain chain, bool mustBeWritable)
    {
        string? full = null;
        string? problem = await ProbeAsync(ReadUsageAsync, StoreTimeout).ConfigureAwait(false);
        if (mustBeWritable) problem ??= full;
        return problem is null ? null : $"store of chain {chain.Spec.ChainId}: {problem}";

        async Task ReadUsageAsync()
        {
            StoreUsage usage = await _calls.JoinOrStartAsync(
                chain.Spec.ChainId, () => chain.Store.GetUsageAsync(CancellationToken.None).AsTask()).ConfigureAwait(false);
            full = usage.Problem;
        }
    }

    /// <summary>Runs a probe. Returns null on success, or an error message that reveals no internals.</summary>
    private async Task<string?> ProbeAsync(Func<Task> call, TimeSpan timeout)
    {
        try
        {
            await call().WaitAsync(timeout, _time).ConfigureAwait(false);
            return null;
        }
        catch (TimeoutException)
        {
            return $"no response within {timeout.TotalSeconds:F0} s";
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return "failed; see the log";
        }
    }
}
