namespace OpSync.Modules.Fleet.Driving;

/// <summary>
/// Names of client implementations. Clients that share their code have one name, because their agreement is not independent.
/// </summary>
internal static class ClientName
{
    /// <summary>op-geth and its derivatives.</summary>
    public const string Geth = "Geth";

    /// <summary>op-reth and its derivatives.</summary>
    public const string Reth = "reth";

    /// <summary>Nethermind, which reports this name itself.</summary>
    public const string Nethermind = "Nethermind";

    /// <summary>op-node itself, not another implementation of its API.</summary>
    public const string OpNode = "op-node";

    private const int LengthMax = 32;

    /// <summary>Extracts the version, such as <c>v1.10.2-8e3b5e6</c>, from a version string; empty if there is none.</summary>
    public static string VersionOf(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        string? version = text.Split('/', ' ').FirstOrDefault(static p => p.AsSpan().TrimStart('v') is [>= '0' and <= '9', ..]);
        return new string([.. (version ?? "").TakeWhile(static c => c is > ' ' and <= '~').Take(LengthMax)]);
    }

    /// <summary>Extracts the client name from a version string such as <c>reth/v1.10.2-8e3b5e6/x86_64</c>.</summary>
    public static string Parse(string version)
    {
        ArgumentNullException.ThrowIfNull(version);
        if (version.Contains("reth", StringComparison.OrdinalIgnoreCase)) return Reth;
        if (version.Contains("geth", StringComparison.OrdinalIgnoreCase)
            || version.Contains("go-ethereum", StringComparison.OrdinalIgnoreCase))
        {
            return Geth;
        }

        return new string([.. version.TakeWhile(static c => c > ' ' && c is not '/' and <= '~').Take(LengthMax)]);
    }
}
