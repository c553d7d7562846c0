using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Diagnostics;

/// <summary>Detects nodes that are listed twice, under two host names or a name and an address.</summary>
internal static class DuplicateNodeDetector
{
    /// <summary>Marks each node that duplicates an earlier one (<see cref="ProbedNode.DuplicateOf"/>).</summary>
    public static async Task<IReadOnlyList<ProbedNode>> MarkAsync(
        IReadOnlyList<ProbedNode> found, CancellationToken cancellationToken)
    {
        ProbedNode?[] originals = await DuplicateEndpoints.FindAsync(
            found, static n => n.Fault is null ? n.Url : null, static n => (n.Kind, n.ChainId, n.SecretFile), cancellationToken);
        return
        [
            .. found.Zip(originals, static (node, first) => first is null ? node : node with { DuplicateOf = first.DisplayUrl })
        ];
    }
}
