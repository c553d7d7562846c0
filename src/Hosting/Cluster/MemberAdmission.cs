using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Cluster;

/// <summary>The steps of a silo or gateway before it joins its cluster.</summary>
internal static class MemberAdmission
{
    /// <summary>Rejects a cluster whose live silos have an incompatible version or settings. Changes nothing.</summary>
    /// <exception cref="DatabaseRefusedException">Lists those silos and explains the fix.</exception>
    /// <exception cref="StoreUnavailableException">The database is unreachable.</exception>
    public static Task CheckAsync(ServiceConfig config, CancellationToken cancellationToken) =>
        PostgresMembers.CheckAsync(config.Postgres!, config.Silo.Cluster!.ClusterId, SiloName(config), cancellationToken);

    /// <inheritdoc cref="PostgresMembers.RecheckAsync"/>
    public static Task RecheckAsync(ServiceConfig config, PostgresDatabase database, CancellationToken cancellationToken) =>
        PostgresMembers.RecheckAsync(
            database, config.Postgres!.Manner!, config.Silo.Cluster!.ClusterId, SiloName(config), cancellationToken);

    /// <summary>Makes a gateway wait for the schema, which it does not create.</summary>
    /// <exception cref="StoreUnavailableException">The database is unreachable, or has no schema.</exception>
    public static async Task RequireSchemaAsync(ServiceConfig config, CancellationToken cancellationToken)
    {
        if (!await PostgresMembers.HasSchemaAsync(config.Postgres!, cancellationToken))
            throw new StoreUnavailableException("It has no schema yet. Start a silo, or run 'opsync migrate'.");
    }

    /// <summary>Prepares the database for a silo that passed the check, and re-encrypts what its previous keys open.</summary>
    /// <returns>The number of nodes that were re-encrypted.</returns>
    /// <exception cref="StoreUnavailableException">The database is unreachable.</exception>
    public static async Task<int> PrepareSiloAsync(
        ServiceConfig config, PostgresDatabase database, CancellationToken cancellationToken)
    {
        await PostgresMembers.PrepareJoinAsync(database, cancellationToken);
        EncryptionKeys keys = EncryptionKeys.Of(config);
        if (keys.Previous.Count == 0) return 0;
        await LastValidChains.ReencryptAsync(config.Postgres!, database, keys, cancellationToken);
        return await StoredNodes.ReencryptAsync(config.Postgres!, database, keys.Current, keys.Previous, cancellationToken);
    }

    private static string? SiloName(ServiceConfig config) => config.Role == Role.Silo ? config.ProcessName : null;
}
