using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts;
using OpSync.Gateway.Problems;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Runtime.Membership;
using Orleans.Serialization;

namespace OpSync.Gateway.Hosting;

/// <summary>Configures the gateway's Orleans client, which discovers silos through the database.</summary>
internal static class GatewayOrleans
{
    /// <summary>Refresh interval of the silo list. Each refresh is one query.</summary>
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Timeout for a grain call, after which the caller may retry. By then a dead silo has been detected (within 7 s by default)
    /// and this process knows it, so the retry goes to another silo.
    /// </summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(8);

    /// <summary>The same with fast failover.</summary>
    private static readonly TimeSpan ResponseTimeoutFast = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ConnectRetryDelay = TimeSpan.FromSeconds(1);

    public static void Add(IHostApplicationBuilder builder, GatewayCluster cluster) => builder.UseOrleansClient(client =>
    {
        // as in the silos
        client.Configure<ExceptionSerializationOptions>(
            static o => o.SupportedNamespacePrefixes.UnionWith(["OpSync.", "Npgsql"]));
        client.Configure<ClusterOptions>(o =>
        {
            o.ClusterId = cluster.ClusterId;
            o.ServiceId = cluster.ServiceId;
        });
        client.Configure<GatewayOptions>(static o => o.GatewayListRefreshPeriod = RefreshPeriod);
        client.Configure<ClientMessagingOptions>(
            o => o.ResponseTimeout = cluster.FastFailover ? ResponseTimeoutFast : ResponseTimeout);

        // Retry indefinitely: the gateway may start before the cluster.
        client.UseConnectionRetryFilter(static async (_, stopping) =>
        {
            await Task.Delay(ConnectRetryDelay, stopping).ConfigureAwait(false);
            return true;
        });
        client.UseTls(cluster.Tls);
        client.AddOutgoingGrainCallFilter<FailedCallFilter>();
        client.AddActivityPropagation();
        client.AddOutgoingGrainCallFilter<OutageFilter>();

        // Orleans skips recently failed silos based on wall-clock time. Use a monotonic clock, so that setting the clock back
        // does not prolong this.
        client.Services.AddKeyedSingleton<TimeProvider>(
            TimeProviderNames.Messaging, static (s, _) => new SteadyTimeProvider(s.GetRequiredService<TimeProvider>()));
        client.UseAdoNetClustering(o =>
        {
            o.Invariant = "Npgsql";
            o.DataSource = cluster.Database;
        });
        client.Services.AddSingleton<IGatewayListProvider>(static s => new PreferredSiloList(
            ActivatorUtilities.CreateInstance<AdoNetGatewayListProvider>(s), s.GetRequiredService<Outages>()));
    });
}
