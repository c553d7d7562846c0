using System.Net;
using System.Net.Sockets;

namespace OpSync.Libp2p.Transport;

/// <summary>Looks up TXT records with the system's name servers.</summary>
/// <param name="server">A name server to use instead.</param>
public sealed class DnsTxtLookup(IPEndPoint? server = null) : ITxtLookup
{
    /// <summary>Timeout for a query, including its retries. <see cref="DnsResolver"/> has no option for its own.</summary>
    public TimeSpan QueryTimeout { get; init; } = TimeSpan.FromSeconds(6);

    public async ValueTask<IReadOnlyList<string>> FindAsync(string name, CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(QueryTimeout);
        try
        {
            // A new resolver for each call, because the name servers may be configured or changed after startup.
            await using DnsResolver resolver = new(new DnsResolverOptions { Servers = server is null ? [] : [server] });
            DnsResult<TxtRecord> result = await resolver.ResolveTxtAsync(name, timeout.Token);
            return [.. result.Records.Select(static r => string.Concat(r.Values))];
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return [];
        }
        catch (Exception e) when (IsLookupFailure(e))
        {
            return [];
        }
    }

    /// <summary>True for no response, no network, a malformed response, an invalid name, or no system resolver.</summary>
    private static bool IsLookupFailure(Exception e) =>
        e is TimeoutException or SocketException or IOException or InvalidDataException or ArgumentException
            or InvalidOperationException or PlatformNotSupportedException;
}
