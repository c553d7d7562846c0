using OpSync.Hosting.Configuration;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Cluster;

/// <summary>
/// Checks that a silo or gateway runs before joining its cluster. A failure is an <see cref="IOException"/> that suggests a fix.
/// </summary>
internal static class ClusterPreflight
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Number of retries between two waiting messages.</summary>
    private const int RetriesPerMessage = 60;

    /// <summary>
    /// Rejects a cluster whose silos have an incompatible version or settings. A gateway waits for its cluster, and therefore
    /// also for the database.
    /// </summary>
    public static async Task CheckAsync(ServiceConfig config, Action<string> notify, CancellationToken cancellationToken)
    {
        for (int tries = 0; ; tries++)
        {
            try
            {
                string? self = config.Role == Role.Silo ? config.Silo.Cluster!.SiloName : null;
                await PostgresMembers.CheckAsync(config.Postgres!, config.Silo.Cluster!.ClusterId, self, cancellationToken);
                return;
            }
            catch (StoreUnavailableException e) when (config.Role == Role.Gateway)
            {
                if (tries % RetriesPerMessage == 0) notify($"The gateway is waiting for its database: {e.Message}");
                await Task.Delay(RetryAfter, cancellationToken);
            }
        }
    }
}
