using System.Net;
using System.Net.Sockets;

namespace OpSync.Libp2p.Swarms;

/// <summary>A protocol that shares a swarm's ports, selected by the first byte of a connection.</summary>
/// <param name="Matches">Returns true for a first byte that only this protocol sends.</param>
/// <param name="Accept">Receives the unread connection and its remote address. Must not block.</param>
public sealed record SharedPortProtocol(Func<byte, bool> Matches, Action<Stream, IPAddress> Accept)
{
    /// <summary>Peeks at the first byte and returns whether it belongs to this protocol.</summary>
    internal async ValueTask<bool> MatchesAsync(Socket socket, CancellationToken cancellationToken)
    {
        byte[] first = new byte[1];
        return await socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken) == 1 && Matches(first[0]);
    }
}

/// <summary>A shared-port connection that invokes a callback when it is closed.</summary>
internal sealed class SharedPortStream(Socket socket, Action ended) : NetworkStream(socket, ownsSocket: true)
{
    private bool _hasEnded;

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (disposing && !Interlocked.Exchange(ref _hasEnded, true)) ended();
    }
}
