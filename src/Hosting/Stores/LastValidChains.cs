using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Stores;

/// <summary>Persists the settings with which the chains run, for a later start at which some of them fail to load.</summary>
/// <remarks>They are stored beside the grain state, because silos and gateways of a cluster may have no disk.</remarks>
internal static class LastValidChains
{
    public static readonly StateKey Key = new("settings", "0", "chains");

    private const int Version = 1;

    /// <summary>Returns the configuration to start with: chains that failed to load get their last valid settings.</summary>
    /// <exception cref="IOException">The database or the data directory cannot be read.</exception>
    public static async Task<ServiceConfig> RestoreAsync(ServiceConfig config, CancellationToken cancellationToken)
    {
        if (!config.HasSeveralChains || config.Source is not { } source) return config;
        Func<ChainConfig, ChainIdentity?> findStored = await StoredChains.ReadAsync(config, cancellationToken);
        bool hasOtherChain = config.Chains.Any(c => findStored(c) is { } stored && stored != ChainIdentity.Of(c.Spec));
        if (config.FailedChains.Count == 0 && !hasOtherChain) return config;

        ChainEntry[] entries = await ReadAsync(config, cancellationToken) is { } json ? Decode(json, SecretsOf(config)) : [];

        // If no chain loads, opening the stores ends the start.
        return source.Load(new ChainLoader(config.Role, entries, findStored)) is { } loaded
            ? loaded with { Source = source }
            : config;
    }

    /// <exception cref="IOException">The store is unavailable.</exception>
    public static async Task SaveAsync(SiloSettings silo, IEnumerable<ChainConfig> chains, CancellationToken cancellationToken)
    {
        StoredSecrets secrets = new([StoredSecrets.KeyOf(silo)]);
        byte[] json = Encode([.. chains.Select(static c => c.Entry).OfType<ChainEntry>()], secrets);
        if (silo.State is { } state)
        {
            StateRow? row = await state.ReadAsync(Key, cancellationToken);
            await state.WriteAsync(Key, row?.Version, json, cancellationToken);
        }
        else
        {
            await PostgresStateRows.WriteAsync(silo.Database!, Key, json, cancellationToken);
        }
    }

    /// <summary>Encrypts with the current key what a previous one decrypts. A cluster with one chain never saves again.</summary>
    /// <exception cref="IOException">The database is unavailable.</exception>
    public static async Task ReencryptAsync(
        PostgresOptions options, PostgresDatabase database, EncryptionKeys keys, CancellationToken cancellationToken)
    {
        if (await PostgresStateRows.ReadAsync(options, Key, cancellationToken) is not { } stored) return;
        ChainEntry[] entries = Decode(stored, new StoredSecrets(keys.Previous));
        if (!entries.Any(static e => e.HasSecrets)) return;
        byte[] json = Encode(entries, new StoredSecrets([keys.Current]));
        await PostgresStateRows.RecodeAsync(database, Key, stored, json, cancellationToken);
    }

    private static async Task<byte[]?> ReadAsync(ServiceConfig config, CancellationToken cancellationToken)
    {
        if (config.Postgres is { } postgres) return await PostgresStateRows.ReadAsync(postgres, Key, cancellationToken);
        if (!StateDirectory.Exists(config.DataDir)) return null;
        DiskBallast.ReleaseIfDiskFull(config.DataDir);
        await using StateDirectory directory = StateDirectory.Open(config.DataDir);
        return (await directory.State.ReadAsync(Key, cancellationToken))?.Payload;
    }

    private static StoredSecrets SecretsOf(ServiceConfig config)
    {
        if (config.Role == Role.Silo)
        {
            EncryptionKeys keys = EncryptionKeys.Of(config);
            return new StoredSecrets([keys.Current, .. keys.Previous]);
        }

        if (config.Role != Role.Up || !File.Exists(config.KeyFile)) return new StoredSecrets([]);
        using PeerIdentity identity = IdentityFile.Load(config.KeyFile);
        return new StoredSecrets([identity.DeriveKey(StoredSecrets.KeyLabel)]);
    }

    private static byte[] Encode(ChainEntry[] entries, StoredSecrets secrets)
    {
        byte[] encrypted =
            secrets.Encrypt(Key.Name, JsonSerializer.SerializeToUtf8Bytes(entries, SavedChainsJson.Default.ChainEntryArray));
        return JsonSerializer.SerializeToUtf8Bytes(
            new SavedChains(Version, [.. entries.Select(static e => e.WithoutSecrets())], encrypted),
            SavedChainsJson.Default.SavedChains);
    }

    private static ChainEntry[] Decode(byte[] json, StoredSecrets secrets)
    {
        try
        {
            SavedChains? saved = JsonSerializer.Deserialize(json, SavedChainsJson.Default.SavedChains);
            if (saved is not { Version: Version }) return [];
            return saved.Encrypted is { } encrypted && secrets.Decrypt(Key.Name, encrypted) is { } complete
                ? JsonSerializer.Deserialize(complete, SavedChainsJson.Default.ChainEntryArray) ?? []
                : saved.Chains;
        }
        catch (JsonException)
        {
            return [];   // the chains that load must still start
        }
    }
}

/// <param name="Chains">The entries without secrets, for a process that has no key, such as a gateway.</param>
/// <param name="Encrypted">The complete entries; null if an earlier release had no key.</param>
internal sealed record SavedChains(int Version, ChainEntry[] Chains, byte[]? Encrypted);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(SavedChains))]
[JsonSerializable(typeof(ChainEntry[]))]
internal sealed partial class SavedChainsJson : JsonSerializerContext;
