using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Rules;

/// <summary>Detects slow clients. All clients of a chain execute the same blocks, so the others provide the baseline.</summary>
internal static class SlowNodeRules
{
    /// <summary>Minimum excess over the other clients, in seconds per block. A smaller difference causes no delay.</summary>
    private const double ExcessSecondsMin = 0.1;

    /// <summary>Factor over the other clients' execution time above which one client is slow.</summary>
    private const double ClientFactor = 3;

    /// <summary>Factor over the other versions' execution time above which all clients of one version are slow.</summary>
    private const double VersionFactor = 2;

    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(2);

    public static IEnumerable<HealthFinding> Evaluate(ChainSpec chain, IReadOnlyCollection<NodeReport> nodes)
    {
        NodeReport[] known = [.. nodes.Where(static n => n.BlockSeconds is not null)];
        ulong height = known.Length == 0 ? 0 : known.Max(static n => n.Head?.Number ?? 0);
        double blockTime = (chain.TimeOf(height + 1) - chain.TimeOf(height)).TotalSeconds;
        string? slow = known.Select(static n => n.Version).Distinct().FirstOrDefault(v => IsSlow(known, v));
        foreach (NodeReport node in known)
        {
            double executionTime = node.BlockSeconds!.Value;
            double others = Median(known.Where(n => n != node));
            string takes = $"Block execution takes {FormatSeconds(executionTime)}";
            string? text = null;
            if (executionTime > blockTime)
            {
                text = $"{takes}, but the block time is {FormatSeconds(blockTime)}: the client cannot keep up.";
            }
            else if (node.Version == slow && slow is not null)
            {
                text = $"{takes}, as on all nodes with {slow}; other versions take "
                    + $"{FormatSeconds(Median(known.Where(n => n.Version != slow)))}.";
            }
            else if (executionTime > ClientFactor * others && executionTime > others + ExcessSecondsMin)
            {
                text = $"{takes}; other nodes take {FormatSeconds(others)}.";
            }

            if (text is not null)
            {
                yield return new HealthFinding(executionTime > blockTime ? Conditions.NodeTooSlow : Conditions.NodeSlow, text)
                {
                    ChainId = chain.ChainId,
                    Node = node.Name,
                    GracePeriod = GracePeriod,
                };
            }
        }
    }

    /// <summary>True if several nodes have a version, and each of them is slower than all with other versions.</summary>
    private static bool IsSlow(NodeReport[] nodes, string? version)
    {
        double[] with = [.. nodes.Where(n => n.Version == version).Select(static n => n.BlockSeconds!.Value)];
        double[] without = [.. nodes.Where(n => n.Version != version).Select(static n => n.BlockSeconds!.Value)];
        return version is not null && with.Length > 1 && without.Length > 1
            && with.Min() > VersionFactor * without.Max() && with.Min() > without.Max() + ExcessSecondsMin;
    }

    /// <summary>Returns the median execution time, or infinity for no nodes, so that no client counts as slower.</summary>
    private static double Median(IEnumerable<NodeReport> nodes)
    {
        double[] sorted = [.. nodes.Select(static n => n.BlockSeconds!.Value).Order()];
        return sorted.Length == 0 ? double.PositiveInfinity : sorted[sorted.Length / 2];
    }

    private static string FormatSeconds(double seconds) => string.Create(
        CultureInfo.InvariantCulture, $"{(seconds < 1 ? $"{1000 * seconds:0} ms" : $"{seconds:0.#} s")}");
}
