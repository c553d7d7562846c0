using OpSync.Hosting.Configuration;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Cluster;

/// <summary>Gives a silo or gateway without <c>cluster.tls</c> the member key of its database.</summary>
internal static class MemberAuthentication
{
    /// <summary>Describes a cluster that has neither <c>cluster.tls</c> nor a member key.</summary>
    public const string Missing = "The database has no member key, so the silos' cluster ports give full control to any caller.";

    /// <summary>The fix for <see cref="Missing"/>.</summary>
    public const string MissingAdvice = $"Upgrade all members from OpSync 0.6.0 first. {PostgresMemberKey.Advice}";

    /// <summary>Returns the configuration to start with. In an empty database, a silo first creates the schema.</summary>
    /// <exception cref="StoreUnavailableException">The database is unreachable, or a gateway finds no schema.</exception>
    /// <exception cref="IOException">The key cannot be read.</exception>
    public static async Task<ServiceConfig> ResolveAsync(ServiceConfig config, CancellationToken cancellationToken)
    {
        if (!config.UsesMemberKey) return config;
        PostgresOptions postgres = config.Postgres!;
        (bool hasSchema, MemberKey? key) = await PostgresMemberKey.ReadAsync(postgres, cancellationToken);
        if (!hasSchema && config.Role == Role.Silo)
        {
            // The silo's own pool comes later, because its sessions record the kind of TLS.
            await (await PostgresDatabase.OpenAsync(postgres, null, cancellationToken)).DisposeAsync();
            (hasSchema, key) = await PostgresMemberKey.ReadAsync(postgres, cancellationToken);
        }

        if (!hasSchema) throw new StoreUnavailableException("It has no schema yet. Start a silo, or run 'opsync migrate'.");
        if (key is null) return config;
        return config with
        {
            MemberKey = key,
            Postgres = postgres with { Manner = postgres.Manner! with { Tls = MemberTls.MemberKey } },
            Silo = config.Silo with { Cluster = config.Silo.Cluster! with { Tls = ClusterTls.From(key).Configure } },
        };
    }
}
