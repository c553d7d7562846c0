using System.Net;
using System.Net.Sockets;
using OpSync.Sync.Chains;

namespace OpSync.Grains.Tests.Modules.Heads;

/// <summary>A trusted source that never responds, for tests that send its reports to the head grain themselves.</summary>
internal static class SilentSource
{
    private static readonly TcpListener Listener = Listen();

    public static SourceEndpoint Endpoint => new(new Uri($"http://{Listener.LocalEndpoint}/"), SourceKind.OpNode, []);

    private static TcpListener Listen()
    {
        TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return listener;
    }
}
