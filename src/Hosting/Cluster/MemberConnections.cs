using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace OpSync.Hosting.Cluster;

/// <summary>Applies <see cref="TcpLiveness"/> to the connections between a cluster's members.</summary>
/// <remarks>
/// Orleans closes a connection only when its silo is declared dead. If a firewall drops one between two healthy members, their
/// calls would time out until the kernel gives up, which takes 15 minutes on Linux. Silos vote against each other
/// sooner than this timeout ends. A shorter one would lose the calls in flight during every brief interruption of the network.
/// </remarks>
internal static class MemberConnections
{
    public static void CloseWhenDead(IServiceCollection services)
    {
        services.Configure<ClientConnectionOptions>(static o => o.ConfigureConnection(AddLiveness));
        services.Configure<SiloConnectionOptions>(static o =>
        {
            o.ConfigureSiloOutboundConnection(AddLiveness);
            o.ConfigureSiloInboundConnection(AddLiveness);
            o.ConfigureGatewayInboundConnection(AddLiveness);
        });
    }

    private static void AddLiveness(IConnectionBuilder builder) => builder.Use(static next => connection =>
    {
        TcpLiveness.Apply(SocketOf(connection));
        return next(connection);
    });

    /// <remarks>Orleans has options for keepalive, but none for the user timeout, and does not expose the socket.</remarks>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_socket")]
    private static extern ref Socket SocketOf(
        [UnsafeAccessorType("Orleans.Networking.Shared.SocketConnection, Orleans.Core")] object connection);
}
