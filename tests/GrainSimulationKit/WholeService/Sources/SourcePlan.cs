namespace OpSync.GrainSimulationKit.WholeService.Sources;

internal enum SourceProgram
{
    OpNode,
    LightOpNode,
    KonaNode,
    OpSupernode,
}

/// <summary>A trusted source. Each chain of a plan has its own node with these settings.</summary>
/// <param name="HasDatabase">True if an op-node runs with <c>--safedb.path</c>. An op-supernode always has that database.</param>
/// <param name="Confirmations">L1 blocks by which its derivation trails the L1 head.</param>
internal sealed record SourcePlan(SourceProgram Program = SourceProgram.OpNode, bool HasDatabase = false, int Confirmations = 0)
{
    /// <summary>Index of the only instance that uses it; null for all.</summary>
    public int? Instance { get; init; }

    public int LateSeconds => Confirmations * TrueRollup.L1BlockSeconds;

    public bool IsUsedBy(int instance) => Instance is null || Instance == instance;

    public override string ToString() =>
        $"{Program}{(HasDatabase ? " with a safe head database" : "")}, {LateSeconds} s late"
        + $"{(Instance is { } index ? $", of instance {index}" : "")}";
}
