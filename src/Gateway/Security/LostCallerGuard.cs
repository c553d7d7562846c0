using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace OpSync.Gateway.Security;

/// <summary>Closes the connections of a lost machine, whose streams would count against its token for 15 minutes.</summary>
/// <remarks>
/// The kernel of a caller that only pauses still acknowledges probes. Linux's user timeout, which <see cref="TcpLiveness"/> sets,
/// would close that connection too, so this guard reads the connection's state instead.
/// </remarks>
/// <param name="timeout">See <see cref="GatewayLimits.AcknowledgmentTimeout"/>.</param>
internal sealed class LostCallerGuard(TimeSpan timeout)
{
    // An idle connection gets probes. The kernel gives up later than this guard, because Kestrel logs that as a failure.
    private const int KeepaliveIdleSeconds = 20;
    private const int KeepaliveIntervalSeconds = 10;
    private const int KeepaliveProbes = 6;

    private const int LinuxTcpInfo = 11;            // TCP_INFO
    private const int LinuxProbeIntervalMax = 44;   // TCP_RTO_MAX_MS, since Linux 6.15
    private const int MacOSDropTime = 0x80;         // TCP_RXT_CONNDROPTIME, in seconds, which spares a paused reader

    /// <summary>By default, the probes of a paused reader back off to one in 2 minutes.</summary>
    private const int ProbeIntervalMaxMilliseconds = 15_000;

    // Offsets in Linux's struct tcp_info.
    private const int RetransmitsOffset = 2;
    private const int ProbesOffset = 3;
    private const int LastAckOffset = 56;

    /// <summary>Connection middleware.</summary>
    public ConnectionDelegate Before(ConnectionDelegate next) => connection =>
    {
        Socket socket = connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket;
        Configure(socket);
        if (OperatingSystem.IsLinux())
        {
            connection.Features.GetRequiredFeature<IConnectionHeartbeatFeature>()
                .OnHeartbeat(_ => AbortIfLost(connection, socket), connection);
        }

        return next(connection);
    };

    /// <summary>Returns true if the caller's kernel has stopped responding.</summary>
    /// <param name="unanswered">Retransmissions or probes since the last acknowledgment. The latest may be in flight.</param>
    /// <param name="silence">Time since the last acknowledgment. For a paused reader, it can exceed the timeout.</param>
    public bool IsLost(int unanswered, TimeSpan silence) => unanswered >= 2 && silence >= timeout;

    private void Configure(Socket socket)
    {
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepaliveIdleSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepaliveIntervalSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepaliveProbes);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            if (OperatingSystem.IsLinux()) SetRaw(LinuxProbeIntervalMax, ProbeIntervalMaxMilliseconds);
            if (OperatingSystem.IsMacOS()) SetRaw(MacOSDropTime, (int)timeout.TotalSeconds);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection was just reset, or the kernel lacks an option.
        }

        void SetRaw(int option, int value) =>
            socket.SetRawSocketOption((int)ProtocolType.Tcp, option, BitConverter.GetBytes(value));
    }

    private void AbortIfLost(ConnectionContext connection, Socket socket)
    {
        Span<byte> info = stackalloc byte[LastAckOffset + sizeof(uint)];
        try
        {
            socket.GetRawSocketOption((int)ProtocolType.Tcp, LinuxTcpInfo, info);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return;   // the connection is already closed
        }

        int unanswered = Math.Max(info[RetransmitsOffset], info[ProbesOffset]);
        TimeSpan silence = TimeSpan.FromMilliseconds(MemoryMarshal.Read<uint>(info[LastAckOffset..]));
        if (IsLost(unanswered, silence)) connection.Abort(new ConnectionAbortedException("The caller is unreachable."));
    }
}
