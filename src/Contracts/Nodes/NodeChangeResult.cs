namespace OpSync.Contracts.Nodes;

/// <summary>The result of a request to <see cref="NodeCatalog"/>.</summary>
/// <param name="Outcome">Whether the request took effect.</param>
/// <param name="Previous">The node before the request; null if it had no readable definition.</param>
/// <param name="Report">The node's status after its settings were stored; otherwise null.</param>
public sealed record NodeChangeResult(NodeChangeOutcome Outcome, NodeOverrides? Previous = null, NodeReport? Report = null);

/// <summary>The outcome of a request to <see cref="NodeCatalog"/>.</summary>
public enum NodeChangeOutcome
{
    /// <summary>The change is stored.</summary>
    Done,

    /// <inheritdoc cref="NodeAction.Refuse"/>
    Refused,

    /// <summary>A command named a node that is not registered.</summary>
    NotFound,

    /// <summary>The caller supplied no settings, or the condition of a command does not hold.</summary>
    Skipped,

    /// <summary>The limit of nodes is reached.</summary>
    Full,
}
