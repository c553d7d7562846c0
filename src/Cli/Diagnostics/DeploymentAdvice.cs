using OpSync.Cli.Output;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Diagnostics;

/// <summary>Notices about resources and settings that need no connection. None of them proves a fault.</summary>
internal static class DeploymentAdvice
{
    /// <summary>The heap that a process needs in addition to its memory budget.</summary>
    private const long BaseHeapBytes = 200_000_000;

    /// <summary>The sum of a gateway's budgets that do not depend on the one for blocks.</summary>
    private const long GatewayBufferBytes = 188L << 20;

    public static IEnumerable<CheckResult> Evaluate(ServiceConfig config, ResourceLimits limits) =>
        CheckResources(config, limits).Concat(config.Role == Role.Gateway ? [] : CheckSettings(config));

    private static IEnumerable<CheckResult> CheckResources(ServiceConfig config, ResourceLimits limits)
    {
        bool isGateway = config.Role == Role.Gateway;

        // Receipts and encoders each add half of the budget for blocks.
        long budget = isGateway ? (2 * config.Gateway!.Limits.BlockBytesMax) + GatewayBufferBytes : config.Silo.MemoryBudget;
        long needed = budget + BaseHeapBytes;
        if (limits.HeapBytes < needed)
        {
            string load = isGateway ? "many large requests" : "a catch-up";
            string setting = isGateway ? "http.limits.blockBytesMib" : "memoryBudgetMib";
            yield return new CheckResult(
                isGateway ? "memory of the gateway" : "memory", Severity.Notice,
                $"The heap is limited to {DisplayFormat.Bytes(limits.HeapBytes)}, which {load} can exceed.",
                $"Allow {DisplayFormat.Bytes(needed / 3 * 4)} of memory, or lower {setting}.");
        }

        if (config.Role == Role.Silo && limits.HasCpuLimit)
        {
            yield return new CheckResult(
                "CPU", Severity.Notice, "The silo has a CPU limit, and a throttled silo is declared dead.", "Remove the limit.");
        }

        if (config.Role == Role.Up && limits.Cores < 2)
        {
            yield return new CheckResult(
                "CPU", Severity.Notice, "Only 1 core is available, so a backfill can delay new blocks.", "Allow 2 cores.");
        }
    }

    private static IEnumerable<CheckResult> CheckSettings(ServiceConfig config)
    {
        foreach (ChainConfig chain in config.Chains.Where(static c => c.Following.FollowsSourcesInConflict))
        {
            yield return new CheckResult(
                $"fork choice of {chain.Name}", Severity.Notice,
                "chains[].follow.onConflict is \"sources\", so nodes would follow a source that misses a hardfork.",
                "Remove the setting once the conflict has ended.");
        }

        // A trial or a fallback gets no such notice, because its clients do not depend on OpSync.
        bool isSoleDriver = config.Nodes.Values.Concat(config.NodeGroups.Select(static g => g.Setup))
            .Any(static n => n is { IsSoleDriver: true, IsReadOnly: false });
        if (isSoleDriver && config.Silo.Webhooks.Heartbeat is null && !config.Silo.Webhooks.Urls.Any())
        {
            yield return new CheckResult(
                "alerts", Severity.Notice, "OpSync is the only driver of some nodes, and has no alert receiver.",
                "Set alerts.webhook and alerts.heartbeat, unless Prometheus has OpSync's alert rules.");
        }

        if (HasUnnamedNodes(config))
        {
            yield return new CheckResult(
                "names of nodes", Severity.Notice,
                "Some nodes are named after their position in the list, so removing one moves pauses and drains to others.",
                "Set nodes[].name for each node.");
        }
    }

    private static bool HasUnnamedNodes(ServiceConfig config)
    {
        ILookup<string, string> nodes = config.Fingerprints
            .Where(static f => f.Owner.StartsWith("nodes[", StringComparison.Ordinal))
            .ToLookup(static f => f.Owner, static f => f.Setting.Path);
        return nodes.Count > 1 && nodes.Any(static paths => !paths.Contains("nodes[].name"));
    }
}
