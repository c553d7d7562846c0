using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Endpoints;

/// <summary>
/// Health probes. Liveness: in-process grains, including a newly activated one, respond. Readiness: every chain's grain and store
/// respond, and the process is not stopping. Read readiness: a silo responds. A full or unresponsive database does not affect
/// read readiness, so that cached data and the routes for fixing the problem stay reachable.
/// </summary>
internal static class HealthEndpoints
{
    private static readonly TimeSpan AliveTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ChainResponseExpected = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(3);

    public static void Map(IEndpointRouteBuilder routes)
    {
        // Probes are not rate limited, because a rejected probe would restart a healthy process. Concurrent probes are coalesced
        // instead.
        routes.MapGet("/healthz", AliveAsync).AllowAnonymous().DisableRateLimiting()
            .Produces<HealthJson>().Produces<HealthJson>(StatusCodes.Status503ServiceUnavailable)
            .WithTags("health").WithName("healthz").WithSummary("Liveness probe: succeeds unless a restart would help.");
        routes.MapGet("/readyz", ReadyAsync).AllowAnonymous().DisableRateLimiting()
            .Produces<HealthJson>().Produces<HealthJson>(StatusCodes.Status503ServiceUnavailable)
            .WithTags("health").WithName("readyz").WithSummary("Readiness probe: succeeds if every chain and its store respond.");
        routes.MapGet("/readyz/reads", ReadsAsync).AllowAnonymous().DisableRateLimiting()
            .Produces<HealthJson>().Produces<HealthJson>(StatusCodes.Status503ServiceUnavailable)
            .WithTags("health").WithName("readsReady")
            .WithSummary("Readiness probe for load balancers: succeeds if reads work, even if the stores reject writes.");
    }

    private static async Task<IResult> AliveAsync(
        HealthProbes probes, GatewaySettings settings, GatewayChains chains, IGrainFactory grains, TimeProvider time,
        IHostApplicationLifetime lifetime) =>
        ToResult(Stopping(lifetime) is { Length: > 0 } stopping ? stopping   // a component may have failed
            : await probes.Alive.GetAsync(() => ProbeAliveAsync(settings, chains, grains, time)));

    private static async Task<string[]> ProbeAliveAsync(
        GatewaySettings settings, GatewayChains chains, IGrainFactory grains, TimeProvider time) =>
        settings.Cluster is null && chains.All is not []
            && await ProbeAsync(
                () => Task.WhenAll(ProbeChainsAsync(chains, grains, time), grains.GetNewReader(time).Ping()),
                AliveTimeout, time)
                is { } problem
            ? [$"the grains: {problem}"]
            : [];

