using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Monitoring;
using OpSync.Silo.Cluster;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Cluster.FleetCluster;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>The silos' probes record a database outage for a health monitor that has missed it.</summary>
[Long]
public sealed class DatabaseOutageTests
{
    private volatile bool _isDown;

    [Fact]
    public async Task Ended_outage_is_in_the_cluster_status_as_each_silo_observed_it()
    {
        await using FleetCluster fleet = new()
        {
            ConfigureServices = services => services.AddSingleton<StoreProbe>(
                _ => _isDown ? Task.FromException(new IOException("The database is down.")) : Task.CompletedTask),
        };
        await fleet.StartAsync(silos: 2, clients: 0);
        using ClusterStatusService status =
            ActivatorUtilities.CreateInstance<ClusterStatusService>(fleet.Silos[0].ServiceProvider);

        _isDown = true;
        await UntilAsync(
            () => fleet.Silos.All(static s => Get<ClusterMonitor>(s).Current.IsDatabaseDown), "The outage was not detected.");
        _isDown = false;

        await UntilAsync(
            () => status.GetSnapshot().PastOutages.Count(static o => o.Condition == Conditions.DatabaseUnavailable) >= 2,
            "The cluster status lacks the outage of a silo.");
    }
}
