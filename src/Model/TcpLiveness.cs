using System.Net.Sockets;

namespace OpSync.Model;

/// <summary>Makes the kernel end a TCP connection that a firewall or a NAT has dropped silently.</summary>
/// <remarks>
/// Keepalive covers a connection that is idle or awaits a response, and the user timeout one with unacknowledged data. The remote
/// kernel acknowledges both, so a server may take any time to respond. It must not stop reading a request for that long.
/// </remarks>
public static class TcpLiveness
{
    /// <summary>Time without traffic before the first keepalive probe.</summary>
    public const int KeepaliveIdleSeconds = 2;

    /// <summary>Time between probes that get no response.</summary>
    public const int KeepaliveIntervalSeconds = 1;

    /// <summary>Allows for several retransmissions, and ends a dead connection before a query's timeout of 10 s.</summary>
    public const int TimeoutSeconds = 7;

    private const int LinuxUserTimeout = 18;    // TCP_USER_TIMEOUT, in milliseconds
    private const int MacOSDropTime = 0x80;     // TCP_RXT_CONNDROPTIME, in seconds

    /// <summary>Configures a connected socket.</summary>
    public static void Apply(Socket socket)
    {
        const int Probes = (TimeoutSeconds - KeepaliveIdleSeconds) / KeepaliveIntervalSeconds;
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepaliveIdleSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepaliveIntervalSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            if (OperatingSystem.IsLinux()) SetRaw(LinuxUserTimeout, TimeoutSeconds * 1_000);
            if (OperatingSystem.IsMacOS()) SetRaw(MacOSDropTime, TimeoutSeconds);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection was just reset, or a sandbox lacks an option. Each call still has its own timeout.
        }

        void SetRaw(int option, int value) =>
            socket.SetRawSocketOption((int)ProtocolType.Tcp, option, BitConverter.GetBytes(value));
    }
}
