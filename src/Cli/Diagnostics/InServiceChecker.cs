using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Modules.Heads.Gossip;
using OpSync.Silo.Cluster;

namespace OpSync.Cli.Diagnostics;

/// <summary>Runs the checks of <c>doctor --config</c> inside the service, on the settings and nodes that are in effect.</summary>
internal sealed class InServiceChecker(IServiceProvider services) : IServiceChecker
{
    /// <summary>Allows several calls in sequence to time out, and is below the timeouts of the grain call and the CLI.</summary>
    private static readonly TimeSpan RunTimeout = TimeSpan.FromSeconds(45);

    private static readonly TimeSpan GrainTimeout = TimeSpan.FromSeconds(5);

    private readonly TimeProvider _time = services.GetRequiredService<TimeProvider>();
    private readonly IGrainFactory _grains = services.GetRequiredService<IGrainFactory>();

    private ServiceConfig Running => services.GetServices<IHostedService>().OfType<ConfigReloader>().Single().Running;

    private string? Identity => services.GetService<ReloadableOptions<GatewaySettings>>()?.CurrentValue.Identity;

    /// <summary>Leaves the calling grain's scheduler, which would run the checks on one thread.</summary>
    public Task<CheckReport[]> RunAsync() => Task.Run(CheckAsync);

    public CheckReport[] CheckGateway() => Running is { Role: Role.Gateway } config
        ? [.. DeploymentAdvice.Evaluate(config, ResourceLimits.Read()).Select(static c => c.ToReport())]
        : [];

    public PairFingerprints GetFingerprints() => new PairChecks(Running, Identity).GetFingerprints();

    private async Task<CheckReport[]> CheckAsync()
    {
        using CancellationTokenSource deadline = new(RunTimeout, _time);
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(
            deadline.Token, services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        ServiceConfig config = Running with { Postgres = services.GetRequiredService<ServiceConfig>().Postgres };   // no reload
        List<CheckResult> checks = [.. config.Warnings.Select(static w => new CheckResult("configuration", Severity.Notice, w))];
        Dictionary<string, NodeSetup>? nodes = await TryListNodesAsync(stop.Token);
        if (nodes is null) checks.Add(CheckResult.Unknown("nodes' settings", "the status of some nodes is unavailable."));
        ConfigCheckRunner runner = new(config with { Nodes = nodes ?? [] }, _time) { IsInService = true, Identity = Identity };
        await runner.RunAsync(checks, stop.Token);
        if (CheckSiloConnections(config) is { } notice) checks.Add(notice);
        if (CheckHeartbeats(config) is { } mismatch) checks.Add(mismatch);
        return [.. checks.Where(c => !IsCoveredByStatus(c)).Select(LimitSeverity).Select(static c => c.ToReport())];
    }

    /// <summary>Only a notice, because a silo that has just joined is not connected yet.</summary>
    private CheckResult? CheckSiloConnections(ServiceConfig config)
    {
        IEnumerable<string> silos =
            services.GetServices<IHostedService>().OfType<GossipConnections>().SelectMany(static c => c.FindUnconnectedSilos());
        return Incidents.FormatNames(silos) is not { } names ? null : new CheckResult(
            "P2P between silos", Severity.Notice, $"The silo {config.ProcessName} exchanges no gossip with these silos: {names}.",
            "Allow the p2p.listen port between silos, and put the peer IDs of all silos in any allowlist.");
    }

    /// <summary>Only a notice, because a changed file reaches the silos one after another.</summary>
    private CheckResult? CheckHeartbeats(ServiceConfig config)
    {
        IEnumerable<SiloObservation> others = services.GetService<ClusterMonitor>()?.Current.Others ?? [];
        ILookup<bool?, string> silos = others.Where(static s => s.IsAvailable)
            .Select(static s => (s.Name, s.Report?.HasHeartbeat))
            .Append((Name: config.ProcessName, HasHeartbeat: config.Silo.Webhooks.Heartbeat is not null))
            .ToLookup(static s => s.HasHeartbeat, static s => s.Name);
        return !silos.Contains(true) || Incidents.FormatNames(silos[false]) is not { } names ? null : new CheckResult(
            "heartbeat of the silos", Severity.Notice, $"These silos lack alerts.heartbeat, which others have: {names}.",
            "Set it on all silos, because any of them may have to send it.");
    }

    /// <summary>One probe must not fail a healthy service, which may use a proxy, or peers that its file does not list.</summary>
    internal static CheckResult LimitSeverity(CheckResult check) =>
        check is { NeedsAction: true, IsProven: false } ? check with { Level = Severity.Notice } : check;

    internal static bool IsCoveredByStatus(CheckResult check) => check is { IsSkipped: true, IsUnknown: false };

    /// <summary>Returns the responding nodes, including those from commands and DNS; null if a grain does not respond.</summary>
    private async Task<Dictionary<string, NodeSetup>?> TryListNodesAsync(CancellationToken stop)
    {
        try
        {
            string[] names = await _grains.GetNodeRegistry().List().WaitAsync(GrainTimeout, _time, stop);
            NodeSetup?[] setups = await Task.WhenAll(names.Select(FindSetupAsync)).WaitAsync(GrainTimeout, _time, stop);
            return names.Zip(setups).Where(static n => n.Second is not null)
                .ToDictionary(static n => n.First, static n => n.Second!);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is OperationCanceledException)
        {
            return null;
        }
    }

    private async Task<NodeSetup?> FindSetupAsync(string name)
    {
        INodeGrain node = _grains.GetNode(name);
        return await node.GetReport() is { IsSilent: false } ? (await node.GetOverrides())?.Setup : null;
    }
}
