using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace OpSync.TestKit;

/// <summary>Finds ports for processes that are given a fixed port and reuse it after being killed.</summary>
public static class FreePort
{
    // Below the Linux ephemeral range (ip_local_port_range), so the port is not reassigned while its owner is down.
    private const int First = 12_000, End = 32_000;

    /// <summary>Returns an unused loopback port.</summary>
    public static int Find()
    {
        while (true)
        {
            int port = RandomNumberGenerator.GetInt32(First, End);
            using TcpListener listener = new(IPAddress.Loopback, port);
            try
            {
                listener.Start();
                return port;
            }
            catch (SocketException)
            {
                // In use; try another port.
            }
        }
    }
}
