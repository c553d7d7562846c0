using System.Net.Sockets;

namespace OpSync.TestKit;

/// <summary>Reads the options with which Linux detects a dead connection.</summary>
public static class SocketLiveness
{
    private const int UserTimeout = 18;

    /// <summary>Returns the options of a socket.</summary>
    public static (bool HasKeepalive, int IdleSeconds, int UserTimeoutMilliseconds) Read(Socket socket)
    {
        byte[] timeout = new byte[sizeof(int)];
        socket.GetRawSocketOption((int)ProtocolType.Tcp, UserTimeout, timeout);
        return (
            socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive) is not 0,
            (int)socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime)!,
            BitConverter.ToInt32(timeout));
    }
}
