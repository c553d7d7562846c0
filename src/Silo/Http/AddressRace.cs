using System.Net;
using System.Net.Sockets;
using OpSync.Libp2p.Transport;

namespace OpSync.Silo.Http;

/// <summary>Opens a TCP connection for HTTP: resolves the host name and races its addresses (<see cref="TcpRace"/>).</summary>
internal static class AddressRace
{
    /// <summary>Connect timeout. Allows for the retransmission of a lost packet after 1 s and 3 s.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Resolves a host name with the system resolver.</summary>
    public static Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken) =>
        Dns.GetHostAddressesAsync(host, cancellationToken);

    /// <summary>Connects to a host, with <see cref="TcpLiveness"/>.</summary>
    /// <param name="host">A host name or IP address.</param>
    /// <param name="dns">Resolves host names.</param>
    /// <exception cref="SocketException">
    /// The host is unreachable. <see cref="SocketError.TimedOut"/> means that it did not respond, and
    /// <see cref="SocketError.TryAgain"/> that DNS did not respond.
    /// </exception>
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
            Socket socket = (await race.ConnectAsync(end.Token).ConfigureAwait(false))?.Socket
                ?? throw race.Fault?.Why ?? new SocketException((int)SocketError.HostNotFound);
            TcpLiveness.Apply(socket);
            return socket;
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }
    }
}
