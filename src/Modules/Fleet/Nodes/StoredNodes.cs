using System.Text.Json;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Works on the stored documents of nodes without activating their grains, and so also on removed nodes.</summary>
internal static class StoredNodes
{
    private const string GrainType = "node";
    private const string StateName = "node";

    /// <summary>Returns the names of the nodes whose secrets an earlier release stored unencrypted.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<string[]> FindUnencryptedAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        List<(string Name, byte[] Payload)> nodes = await ListAsync(options, cancellationToken).ConfigureAwait(false);
        return [.. nodes.Where(static n => HasUnencryptedSecret(n.Payload)).Select(static n => n.Name)];
    }

    /// <summary>Returns the names of the nodes with an encrypted document, by the key that it needs.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<ILookup<NeededKey, string>> GroupByKeyAsync(
        PostgresOptions options, byte[] current, IReadOnlyList<byte[]> previous, CancellationToken cancellationToken)
    {
        List<(string Name, byte[] Payload)> nodes = await ListAsync(options, cancellationToken).ConfigureAwait(false);
        return nodes.ToLookup(
            n => FindNeededKey(n.Name, n.Payload, new SecretBox([current]), new SecretBox(previous)), static n => n.Name);
    }

    /// <summary>Encrypts with the current key alone what a previous key decrypts. Silos may do this concurrently.</summary>
    /// <returns>The number of documents that this call changed.</returns>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<int> ReencryptAsync(
        PostgresOptions options, PostgresDatabase database, byte[] current, IReadOnlyList<byte[]> previous,
        CancellationToken cancellationToken)
    {
        int count = 0;
        foreach ((string name, byte[] payload) in await ListAsync(options, cancellationToken).ConfigureAwait(false))
        {
            if (Reencrypt(name, payload, new SecretBox([current]), new SecretBox(previous)) is not { } next) continue;
            StateKey key = new(GrainType, name, StateName);
            if (await PostgresStateRows.RecodeAsync(database, key, payload, next, cancellationToken).ConfigureAwait(false))
                count++;
        }

        return count;
    }

    private static Task<List<(string Name, byte[] Payload)>> ListAsync(
        PostgresOptions options, CancellationToken cancellationToken) =>
        PostgresStateRows.ListAsync(options, GrainType, cancellationToken);

    /// <summary>The grain's ID, which its encryption authenticates.</summary>
    private static string IdOf(string name) => $"{GrainType}/{name}";

    /// <returns>Null if no previous key decrypts any version of the document, or if it is damaged.</returns>
    private static byte[]? Reencrypt(string name, byte[] payload, SecretBox current, SecretBox previous)
    {
        try
        {
            StateBlob stored = StateSerializer.Decode<StateBlob>(payload);
            return current.Reencrypt(IdOf(name), stored.Json, previous) is { } json
                ? StateSerializer.Encode(new StateBlob { Version = stored.Version, Json = json })
                : null;
        }
        catch (Exception e) when (e is JsonException or IOException)
        {
            return null;   // the other nodes must still start
        }
    }

    private static NeededKey FindNeededKey(string name, byte[] payload, SecretBox current, SecretBox previous)
    {
        if (Reencrypt(name, payload, current, previous) is not null) return NeededKey.Previous;
        try
        {
            StateBlob stored = StateSerializer.Decode<StateBlob>(payload);
            if (stored.Version <= NodeDocument.CurrentVersion) return NeededKey.None;
            return new UnreadVersions().Read(current, IdOf(name), stored.Json) is null ? NeededKey.Unknown : NeededKey.Current;
        }
        catch (Exception e) when (e is JsonException or IOException)
        {
            return NeededKey.Unknown;
        }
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

/// <summary>The key that decrypts a stored document.</summary>
internal enum NeededKey
{
    /// <summary>The document is not encrypted.</summary>
    None,

    Current,

    Previous,

    /// <summary>None of the given keys decrypts it.</summary>
    Unknown,
}
