using OpSync.Modules.Fleet.Driving;

namespace OpSync.Cli.Diagnostics;

/// <summary>The minimum versions for Lagoon on the public chains, as in docs/reference/networks.md.</summary>
internal static class MinimumVersions
{
    public static readonly Version OpReth = new(2, 10, 0);

    public static readonly Version OpNode = new(1, 21, 0);

    /// <summary>False for other programs, and for a development build, which reports v0.0.0.</summary>
    public static bool IsOutdated(ProbedNode? node)
    {
        if (node is null || !Version.TryParse(node.Version.TrimStart('v').Split('-', '+')[0], out Version? version)) return false;
        if (version.Major == 0) return false;
        if (node.Software == ClientName.Reth) return version < OpReth;

        // Without opp2p_self, kona-node is also named op-node, but its version has no prefix.
        return node.Software.StartsWith($"{ClientName.OpNode} v", StringComparison.Ordinal) && version < OpNode;
    }
}
