using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace OpSync.TestKit;

/// <summary>Finds ports for processes that are given a fixed port and reuse it after being killed.</summary>
public static class FreePort
{
    // Below the Linux ephemeral range (ip_local_port_range), so the port is not reassigned while its owner is down, and above
    // the fixed ports of tests/K8s/Images/cluster.sh.
    private const int First = 16_000, Count = 8_000;

    /// <summary>
    /// A port looks free until its owner starts. Binding the UDP port <see cref="Count"/> above it reserves it against all test
    /// processes, until this one exits.
    /// </summary>
    private static readonly ConcurrentBag<UdpClient> Reservations = [];

    /// <summary>Returns an unused loopback port that no other test has been given.</summary>
    public static int Find()
    {
        for (int attempt = 1; ; attempt++)
        {
            int port = First + RandomNumberGenerator.GetInt32(Count);
            using Socket probe = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                Reservations.Add(new UdpClient(new IPEndPoint(IPAddress.Loopback, port + Count)));

                // Do not listen: a child process that is starting would inherit the socket and block the port until its exec.
                probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
                return port;
            }
            catch (SocketException) when (attempt < Count)
            {
                // In use; try another port.
            }
        }
    }
}
