namespace OpSync.Cli.Trials;

/// <summary>Finds nodes that were named twice: by two host names, or by a name and an address.</summary>
internal static class Twins
{
    /// <summary>Marks each node that an earlier one stands for (<see cref="FoundNode.TwinOf"/>).</summary>
    public static async Task<IReadOnlyList<FoundNode>> MarkAsync(
        IReadOnlyList<FoundNode> found, CancellationToken cancellationToken)
    {
        FoundNode?[] firsts = await DuplicateEndpoints.FindAsync(
            found, static n => n.Fault is null ? n.Url : null, static n => (n.Kind, n.ChainId, n.SecretFile), cancellationToken);
        return [.. found.Zip(firsts, static (node, first) => first is null ? node : node with { TwinOf = first.Place })];
    }
}
