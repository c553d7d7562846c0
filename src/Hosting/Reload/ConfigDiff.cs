using OpSync.Gateway;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Reload;

/// <summary>The difference between the running configuration and the one currently in the files.</summary>
/// <param name="Plan">The running configuration after the steps are applied.</param>
/// <param name="Names">Human-readable names of the changed settings.</param>
/// <param name="Restart">Changed settings that require a restart.</param>
internal sealed record ConfigDiff(
    ServiceConfig Plan, IReadOnlyList<ConfigChange> Steps, IReadOnlyList<string> Names, IReadOnlyList<string> Restart)
{
    /// <summary>Messages about changes that were not applied and are probably unintended.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <inheritdoc cref="NodeConfigDiff.WithoutSecretFile"/>
    public IReadOnlyList<string> WithoutSecretFile { get; init; } = [];

    /// <param name="started">The configuration at process start.</param>
    /// <param name="running">The configuration currently in effect.</param>
    /// <param name="wanted">The configuration in the files.</param>
    /// <param name="clock">Determines which hardforks have activated; null for the system clock.</param>
    public static ConfigDiff Find(ServiceConfig started, ServiceConfig running, ServiceConfig wanted, TimeProvider? clock = null)
    {
        ulong time = (ulong)(clock ?? TimeProvider.System).GetUtcNow().ToUnixTimeSeconds();
        List<string> restart = [.. Diff(started, wanted).Where(f => !CanChange(f, started, wanted))
            .Select(f => IsNewOrGone(f.Owner, started, wanted) ? f.Owner : f.Path).Distinct()];
        ChainConfig[] chains = [.. running.Chains.Select(c => Current(c, wanted, time, restart))];
        NodeConfigDiff nodes = new(running, wanted);
        TokenConfigDiff tokens = new(TokensOf(running), TokensOf(wanted));

        SettingFingerprint[] fingerprints = MergeFingerprints(running, wanted);
        HashSet<string> changed = [.. Diff(running, wanted with { Fingerprints = fingerprints })
            .Where(f => CanChange(f, started, wanted) && !(IsRollup(f) && restart.Contains(f.Path)))
            .Where(static f => !f.Owner.StartsWith("nodes[", StringComparison.Ordinal))   // nodes are compared by value
            .Select(static f => f.Owner.Length > 0 ? f.Owner : f.Setting.Path)];
        changed.UnionWith(running.Chains.Zip(chains).Where(static c => !RollupOf(c.First).SequenceEqual(RollupOf(c.Second)))
            .Select(static c => $"chains[{c.First.Name}]"));
        changed.UnionWith(tokens.ChangedNames.Select(static name => $"{Settings.Tokens}[{name}]"));

        List<string> warnings =
        [
            .. nodes.ReplacedChains.Select(static c =>
                $"The configuration now has another chain instead of chain {c.Spec.ChainId} '{c.Name}', which keeps running "
                + "with its nodes. Check 'network' and the rollup file, or restart to switch."),
            .. tokens.Warnings,
        ];
        GatewaySettings? gateway = wanted.Gateway is { } given
            ? running.Gateway!.WithReloaded(
                given with { Chains = [.. chains.Select(static c => c.Gateway)], Tokens = tokens.Tokens })
            : null;
        if (gateway is { HasCredentials: true } && !wanted.Gateway!.HasCredentials)
        {
            restart.Add(Settings.Tokens);
            warnings.Add("The last token was removed, so the gateway rejects all requests that need one. Add a token, or restart "
                + "to serve local callers without one.");
        }

        SiloSettings silo = wanted.Silo with { Pair = started.Silo.Pair is null ? null : wanted.Silo.Pair ?? running.Silo.Pair };

        ServiceConfig config = wanted with
        {
            Chains = chains,
            Nodes = nodes.Nodes,
            NodeGroups = nodes.Groups,
            Gateway = gateway,
            Silo = silo,
            Fingerprints = fingerprints,
        };
        List<ConfigChange> steps = [.. SettingSteps(running, config, changed)];
        foreach ((string name, ConfigChange step) in nodes.Steps())
        {
            changed.Add($"nodes[{name}]");
            steps.Add(step);
        }

        changed.UnionWith(nodes.ChangedFailures.Select(static name => $"nodes[{name}]"));
        NodeFailure[] failed = [.. running.FailedNodes, .. wanted.FailedNodes];
        if (failed is not [] && changed.Any(static c => c.StartsWith("nodes[", StringComparison.Ordinal)))
            steps.Add(new ConfigChange.FailedNodes(failed));

        return new ConfigDiff(config, steps, [.. changed.Order(StringComparer.Ordinal)], restart)
        {
            Warnings = warnings,
            WithoutSecretFile = [.. nodes.WithoutSecretFile],
        };

        static ReadOnlySpan<byte> RollupOf(ChainConfig chain) => chain.Rollup.GetValueOrDefault().Span;

        static bool IsRollup(SettingFingerprint fingerprint) => fingerprint.Setting == Settings.ChainRollup.Declaration;
    }

    private static IReadOnlyList<GatewayToken> TokensOf(ServiceConfig config) => config.Gateway?.Tokens ?? [];

    /// <summary>Returns the steps for everything except nodes, in the order in which they are applied.</summary>
    private static IEnumerable<ConfigChange> SettingSteps(ServiceConfig running, ServiceConfig next, HashSet<string> changed)
    {
        if (Has("cluster.tls.")) yield return new ConfigChange.Certificate(next.ClusterTls!);
        if (Has("fetch.") || Has("p2p.") || Has("pair.") || Has("alerts.") || ObservesOtherNodes(running.Silo, next.Silo))
            yield return new ConfigChange.Silo(next.Silo);

        bool hasOtherRate = changed.Contains(Settings.FetchEndpointRate.Path);
        bool affectsAllChains = hasOtherRate || changed.Contains(Settings.FetchPrefer.Path);
        foreach ((ChainConfig previous, ChainConfig current) in running.Chains.Zip(next.Chains))
        {
            if (previous != current && (affectsAllChains || changed.Contains($"chains[{current.Name}]")))
            {
                yield return new ConfigChange.Chain(previous, current) { HasOtherRate = hasOtherRate };
            }
        }

        if (next.Gateway is { } gateway && (Has("http.") || Has("chains["))) yield return new ConfigChange.Access(gateway);

        bool Has(string start) => changed.Any(c => c.StartsWith(start, StringComparison.Ordinal));
    }

    private static bool ObservesOtherNodes(SiloSettings running, SiloSettings next) =>
        running.IsObserving != next.IsObserving
        || !running.ObservedNodes.SequenceEqual(next.ObservedNodes)
        || !running.ObservedGroups.Select(static g => (g.Name, g.HasPodNames, g.Setup.Driver, g.Canary))
            .SequenceEqual(next.ObservedGroups.Select(static g => (g.Name, g.HasPodNames, g.Setup.Driver, g.Canary)));

    /// <summary>
    /// Returns the fingerprints after the reload. Chains that the file cannot update keep theirs, so that edits made meanwhile
    /// are applied later.
    /// </summary>
    private static SettingFingerprint[] MergeFingerprints(ServiceConfig running, ServiceConfig wanted)
    {
        HashSet<string> frozen = [.. running.Chains
            .Where(c => !wanted.Chains.Any(w => w.Name == c.Name && w.Spec.ChainId == c.Spec.ChainId))
            .Select(static c => $"chains[{c.Name}]")];
        return
        [
            .. wanted.Fingerprints.Where(f => !frozen.Contains(f.Owner)),
            .. running.Fingerprints.Where(f => frozen.Contains(f.Owner)),
        ];
    }

    /// <summary>True if a change applies without a restart. Adding or removing a chain, the HA pair or TLS needs one.</summary>
    private static bool CanChange(SettingFingerprint fingerprint, ServiceConfig started, ServiceConfig wanted) =>
        fingerprint.Setting.IsLive && fingerprint.Setting.Path.Split('.')[0] switch
        {
            "chains[]" => !IsNewOrGone(fingerprint.Owner, started, wanted),
            "pair" => started.Silo.Pair is null == wanted.Silo.Pair is null,
            "cluster" => started.ClusterTls is not null && wanted.ClusterTls is not null,
            _ => true,
        };

    /// <summary>Returns the settings that differ between two configurations.</summary>
    /// <remarks>Two fingerprints can share a path: tokens may share a name, and a gateway does not check node names.</remarks>
    private static IEnumerable<SettingFingerprint> Diff(ServiceConfig one, ServiceConfig other) =>
        other.Fingerprints.Except(one.Fingerprints).Concat(one.Fingerprints.Except(other.Fingerprints));

    private static bool IsNewOrGone(string owner, ServiceConfig one, ServiceConfig other) => owner.Length > 0
        && (one.Fingerprints.All(f => f.Owner != owner) || other.Fingerprints.All(f => f.Owner != owner));

    /// <summary>Returns the new configuration of a running chain. A removed chain is unchanged until a restart.</summary>
    private static ChainConfig Current(ChainConfig previous, ServiceConfig wanted, ulong time, List<string> restart)
    {
        if (wanted.Chains.FirstOrDefault(c => c.Name == previous.Name) is not { } current) return previous;

        // Only a rollup file is reloaded. Switching between a file and a known network requires a restart.
        if (previous.Rollup is null || current.Rollup is null || !previous.Spec.DiffersOnlyInFutureForks(current.Spec, time))
        {
            if (previous.Rollup is not null || current.Rollup is not null) restart.Add($"chains[{current.Name}].rollup");
            if (current.Spec.ChainId != previous.Spec.ChainId) return previous;
            current = current with
            {
                Spec = previous.Spec,
                Rollup = previous.Rollup,
                RollupFile = previous.RollupFile,
                Gateway = current.Gateway with { LiveSpec = previous.Spec, RollupConfigJson = previous.Gateway.RollupConfigJson },
            };
        }

        if (current.Following.IsOn == previous.Following.IsOn) return current;
        restart.Add($"chains[{current.Name}].follow.depth");   // enabling or disabling gossip requires a restart
        return current with
        {
            Following = current.Following with { IsOn = previous.Following.IsOn, Depth = previous.Following.Depth }
        };
    }
}
