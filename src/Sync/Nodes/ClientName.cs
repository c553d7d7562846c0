namespace OpSync.Sync.Nodes;

/// <summary>Names of the programs of nodes. Execution clients that share their code have one name: what they agree on proves
/// nothing.</summary>
public static class ClientName
{
    /// <summary>op-geth and its relatives.</summary>
    public const string Geth = "Geth";

    /// <summary>op-reth and its relatives.</summary>
    public const string Reth = "reth";

    /// <summary>Nethermind, which reports this name itself.</summary>
    public const string Nethermind = "Nethermind";

    /// <summary>op-node, and no program with the same API.</summary>
    public const string OpNode = "op-node";

    private const int LengthMax = 32;

    /// <summary>The version in what a program says of itself, for instance <c>v1.10.2-8e3b5e6</c>; empty if there is
    /// none.</summary>
    public static string VersionOf(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        string? version = text.Split('/', ' ').FirstOrDefault(static p => p.AsSpan().TrimStart('v') is [>= '0' and <= '9', ..]);
        return new string([.. (version ?? "").TakeWhile(static c => c is > ' ' and <= '~').Take(LengthMax)]);
    }

    /// <summary>The name in what a client says of its version, for instance <c>reth/v1.10.2-8e3b5e6/x86_64</c>.</summary>
    public static string Parse(string version)
    {
        ArgumentNullException.ThrowIfNull(version);
        if (version.Contains("reth", StringComparison.OrdinalIgnoreCase)) return Reth;
        if (version.Contains("geth", StringComparison.OrdinalIgnoreCase)
            || version.Contains("go-ethereum", StringComparison.OrdinalIgnoreCase)) return Geth;
        return new string([.. version.TakeWhile(static c => c > ' ' && c is not '/' and <= '~').Take(LengthMax)]);
    }
}
