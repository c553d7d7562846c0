using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <summary>Finds the secrets of nodes that an earlier release stored unencrypted, in a cluster without a key.</summary>
internal static class StoredSecretsCheck
{
    private const int NamesMax = 5;

    /// <summary>Returns no result if every secret is encrypted.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<CheckResult[]> RunAsync(PostgresOptions options, Severity level, CancellationToken cancellationToken)
    {
        string[] nodes = await StoredNodes.FindUnencryptedAsync(options, cancellationToken);
        if (nodes is []) return [];
        string names = string.Join(", ", nodes.Take(NamesMax));
        if (nodes.Length > NamesMax) names += $" and {nodes.Length - NamesMax} more";
        return
        [
            new CheckResult(
                "unencrypted secrets", level,
                $"The database has the unencrypted secrets of {names}. Without a key, a silo whose configuration has node "
                    + "secrets does not start.",
                NoSecretKeyException.Advice),
        ];
    }
}
