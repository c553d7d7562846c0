using OpSync.Silo.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Heads;

/// <summary>
/// Identifies the server behind a trusted source's URL, so that two names for one node share a vote. The check at startup is not
/// enough, because a name may resolve only later.
/// </summary>
internal sealed class SourceServerResolver(TimeProvider time)
{
    /// <summary>Only the first lookup of a name is awaited. A timeout fails that poll, so that it cannot vote twice.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(30);

    private readonly NodeEndpointResolver _resolver = new(time);

    /// <summary>Returns the IP address, port and path; null if the name does not resolve, as behind an HTTP proxy.</summary>
    /// <remarks>URLs with TLS or a default port have none, because a proxy there may route to several nodes by name.</remarks>
    public async Task<string?> FindAsync(Uri url, CancellationToken cancellationToken)
    {
        if (url is not { Scheme: "http" or "ws", IsDefaultPort: false }) return null;
        ResolvedNodeEndpoint? server = await _resolver.FindAsync(url, cancellationToken)
            .WaitAsync(LookupTimeout, time, cancellationToken).ConfigureAwait(false);
        return server is null ? null : FormattableString.Invariant($"{server.Address}:{server.Port}{url.AbsolutePath}");
    }
}
