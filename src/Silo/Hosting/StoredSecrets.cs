using System.Text.Json;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Grains.Nodes;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;

namespace OpSync.Silo.Hosting;

/// <summary>Encrypts the secrets that a host stores outside of grains, in the same way as those of the grains.</summary>
/// <param name="keys">See <see cref="SiloSettings.SecretKeys"/>.</param>
public sealed class StoredSecrets(IReadOnlyList<byte[]> keys)
{
    private readonly SecretBox _box = new(keys);

    /// <summary>Returns the names of the nodes whose secrets are in the database unencrypted.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<string[]> FindUnencryptedNodesAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        List<(string Name, byte[] Payload)> nodes =
            await PostgresStateRows.ListAsync(options, "node", cancellationToken).ConfigureAwait(false);
        return [.. nodes.Where(static n => HasUnencryptedSecret(n.Payload)).Select(static n => n.Name)];
    }

    /// <summary>Returns null if there is no key.</summary>
    public byte[]? Encrypt(string name, byte[] json) => _box.HasKeys ? _box.Encrypt(name, json) : null;

    /// <summary>Returns null if no key decrypts the document.</summary>
    public byte[]? Decrypt(string name, byte[] stored) => _box.TryDecrypt(name, stored, out byte[]? json) ? json : null;

    private static bool HasUnencryptedSecret(byte[] payload)
    {
        try
        {
            return StoredNodes.HasUnencryptedSecret(StateSerializer.Decode<StateBlob>(payload));
        }
        catch (JsonException)
        {
            return true;   // the version says that it is unencrypted, and the damage may have spared the secret
        }
    }
}
