using System.Net;
using OpSync.Silo.Http;

namespace OpSync.Modules.Heads.Polling;

/// <summary>
/// Identifies the server behind a trusted source's URL, so that two names for one node share a vote. The check at startup is not
/// enough, because a name may resolve only later.
/// </summary>
/// <param name="resolve">Resolves a host name; null for the system resolver.</param>
internal sealed class SourceServerResolver(
    Uri url, TimeProvider time, Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
{
    /// <summary>Well below the 30 s for which a report counts. Behind an HTTP proxy, DNS may never respond.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(10);

    private readonly NodeEndpointResolver _resolver = new(time, resolve);
    private Task _lookup = Task.CompletedTask;
    private long? _startedAt;

    /// <summary>The last known IP address, port and path; null if the name has never resolved.</summary>
    /// <remarks>URLs with TLS or a default port have none, because a proxy there may route to several nodes by name.</remarks>
    public string? Server { get; private set; }

    /// <summary>Starts a lookup if one is due. Call it before each poll, so that a wait does not age the poll's result.</summary>
    /// <param name="isReconnecting">True if the last poll failed, perhaps because the name did not exist yet.</param>
    public async Task RefreshAsync(bool isReconnecting, CancellationToken cancellationToken)
    {
        if (url is not { Scheme: "http" or "ws", IsDefaultPort: false } || !_lookup.IsCompleted) return;

        // Without an address, the source's first report would be a second vote. Other lookups run in the background.
        bool isAwaited = Server is null && (_startedAt is null || isReconnecting);
        if (!isAwaited && _startedAt is { } last && time.GetElapsedTime(last) < RefreshInterval) return;
        _startedAt = time.GetTimestamp();
        _lookup = LookUpAsync(cancellationToken);
        if (isAwaited)
            await _lookup.WaitAsync(WaitMax, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task LookUpAsync(CancellationToken cancellationToken)
    {
        _resolver.Invalidate(url);
        if (await _resolver.FindAsync(url, cancellationToken).ConfigureAwait(false) is { } found)
            Server = FormattableString.Invariant($"{found.Address}:{found.Port}{url.AbsolutePath}");
    }
}
