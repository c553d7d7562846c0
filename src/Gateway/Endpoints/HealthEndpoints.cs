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
        HealthLooks looks, GatewaySettings settings, GatewayChains chains, IGrainFactory grains, TimeProvider time,
        IHostApplicationLifetime lifetime) =>
        Answer(Stopping(lifetime) is { Length: > 0 } stopping ? stopping   // a part of it may have failed
            : await looks.Alive.TakeAsync(() => LookAliveAsync(settings, chains, grains, time)));

    private static async Task<string[]> LookAliveAsync(GatewaySettings settings, GatewayChains chains, IGrainFactory grains, TimeProvider time) =>
        settings.Cluster is null && chains.All is not []
            && await ProbeAsync(
                () => Task.WhenAll(AnyAsync(chains, c => grains.GetChain(c).GetReport()), grains.GetNewReader(time).Ping()),
                AliveTimeout, time)
                is { } problem
            ? [$"the grains: {problem}"]
            : [];

    private static async Task<IResult> ReadyAsync(HealthLooks looks, GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime, Outages outages) =>
        Answer(outages.Current is { } outage ? [outage.Text] : await looks.Ready.TakeAsync(() => LookReadyAsync(chains, grains, time, lifetime)));

    private static async Task<string[]> LookReadyAsync(GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime)
    {
        string?[] found = await Task.WhenAll(
            chains.All.SelectMany(c => new[] { LookAtGrainAsync(c, grains, time), LookAtStoreAsync(c, grains, time) }));
        return [.. Stopping(lifetime), .. found.OfType<string>()];
    }

    private static async Task<IResult> ReadsAsync(
        HealthLooks looks, GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime,
        Outages outages) =>
        Answer(outages.Current is { What: Missing.Silos, IsCertain: true } outage
            ? [outage.Text] : await looks.Reads.TakeAsync(() => LookReadsAsync(chains, grains, time, lifetime)));

    private static async Task<string[]> LookReadsAsync(
        GatewayChains chains, IGrainFactory grains, TimeProvider time, IHostApplicationLifetime lifetime)
    {
        string[] stopping = Stopping(lifetime);
        if (chains.All is []) return stopping;
        OutageFilter.IsLook = true;   // a silent database refuses other calls of readers

        // In an upgrade, a gateway is of use once a silo understands its calls. Those of heads are among the newest.
        string? silent = await ProbeAsync(
            () => AnyAsync(chains, c => Task.WhenAll(grains.GetReader(c).Ping(), grains.GetHeads(c).GetReport())), ReadyTimeout,
            time);
        return [.. stopping, .. silent is null ? [] : new[] { $"the silos: {silent}" }];
    }

    /// <summary>Ends well once one chain has answered. The trouble of one chain must not have the process restarted, or keep
    /// callers from the others.</summary>
    private static async Task AnyAsync(GatewayChains chains, Func<ulong, Task> ask)
    {
        Task[] calls = [.. chains.All.Select(c => ask(c.ChainId))];
        await foreach (Task call in Task.WhenEach(calls))
        {
            if (call.IsCompletedSuccessfully) return;
        }

        await calls[0];
    }

    private static string[] Stopping(IHostApplicationLifetime lifetime) =>
        lifetime.ApplicationStopping.IsCancellationRequested ? ["stopping"] : [];

    private static async Task<string?> LookAtGrainAsync(GatewayChain chain, IGrainFactory grains, TimeProvider time)
    {
        string? silent = await ProbeAsync(() => grains.GetChain(chain.ChainId).GetReport(), ReadyTimeout, time);
        return silent is null ? null : $"{chain.Name}: {silent}";
    }

    private static async Task<string?> LookAtStoreAsync(GatewayChain chain, IGrainFactory grains, TimeProvider time)
    {
        string? full = null;
        string? broken = await ProbeAsync(
            async () => full = (await grains.GetStoreKeeper(chain.ChainId).Look()).Problem, ReadyTimeout, time);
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
        catch (Exception e) when (Absence.Is(e) || e is InvalidOperationException or ArgumentException)
        {
            return "fails; see the log";
        }
    }

    public static IResult Answer(IReadOnlyList<string> problems) => TypedResults.Json(
        new HealthJson { Ok = problems.Count == 0, Problems = [.. problems] }, GatewayJson.Default.HealthJson,
        statusCode: problems.Count == 0 ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
}

/// <summary>Looks at how the service is, one of a kind at a time: who asks meanwhile gets the same answer.</summary>
internal sealed class HealthLooks
{
    public Look Alive { get; } = new();

    public Look Ready { get; } = new();

    public Look Reads { get; } = new();

    /// <remarks>Thread-safe.</remarks>
    internal sealed class Look
    {
        private readonly Lock _lock = new();
        private Task<string[]> _last = Task.FromResult<string[]>([]);

        /// <summary>What is not well, as the look under way finds it, or else a new one.</summary>
        public Task<string[]> TakeAsync(Func<Task<string[]>> look)
        {
            lock (_lock) return _last.IsCompleted ? _last = look() : _last;
        }
    }
}
