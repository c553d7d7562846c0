using System.Net;
using System.Net.Sockets;

namespace OpSync.Libp2p.Swarms;

/// <summary>A protocol that shares the ports of a swarm. The first byte of a connection tells whose it is.</summary>
/// <param name="Matches">True for a first byte that only this protocol sends.</param>
/// <param name="Accept">Gets the connection, from its first byte on, and where it comes from. It may not block.</param>
public sealed record SharedPortProtocol(Func<byte, bool> Matches, Action<Stream, IPAddress> Accept)
{
    /// <summary>Waits for the first byte, and leaves it in the socket.</summary>
    internal async ValueTask<bool> MatchesAsync(Socket socket, CancellationToken cancellationToken)
    {
        byte[] first = new byte[1];
        return await socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken) == 1 && Matches(first[0]);
    }
}

/// <summary>The connection of a guest, which says when it ends.</summary>
internal sealed class SharedPortStream(Socket socket, Action ended) : NetworkStream(socket, ownsSocket: true)
{
    private bool _hasEnded;

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (disposing && !Interlocked.Exchange(ref _hasEnded, true)) ended();
    }
}
