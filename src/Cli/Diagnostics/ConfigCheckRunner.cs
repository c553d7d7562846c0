using System.Globalization;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Http;

namespace OpSync.Cli.Diagnostics;

/// <summary>Runs all checks of a valid configuration, both for <c>doctor --config</c> and inside the running service.</summary>
internal sealed class ConfigCheckRunner(ServiceConfig serviceConfig, TimeProvider time)
{
    /// <summary>Delay before a node with a stale head is probed again.</summary>
    public TimeSpan RecheckDelay { get; init; } = NodeChecks.RecheckDelay;

    /// <summary>True to send a test notification to alert receivers.</summary>
    public bool SendsAlert { get; init; }

    /// <inheritdoc cref="ConfigChecks.IsInService"/>
    public bool IsInService { get; init; }

    /// <inheritdoc cref="ConfigChecks.IsServiceRunning"/>
    public bool IsServiceRunning { get; private set; }

    /// <summary>The service's peer ID, or null if it is unknown.</summary>
    public string? Identity { get; init; }

    /// <param name="checks">Receives the results.</param>
    /// <param name="cancellationToken">Inside the service, it does not throw, and unfinished checks become unknown.</param>
    public async Task RunAsync(List<CheckResult> checks, CancellationToken cancellationToken)
    {
        CertificateExpiryTracker certificates = new(time);
        using ClockSkewHandler clock = new(time, new OutboundHttpHandler(time, certificates));
        using JsonRpcClient rpc = new(time, Keys(serviceConfig), clock);

        // A node of the running service may be paused, so it must not even receive an empty payload call.
        NodeProber prober = new(rpc, time, url => IsInService || !MayDrive(serviceConfig, url));
        CheckDeadline deadline = new(IsInService, cancellationToken);
        ConfigChecks configChecks =
            new(serviceConfig, prober, time, RecheckDelay, SendsAlert, deadline) { IsInService = IsInService };
        checks.AddRange(await configChecks.RunAsync(cancellationToken));
        IsServiceRunning = configChecks.IsServiceRunning;
        checks.AddRange(DeploymentAdvice.Evaluate(serviceConfig, ResourceLimits.Read()));
        if (serviceConfig.Role != Role.Gateway)
        {
            if (serviceConfig.Postgres is { } postgres)
            {
                IEnumerable<CheckResult> ofDatabase = await deadline.RunManyAsync(
                    DatabaseChecks.About,
                    async () => await DatabaseChecks.RunAsync(postgres, serviceConfig, cancellationToken));
                checks.AddRange(ofDatabase.Select(static c => c with { IsProven = true }));
            }

            if (serviceConfig.Silo.Pair is not null && (IsInService || IsServiceRunning))
            {
                PairChecks pair = new(serviceConfig, Identity);
                checks.AddRange(await deadline.RunManyAsync("HA pair", () => pair.RunAsync(time)));
            }

            checks.AddRange(
                await CheckBlockSupplyAsync(serviceConfig, prober.Results, time, deadline, IsInService, cancellationToken));
            checks.AddRange(await new MethodAdvice(serviceConfig, prober).RunAsync(deadline, cancellationToken));
            if (!IsInService) checks.AddRange(await new GossipChecks(serviceConfig, rpc, time).RunAsync(cancellationToken));
        }

        checks.AddRange(certificates.Expiring.Select(static c => new CheckResult(
            $"certificate of {c.Whose}", Severity.Warning, string.Create(
                CultureInfo.InvariantCulture, $"The certificate expires on {c.Ends.UtcDateTime:yyyy-MM-dd}."),
            "Renew it before then.")));
        if (clock.Evaluate() is { } clockCheck) checks.Add(clockCheck);
    }

    /// <summary>Checks each chain's backfill and gossip. <c>init</c> runs this on the file that it wrote.</summary>
    public static Task<IReadOnlyList<CheckResult>> CheckBlockSupplyAsync(
        ServiceConfig config, IReadOnlyDictionary<Uri, ProbedNode> probed, TimeProvider time,
        CancellationToken cancellationToken) =>
        CheckBlockSupplyAsync(
            config, probed, time, new CheckDeadline(isEnabled: false, cancellationToken), isInService: false, cancellationToken);

    private static async Task<IReadOnlyList<CheckResult>> CheckBlockSupplyAsync(
        ServiceConfig config, IReadOnlyDictionary<Uri, ProbedNode> probed, TimeProvider time, CheckDeadline deadline,
        bool isInService, CancellationToken cancellationToken)
    {
        using OutboundHttpHandler http = new(time);
        using JsonRpcClient rpc = new(time, Keys(config), http);
        List<CheckResult> checks = [];
        foreach (ChainConfig chain in config.Chains)
        {
            BlockSourceChecks backfill =
                new(config, chain, new BlockProbe(chain.Spec, rpc, time), probed, time) { IsInService = isInService };
            checks.AddRange(await deadline.RunManyAsync(
                BackfillCheck.AboutOf(chain.Name), async () => await backfill.RunAsync(cancellationToken)));
            checks.AddRange(SetupAdvice.FindMissingGossip(config, chain, probed));
            checks.AddRange(SetupAdvice.FindSinglePointsOfFailure(config, chain, probed));
            checks.AddRange(SetupAdvice.FindSourceClients(config, chain));
        }

        return checks;
    }

    /// <summary>Collects the headers for all servers, including those of trusted sources, which have their own file.</summary>
    private static ServerHeaders Keys(ServiceConfig serviceConfig)
    {
        IEnumerable<Uri> urls = serviceConfig.Chains.SelectMany(
            static c => c.Endpoints.Select(static e => e.Url).Append(c.Following.L1).Append(c.Following.HistorySource))
            .Concat(serviceConfig.Nodes.Values.Select(static n => new Uri(n.Url))).OfType<Uri>();
        var own = from chain in serviceConfig.Chains
                  from source in chain.Gateway.Sources
                  from header in source.Headers.Concat(serviceConfig.Silo.Keys.For(source.Url))
                  select (source.Url, header.Name, header.Value);
        return new ServerHeaders(own.Concat(
            from url in urls from header in serviceConfig.Silo.Keys.For(url) select (url, header.Name, header.Value)));
    }

    /// <summary>The hosts of a group's nodes are not known yet, so its port stands for them.</summary>
    private static bool MayDrive(ServiceConfig config, Uri url) =>
        config.Nodes.Values.FirstOrDefault(n => new Uri(n.Url) == url) is { } node
            ? !node.IsReadOnly
            : config.NodeGroups.Any(g => g.MayDrive && new Uri(g.Setup.Url).Port == url.Port);
}
