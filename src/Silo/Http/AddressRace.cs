using System.Net;
using System.Net.Sockets;
using OpSync.Libp2p.Transport;

namespace OpSync.Silo.Http;

/// <summary>Connects to a name for HTTP: looks it up, and has its addresses race (<see cref="TcpRace"/>).</summary>
internal static class AddressRace
{
    /// <summary>Whom a connection takes longer for is not there: a lost packet is sent again after 1 and after 3 s.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Looks a name up, as the system does.</summary>
    public static Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken) =>
        Dns.GetHostAddressesAsync(host, cancellationToken);

    /// <summary>Connects.</summary>
    /// <param name="host">A name or an address.</param>
    /// <param name="dns">Where to look a name up.</param>
    /// <exception cref="SocketException">Nobody is there. <see cref="SocketError.TimedOut"/> says that nothing came back, and
    /// <see cref="SocketError.TryAgain"/> that the name service is silent.</exception>
    public static async Task<Socket> ConnectAsync(
        string host, int port, DnsCache dns, TimeProvider time, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = IPAddress.TryParse(host, out IPAddress? only) ? [only]
            : await dns.FindAsync(host, cancellationToken).ConfigureAwait(false);
        using CancellationTokenSource timeout = new(ConnectTimeout, time);
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            TcpRace race = new([.. addresses.Select(a => new IPEndPoint(a, port))], time);
            return (await race.ConnectAsync(end.Token).ConfigureAwait(false))?.Socket
                ?? throw race.Fault?.Why ?? new SocketException((int)SocketError.HostNotFound);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }
    }
}
