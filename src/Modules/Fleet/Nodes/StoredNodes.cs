using System.Text.Json;
using OpSync.Contracts.Storing;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Inspects the stored documents of nodes without activating their grains.</summary>
internal static class StoredNodes
{
    /// <summary>Returns the names of the nodes whose secrets an earlier release stored unencrypted.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<string[]> FindUnencryptedAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        List<(string Name, byte[] Payload)> nodes =
            await PostgresStateRows.ListAsync(options, "node", cancellationToken).ConfigureAwait(false);
        return [.. nodes.Where(static n => HasUnencryptedSecret(n.Payload)).Select(static n => n.Name)];
    }

    private static bool HasUnencryptedSecret(byte[] payload)
    {
        try
        {
            StateBlob stored = StateSerializer.Decode<StateBlob>(payload);
            return stored.Version == NodeDocument.CurrentVersion
                && JsonSerializer.Deserialize(stored.Json, FleetDocumentJson.Default.NodeDocument) is { } node
                && node.GetSecrets().Any();
        }
        catch (JsonException)
        {
            return true;   // the version says that it is unencrypted, and the damage may have spared the secret
        }
    }
}
