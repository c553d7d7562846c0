using System.Net;
using System.Net.Sockets;

namespace OpSync.Cli.Diagnostics;

/// <summary>Finds out which ports of this machine are free, by binding them briefly.</summary>
internal static class LocalPorts
{
    /// <summary>The port of the default <c>p2p.listen</c>. kona-node and base-consensus use it for discovery too.</summary>
    public const int DefaultP2p = 9223;

    private const int CandidatesMax = 50;

    /// <summary>
    /// Returns the first port from the default that is free for TCP and UDP, or the default if there is none. It skips every
    /// other port, because discovery on Base also uses the next one.
    /// </summary>
    public static int FindP2p() => Enumerable.Range(0, CandidatesMax).Select(static i => DefaultP2p + (2 * i)).FirstOrDefault(
        static port => IsFree(IPAddress.Any, port, SocketType.Stream) && IsFree(IPAddress.Any, port, SocketType.Dgram),
        DefaultP2p);

    public static bool IsFree(IPAddress address, int port, SocketType type)
    {
        using Socket socket = new(address.AddressFamily, type, type == SocketType.Stream ? ProtocolType.Tcp : ProtocolType.Udp);
        try
        {
            socket.Bind(new IPEndPoint(address, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