    /// <summary>
    /// Succeeds if a chain's grain responds, or waits for an unavailable database. A process that is restarted then could not
    /// start, and its clients would stall.
    /// </summary>
    private static async Task ProbeChainsAsync(GatewayChains chains, IGrainFactory grains, TimeProvider time)
    {
        Task response = AnyAsync(chains, c => grains.GetChain(c).GetReport());
        await response.WaitAsync(ChainResponseExpected, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (response.IsCompletedSuccessfully) return;
        Task<HealthSummary> health = grains.GetHealthMonitor().Evaluate();
        await ((Task)health).WaitAsync(ReadyTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Incident[] open = health.IsCompletedSuccessfully ? (await health).Troubles : [];
        if (!open.Any(static i => i.Code == Conditions.DatabaseUnavailable.Code)) await response;
    }

    private static async Task<IResult> ReadyAsync(
        HealthProbes probes, GatewayChains chains, IGrainFactory grains,
        TimeProvider time, IHostApplicationLifetime lifetime, Outages outages) =>
        ToResult(outages.Current is { } outage
            ? [outage.Text]
            : await probes.Ready.GetAsync(() => ProbeReadyAsync(probes.Calls, chains, grains, time, lifetime)));

    private static async Task<string[]> ProbeReadyAsync(
        PendingCalls calls, GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime)
    {
        string?[] found = await Task.WhenAll(chains.All.SelectMany(
            c => new[] { ProbeGrainAsync(calls, c, grains, time), ProbeStoreAsync(calls, c, grains, time) }));
        return [.. Stopping(lifetime), .. found.OfType<string>()];
    }

    private static async Task<IResult> ReadsAsync(
        HealthProbes probes, GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime,
        Outages outages) =>
        ToResult(outages.Current is { What: UnavailableComponent.Silos, IsConfirmed: true } outage
            ? [outage.Text]
            : await probes.Reads.GetAsync(() => ProbeReadsAsync(chains, grains, time, lifetime, outages)));

    private static async Task<string[]> ProbeReadsAsync(
        GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime, Outages outages)
    {
        string[] stopping = Stopping(lifetime);
        if (chains.All is []) return stopping;
        OutageFilter.IsProbe = true;   // bypass the filter that rejects reads during a database outage

        string? failure = await ProbeAsync(() => AnyAsync(chains, CallAsync), ReadyTimeout, time);
        return [.. stopping, .. failure is null ? [] : new[] { $"the silos: {failure}" }];

        // If the head grain's silo is lost during a database outage, no other silo can activate it.
        Task CallAsync(ulong chain) => outages.Current is { What: UnavailableComponent.Database }
            ? grains.GetReader(chain).Ping()
            : Task.WhenAll(grains.GetReader(chain).Ping(), grains.GetHeads(chain).GetReport());
    }

    /// <summary>
    /// Succeeds once any chain responds. One failing chain must not cause a restart or cut off access to the others.
    /// </summary>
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

    private static async Task<string?> ProbeGrainAsync(
        PendingCalls calls, GatewayChain chain, IGrainFactory grains, TimeProvider time)
    {
        string? failure = await ProbeAsync(
            () => calls.JoinOrStartAsync(chain.ChainId, grains.GetChain(chain.ChainId).GetReport), ReadyTimeout, time);
        return failure is null ? null : $"{chain.Name}: {failure}";
    }

    private static async Task<string?> ProbeStoreAsync(
        PendingCalls calls, GatewayChain chain, IGrainFactory grains, TimeProvider time)
    {
        string? full = null;
        string? broken = await ProbeAsync(
            async () => full = (await calls.JoinOrStartAsync(chain.ChainId, grains.GetPruner(chain.ChainId).Reconcile)).Problem,
            ReadyTimeout, time);
        return (broken ?? full) is { } reason ? $"store of {chain.Name}: {reason}" : null;
    }

    /// <summary>Returns a failure description without internal details, or null on success.</summary>
    private static async Task<string?> ProbeAsync(Func<Task> call, TimeSpan timeout, TimeProvider time)
    {
        try
        {
            await call().WaitAsync(timeout, time);
            return null;
        }
        catch (TimeoutException)
        {
            return $"no response within {timeout.TotalSeconds:F0} s";
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is InvalidOperationException or ArgumentException)
        {
            return "failed; see the log";
        }
    }

    public static IResult ToResult(IReadOnlyList<string> problems) => TypedResults.Json(
        new HealthJson { Ok = problems.Count == 0, Problems = [.. problems] }, RedactedJson.TypeInfo<HealthJson>(),
        statusCode: problems.Count == 0 ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
}

/// <summary>Runs at most one probe of each kind at a time. Concurrent callers share its result.</summary>
internal sealed class HealthProbes(TimeProvider time)
{
    public AsyncCache<string[]> Alive { get; } = new(time) { AgeMax = TimeSpan.Zero };

    public AsyncCache<string[]> Ready { get; } = new(time) { AgeMax = TimeSpan.Zero };

    public AsyncCache<string[]> Reads { get; } = new(time) { AgeMax = TimeSpan.Zero };

    /// <summary>The calls of the readiness probe, which may outlast it.</summary>
    public PendingCalls Calls { get; } = new();
}
