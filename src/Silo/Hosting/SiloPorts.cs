using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace OpSync.Silo.Hosting;

/// <summary>The ports of a silo in a cluster.</summary>
public sealed class SiloPorts
{
    private readonly EndpointOptions _endpoints;

    internal SiloPorts(IOptions<EndpointOptions> endpoints) => _endpoints = endpoints.Value;

    /// <summary>
    /// Verifies that each port is free by binding it before the silo starts. Orleans would share a port in use: the later of two
    /// silos with the same address would silently replace the earlier one.
    /// </summary>
    /// <exception cref="IOException">A port is in use. The message includes the port and its setting.</exception>
    public void Check()
    {
        Check(
            _endpoints.SiloListeningEndpoint ?? new IPEndPoint(_endpoints.AdvertisedIPAddress, _endpoints.SiloPort),
            "cluster.siloPort");
        Check(
            _endpoints.GatewayListeningEndpoint ?? new IPEndPoint(_endpoints.AdvertisedIPAddress, _endpoints.GatewayPort),
            "cluster.gatewayPort");
    }

    private static void Check(IPEndPoint endpoint, string setting)
    {
        using Socket socket = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(endpoint);
        }
        catch (SocketException e)
        {
            throw new IOException(
                $"This silo cannot listen on {endpoint}: {e.Message}. "
                    + $"Set {setting} to a port that is free, or cluster.address to an address of this host.",
                e);
        }
    }
}
