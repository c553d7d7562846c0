using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks how the secrets of nodes are encrypted in a database, without modifying it.</summary>
internal static class StoredSecretsCheck
{
    private const string About = "stored secrets";
    private const int NamesMax = 5;

    /// <summary>Finds the secrets that an earlier release stored unencrypted. Returns no result if there are none.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<CheckResult[]> FindUnencryptedAsync(
        PostgresOptions options, Severity level, CancellationToken cancellationToken)
    {
        string[] nodes = await StoredNodes.FindUnencryptedAsync(options, cancellationToken);
        if (nodes is []) return [];
        return
        [
            new CheckResult(
                "unencrypted secrets", level, $"The database has the unencrypted secrets of {Format(nodes)}.",
                "Silos of this version encrypt them with cluster.secret. Rotate them afterward, because backups contain them."),
        ];
    }

    /// <summary>Reports whether a silo's keys decrypt the nodes, and whether it still needs its previous secret.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<CheckResult[]> CheckKeysAsync(
        PostgresOptions options, ServiceConfig silo, CancellationToken cancellationToken)
    {
        EncryptionKeys keys;
        try
        {
            keys = EncryptionKeys.Of(silo);
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
        {
            return [new CheckResult(Settings.P2pKeyDir.Path, Severity.Critical, e.Message)];
        }

        ILookup<NeededKey, string> nodes =
            await StoredNodes.GroupByKeyAsync(options, keys.Current, keys.Previous, cancellationToken);
        return [.. Evaluate(nodes, hasPreviousSecret: silo.PreviousSecret is not null)];
    }

    private static IEnumerable<CheckResult> Evaluate(ILookup<NeededKey, string> nodes, bool hasPreviousSecret)
    {
        if (nodes.Contains(NeededKey.Unknown))
        {
            // If the keys decrypt other documents, these may be of nodes that were removed under a key that is long gone.
            // The current key does not prove a previous one, because a silo stores the file's nodes again at its start.
            bool isKeyProven = nodes.Contains(NeededKey.Previous) || (nodes.Contains(NeededKey.Current) && !hasPreviousSecret);
            yield return new CheckResult(
                About, isKeyProven ? Severity.Notice : Severity.Warning,
                $"No configured secret decrypts the stored settings of {Format([.. nodes[NeededKey.Unknown]])}.",
                "Unless those nodes were removed, set cluster.previousSecret to the cluster's earlier secret.");
        }

        if (!hasPreviousSecret) yield break;
        if (nodes.Contains(NeededKey.Previous))
        {
            yield return new CheckResult(
                About, Severity.Notice, $"cluster.previousSecret is still needed for {Format([.. nodes[NeededKey.Previous]])}.",
                "Keep it until a silo has started with it, which re-encrypts them.");
        }
        else if (!nodes.Contains(NeededKey.Unknown))
        {
            yield return new CheckResult(
                About, Severity.Notice, "No stored secret needs cluster.previousSecret.",
                "Remove it from the configuration, and keep it with the backups that it encrypts.");
        }
    }

    private static string Format(string[] nodes)
    {
        string names = string.Join(", ", nodes.Take(NamesMax));
        return nodes.Length > NamesMax ? $"{names} and {nodes.Length - NamesMax} more" : names;
    }
}
