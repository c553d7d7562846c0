using OpSync.Hosting.Configuration;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Cluster;

/// <summary>What a silo or a gateway finds out before it touches its cluster. A refusal is an <see cref="IOException"/> that says what to
/// do.</summary>
internal static class ClusterPreflight
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Tries between two lines that say what is waited for.</summary>
    private const int RetriesPerMessage = 60;

    /// <summary>Refuses a cluster with silos that this process does not understand, by its version or its settings. A gateway
    /// waits for its cluster, and so for the database.</summary>
    public static async Task CheckAsync(ServiceConfig plan, Action<string> notify, CancellationToken cancellationToken)
    {
        for (int tries = 0; ; tries++)
        {
            try
            {
                string? self = plan.Role == Role.Silo ? plan.Silo.Cluster!.SiloName : null;
                await PostgresMembers.CheckAsync(plan.Postgres!, plan.Silo.Cluster!.ClusterId, self, cancellationToken);
                return;
            }
            catch (StoreUnavailableException e) when (plan.Role == Role.Gateway)
            {
                if (tries % RetriesPerMessage == 0) notify($"This gateway waits for its database: {e.Message}");
                await Task.Delay(RetryAfter, cancellationToken);
            }
        }
    }
}
