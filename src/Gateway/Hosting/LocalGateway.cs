using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Streaming.Listing;

namespace OpSync.Gateway.Hosting;

/// <summary>Describes this gateway as a member of its cluster. Absent outside a cluster.</summary>
internal sealed class LocalGateway(GatewaySettings settings, IServer server, LocalStreamDirectory streams)
{
    /// <summary>Returns null until the server listens, because its port is not known before.</summary>
    public GatewayReport? Describe()
    {
        if (server.Features.Get<IServerAddressesFeature>()?.Addresses.FirstOrDefault() is not { } url) return null;
        return new GatewayReport
        {
            Name = Environment.MachineName,
            Address = new Uri(url).Authority,
            Version = settings.Version,
            OpenStreams = streams.Slots.Used,
        };
    }
}
