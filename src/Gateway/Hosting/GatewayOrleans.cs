using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Gateway.Problems;
using Orleans.Configuration;
using Orleans.Serialization;

namespace OpSync.Gateway.Hosting;

/// <summary>The way from a gateway to the grains of a cluster: an Orleans client, which finds silos in the database.</summary>
internal static class GatewayOrleans
{
    /// <summary>How soon a silo that came is used, and one that went is not: one query each time.</summary>
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(1);

    /// <summary>A call that was under way to a silo that died is given up after this long, and its caller may try again. By then the silo
    /// counts as dead (7 s at most, by default) and this process knows it: the second try goes elsewhere.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(8), ResponseTimeoutFast = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ConnectRetryDelay = TimeSpan.FromSeconds(1);

    public static void Add(IHostApplicationBuilder builder, GatewayCluster cluster) => builder.UseOrleansClient(client =>
    {
        client.Configure<ExceptionSerializationOptions>(static o => o.SupportedNamespacePrefixes.UnionWith(["OpSync.", "Npgsql"]));   // as in the silos
        client.Configure<ClusterOptions>(o => (o.ClusterId, o.ServiceId) = (cluster.ClusterId, cluster.ServiceId));
        client.Configure<GatewayOptions>(static o => o.GatewayListRefreshPeriod = RefreshPeriod);
        client.Configure<ClientMessagingOptions>(o => o.ResponseTimeout = cluster.FastFailover ? ResponseTimeoutFast : ResponseTimeout);

        // Whoever starts first waits for the others: a cluster that is not there yet is no reason to end.
        client.UseConnectionRetryFilter(static async (_, stopping) =>
        {
            await Task.Delay(ConnectRetryDelay, stopping).ConfigureAwait(false);
            return true;
        });
        if (cluster.Tls is { } tls) client.UseTls(tls);
        client.AddActivityPropagation();
        client.AddOutgoingGrainCallFilter<OutageFilter>();

        // It passes over silos that failed a moment ago, by the time of day: for as long as the clock was ahead, if that was set
        // back.
        client.Services.AddKeyedSingleton<TimeProvider>(
            TimeProviderNames.Messaging, static (s, _) => new SteadyTimeProvider(s.GetRequiredService<TimeProvider>()));
        client.UseAdoNetClustering(o => (o.Invariant, o.ConnectionString) = ("Npgsql", cluster.ConnectionString));
    });
}
