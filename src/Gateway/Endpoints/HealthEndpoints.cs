using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Endpoints;

/// <summary>Probes. Alive: grains carry out calls, a new one too, where they are in this process. Ready: every chain's grain and
/// store answer, and the process is not about to stop. Ready for reads: a silo answers. A full or silent database makes no
/// gateway unready for reads: what is known without it, and the means against it, must stay within reach.</summary>
internal static class HealthEndpoints
{
    private static readonly TimeSpan AliveTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(3);

    public static void Map(IEndpointRouteBuilder routes)
    {
        // No caller's requests may have a probe refused, which would restart a process that is well; but whoever asks, one look at a time is taken.
        routes.MapGet("/healthz", AliveAsync).AllowAnonymous().DisableRateLimiting().Produces<HealthJson>().Produces<HealthJson>(StatusCodes.Status503ServiceUnavailable)
            .WithTags("health").WithName("healthz").WithSummary("Alive: a restart would not help.");
        routes.MapGet("/readyz", ReadyAsync).AllowAnonymous().DisableRateLimiting().Produces<HealthJson>().Produces<HealthJson>(StatusCodes.Status503ServiceUnavailable)
            .WithTags("health").WithName("readyz").WithSummary("Ready: every chain and its store answer.");
        routes.MapGet("/readyz/reads", ReadsAsync).AllowAnonymous().DisableRateLimiting()
            .Produces<HealthJson>().Produces<HealthJson>(StatusCodes.Status503ServiceUnavailable)
            .WithTags("health").WithName("readsReady")
            .WithSummary("Ready for reads: what is known is told, whether or not the stores take changes. For load balancers.");
    }

    private static async Task<IResult> AliveAsync(
        HealthProbes probes, GatewaySettings settings, GatewayChains chains, IGrainFactory grains, TimeProvider time,
        IHostApplicationLifetime lifetime) =>
        ToResult(Stopping(lifetime) is { Length: > 0 } stopping ? stopping   // a part of it may have failed
            : await probes.Alive.RunAsync(() => ProbeAliveAsync(settings, chains, grains, time)));

    private static async Task<string[]> ProbeAliveAsync(GatewaySettings settings, GatewayChains chains, IGrainFactory grains, TimeProvider time) =>
        settings.Cluster is null && chains.All is not []
            && await ProbeAsync(
                () => Task.WhenAll(AnyAsync(chains, c => grains.GetChain(c).GetReport()), grains.GetNewReader(time).Ping()),
                AliveTimeout, time)
                is { } problem
            ? [$"the grains: {problem}"]
            : [];

    private static async Task<IResult> ReadyAsync(HealthProbes probes, GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime, Outages outages) =>
        ToResult(outages.Current is { } outage ? [outage.Text] : await probes.Ready.RunAsync(() => ProbeReadyAsync(chains, grains, time, lifetime)));

    private static async Task<string[]> ProbeReadyAsync(GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime)
    {
        string?[] found = await Task.WhenAll(
            chains.All.SelectMany(c => new[] { ProbeGrainAsync(c, grains, time), ProbeStoreAsync(c, grains, time) }));
        return [.. Stopping(lifetime), .. found.OfType<string>()];
    }

    private static async Task<IResult> ReadsAsync(
        HealthProbes probes, GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime,
        Outages outages) =>
        ToResult(outages.Current is { What: UnavailableComponent.Silos, IsConfirmed: true } outage
            ? [outage.Text] : await probes.Reads.RunAsync(() => ProbeReadsAsync(chains, grains, time, lifetime)));

    private static async Task<string[]> ProbeReadsAsync(
        GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime)
    {
        string[] stopping = Stopping(lifetime);
        if (chains.All is []) return stopping;
        OutageFilter.IsProbe = true;   // a silent database refuses other calls of readers

        // In an upgrade, a gateway is of use once a silo understands its calls. Those of heads are among the newest.
        string? failure = await ProbeAsync(
            () => AnyAsync(chains, c => Task.WhenAll(grains.GetReader(c).Ping(), grains.GetHeads(c).GetReport())), ReadyTimeout,
            time);
        return [.. stopping, .. failure is null ? [] : new[] { $"the silos: {failure}" }];
    }

    /// <summary>Ends well once one chain has answered. The trouble of one chain must not have the process restarted, or keep
    /// callers from the others.</summary>
    private static async Task AnyAsync(GatewayChains chains, Func<ulong, Task> invoke)
    {
        Task[] calls = [.. chains.All.Select(c => invoke(c.ChainId))];
        await foreach (Task call in Task.WhenEach(calls))
        {
            if (call.IsCompletedSuccessfully) return;
        }

        await calls[0];
    }

    private static string[] Stopping(IHostApplicationLifetime lifetime) =>
        lifetime.ApplicationStopping.IsCancellationRequested ? ["stopping"] : [];

    private static async Task<string?> ProbeGrainAsync(GatewayChain chain, IGrainFactory grains, TimeProvider time)
    {
        string? failure = await ProbeAsync(() => grains.GetChain(chain.ChainId).GetReport(), ReadyTimeout, time);
        return failure is null ? null : $"{chain.Name}: {failure}";
    }

    private static async Task<string?> ProbeStoreAsync(GatewayChain chain, IGrainFactory grains, TimeProvider time)
    {
        string? full = null;
        string? broken = await ProbeAsync(
            async () => full = (await grains.GetPruner(chain.ChainId).Reconcile()).Problem, ReadyTimeout, time);
        return (broken ?? full) is { } reason ? $"store of {chain.Name}: {reason}" : null;
    }

    /// <summary>What is wrong, in words that tell nothing of the inside, or null.</summary>
    private static async Task<string?> ProbeAsync(Func<Task> call, TimeSpan timeout, TimeProvider time)
    {
        try
        {
            await call().WaitAsync(timeout, time);
            return null;
        }
        catch (TimeoutException)
        {
            return $"no answer within {timeout.TotalSeconds:F0} s";
        }
        catch (Exception e) when (UnavailableErrors.Is(e) || e is InvalidOperationException or ArgumentException)
        {
            return "fails; see the log";
        }
    }

    public static IResult ToResult(IReadOnlyList<string> problems) => TypedResults.Json(
        new HealthJson { Ok = problems.Count == 0, Problems = [.. problems] }, GatewayJson.Default.HealthJson,
        statusCode: problems.Count == 0 ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
}

/// <summary>Looks at how the service is, one of a kind at a time: who asks meanwhile gets the same answer.</summary>
internal sealed class HealthProbes
{
    public Probe Alive { get; } = new();

    public Probe Ready { get; } = new();

    public Probe Reads { get; } = new();

    /// <remarks>Thread-safe.</remarks>
    internal sealed class Probe
    {
        private readonly Lock _lock = new();
        private Task<string[]> _last = Task.FromResult<string[]>([]);

        /// <summary>What is not well, as the look under way finds it, or else a new one.</summary>
        public Task<string[]> RunAsync(Func<Task<string[]>> probe)
        {
            lock (_lock) return _last.IsCompleted ? _last = probe() : _last;
        }
    }
}
