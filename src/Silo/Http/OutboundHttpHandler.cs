using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace OpSync.Silo.Http;

/// <summary>
/// Sends all outbound HTTP requests: to nodes, trusted sources, RPC endpoints, L1 and webhooks. Connections are pooled. When a
/// host name resolves to a new address, later requests go there, even if the old address still responds.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class OutboundHttpHandler : HttpMessageHandler
{
    /// <summary>Interval at which a host name in use is resolved again.</summary>
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Minimum time between pool replacements. Some DNS servers return a different subset of addresses each time, which must not
    /// replace the pool on every lookup.
    /// </summary>
    private static readonly TimeSpan SwitchCooldown = TimeSpan.FromSeconds(30);

    /// <summary>Number of host names above which idle ones are evicted.</summary>
    private const int NamesMax = 256;

    private static readonly TimeSpan EvictAfter = TimeSpan.FromMinutes(5);

    private readonly TimeProvider _time;
    private readonly CertificateExpiryTracker? _certificates;
    private readonly DnsCache _dns;
    private readonly ConcurrentDictionary<string, HostEntry> _hosts = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="certificates">Records the certificates that servers present, or null.</param>
    /// <param name="resolve">Resolves a host name; null for the system resolver.</param>
    public OutboundHttpHandler(
        TimeProvider time, CertificateExpiryTracker? certificates = null,
        Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
    {
        _time = time;
        _certificates = certificates;
        _dns = new DnsCache(resolve ?? AddressRace.ResolveAsync, time);
    }

    /// <inheritdoc/>
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        // IP addresses need no resolution, so they all share one entry.
        Uri url = request.RequestUri!;
        string name = url.HostNameType is UriHostNameType.IPv4 or UriHostNameType.IPv6 ? "" : url.IdnHost;
        if (!_hosts.TryGetValue(name, out HostEntry? entry))
        {
            if (_hosts.Count >= NamesMax) EvictIdle();
            entry = _hosts.GetOrAdd(name, n => new HostEntry(this, n));
        }

        return entry.SendAsync(request, cancellationToken);
    }

    private void EvictIdle()
    {
        foreach ((string name, HostEntry entry) in _hosts)
        {
            if (_time.GetElapsedTime(entry.ResolvedAt) > EvictAfter) _hosts.TryRemove(name, out _);
        }
    }

    /// <summary>Holds the connection pool of one host name and replaces it when the DNS records change.</summary>
    private sealed class HostEntry(OutboundHttpHandler owner, string name)
    {
        private volatile ConnectionPool _pool = new(owner, name);
        private long _resolvedAt = owner._time.GetTimestamp();
        private long? _movedAt;
        private int _isResolving;

        public long ResolvedAt => Volatile.Read(ref _resolvedAt);

        public Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            bool isDue = name.Length > 0 && owner._time.GetElapsedTime(ResolvedAt) >= ResolveInterval;
            if (isDue && Interlocked.Exchange(ref _isResolving, 1) == 0) _ = RefreshAsync();
            return _pool.Calls.SendAsync(request, cancellationToken);
        }

        /// <summary>
        /// Replaces the pool if the name no longer resolves to a connected address. Existing connections stay in use while DNS is
        /// unavailable.
        /// </summary>
        private async Task RefreshAsync()
        {
            try
            {
                IPAddress[] now = await owner._dns.FindAsync(name, CancellationToken.None).ConfigureAwait(false);

                // In-flight calls finish on the old connections, which close when idle.
                bool mayMove = _movedAt is not { } at || owner._time.GetElapsedTime(at) >= SwitchCooldown;
                if (mayMove && now.Length > 0 && _pool.Reached.Keys.Except(now).Any())
                {
                    _pool = new ConnectionPool(owner, name);
                    _movedAt = owner._time.GetTimestamp();
                }
            }
            catch (Exception e) when (e is SocketException or ArgumentException or OperationCanceledException)
            {
                // The next refresh retries.
            }
            finally
            {
                Volatile.Write(ref _resolvedAt, owner._time.GetTimestamp());
                Volatile.Write(ref _isResolving, 0);
            }
        }
    }

    /// <summary>Connections to a host name that were opened while it resolved to the same addresses.</summary>
    private sealed class ConnectionPool
    {
        private readonly OutboundHttpHandler _owner;
        private readonly string _name;

        public ConnectionPool(OutboundHttpHandler owner, string name)
        {
            _owner = owner;
            _name = name;
            Calls = new HttpMessageInvoker(new SocketsHttpHandler
            {
                // Redirects are not followed: the request and its credentials are only for the configured server.
                AllowAutoRedirect = false,
                ConnectCallback = ConnectAsync,
                ConnectTimeout = AddressRace.ConnectTimeout + TimeSpan.FromSeconds(3),   // includes the TLS handshake
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),   // so that a renewed certificate is seen
                SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = Check },
            });
        }

        public HttpMessageInvoker Calls { get; }

        /// <summary>The addresses that connections were opened to.</summary>
        public ConcurrentDictionary<IPAddress, bool> Reached { get; } = [];

        private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
        {
            DnsEndPoint end = context.DnsEndPoint;   // may be the system proxy
            Socket socket = await AddressRace.ConnectAsync(
                end.Host, end.Port, _owner._dns, _owner._time, cancellationToken).ConfigureAwait(false);
            if (end.Host.Equals(_name, StringComparison.OrdinalIgnoreCase) && socket.RemoteEndPoint is IPEndPoint remote)
                Reached[remote.Address] = true;
            return new NetworkStream(socket, ownsSocket: true);
        }

        private bool Check(object sender, X509Certificate? presented, X509Chain? chain, SslPolicyErrors errors)
        {
            X509Certificate2? certificate = presented as X509Certificate2;
            if (certificate is not null) _owner._certificates?.Record(((SslStream)sender).TargetHostName, certificate);
            return CertificateValidationException.Find(certificate, chain, errors, _owner._time.GetUtcNow()) is { } fault
                ? throw fault : true;   // returning false would lose the reason
        }
    }
}
