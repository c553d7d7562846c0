using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>The UDP socket. One reader and one writer at a time.</summary>
internal sealed class DiscoverySocket : IDisposable
{
    private readonly Socket _socket;
    private readonly ILogger _logger;
    private readonly SocketAddress _sender;
    private readonly SocketAddress _receiver;

    public DiscoverySocket(IPEndPoint listen, ILogger logger)
    {
        _logger = logger;
        _socket = new Socket(listen.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            if (listen.AddressFamily == AddressFamily.InterNetworkV6) _socket.DualMode = true;
            _socket.Bind(listen);
        }
        catch
        {
            _socket.Dispose();
            throw;
        }

        Local = (IPEndPoint)_socket.LocalEndPoint!;
        _sender = new SocketAddress(listen.AddressFamily);
        _receiver = new SocketAddress(listen.AddressFamily);
    }

    public IPEndPoint Local { get; }

    public async ValueTask<(int Size, UdpAddress From)> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                int size = await _socket.ReceiveFromAsync(buffer, SocketFlags.None, _sender, cancellationToken);
                return (size, UdpAddress.Read(_sender));
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.MessageSize)
            {
                // Windows reports an unreachable destination or an oversized inbound datagram this way.
            }
        }
    }

    /// <summary>Sends and clears an outbox. A send failure is treated as packet loss.</summary>
    public void Send(List<(UdpAddress To, byte[] Packet)> outbox)
    {
        foreach ((UdpAddress to, byte[] packet) in outbox)
        {
            try
            {
                to.Write(_receiver);
                _socket.SendTo(packet, SocketFlags.None, _receiver);
            }
            catch (SocketException e)
            {
                Log.SendFailed(_logger, to.ToString(), e.SocketErrorCode);
            }
        }

        outbox.Clear();
    }

    public void Dispose() => _socket.Dispose();
}
