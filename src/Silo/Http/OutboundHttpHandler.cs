using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using OpSync.Silo.Monitoring;

namespace OpSync.Silo.Http;

/// <summary>Sends HTTP requests over the network, whoever they are for: nodes, sources, endpoints, L1, webhooks. Connections are
/// kept. If a name moves to another machine, the next requests go there, even if the old machine still answers.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class OutboundHttpHandler : HttpMessageHandler
{
    /// <summary>A name in use is looked up this often.</summary>
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(2);

    /// <summary>Some name services tell a few of many addresses, others each time. Such a name does not move with each
    /// look.</summary>
    private static readonly TimeSpan SwitchCooldown = TimeSpan.FromSeconds(30);

    /// <summary>Names beyond which those that nobody asked for lately are forgotten.</summary>
    private const int NamesMax = 256;

    private static readonly TimeSpan EvictAfter = TimeSpan.FromMinutes(5);

    private readonly TimeProvider _time;
    private readonly CertificateExpiryTracker? _certificates;
    private readonly DnsCache _dns;
    private readonly ConcurrentDictionary<string, HostEntry> _hosts = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="certificates">Hears of the certificates that servers show; null for nobody.</param>
    /// <param name="resolve">Looks a name up; null for the system.</param>
    public OutboundHttpHandler(
        TimeProvider time, CertificateExpiryTracker? certificates = null,
        Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null) =>
        (_time, _certificates, _dns) = (time, certificates, new DnsCache(resolve ?? AddressRace.ResolveAsync, time));

    /// <inheritdoc/>
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        // An address stays what it is, so all of them share a line.
        string host = request.RequestUri!.IdnHost;
        string name = IPAddress.TryParse(host, out _) ? "" : host;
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

    /// <summary>The way to one name, which changes when the name moves.</summary>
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

        /// <summary>Opens a new way if the name has left an address that we are connected to. While nobody tells where it is, the
        /// connections that there are stay in use.</summary>
        private async Task RefreshAsync()
        {
            try
            {
                IPAddress[] now = await owner._dns.FindAsync(name, CancellationToken.None).ConfigureAwait(false);

                // Calls under way end where they began. The old connections close when they are idle.
                bool mayMove = _movedAt is not { } at || owner._time.GetElapsedTime(at) >= SwitchCooldown;
                if (mayMove && now.Length > 0 && _pool.Reached.Keys.Except(now).Any())
                    (_pool, _movedAt) = (new ConnectionPool(owner, name), owner._time.GetTimestamp());
            }
            catch (Exception e) when (e is SocketException or ArgumentException or OperationCanceledException)
            {
                // The next look tries it again.
            }
            finally
            {
                Volatile.Write(ref _resolvedAt, owner._time.GetTimestamp());
                Volatile.Write(ref _isResolving, 0);
            }
        }
    }

    /// <summary>Connections to a name, made while it stood for the same machines.</summary>
    private sealed class ConnectionPool
    {
        private readonly OutboundHttpHandler _owner;
        private readonly string _name;

        public ConnectionPool(OutboundHttpHandler owner, string name)
        {
            (_owner, _name) = (owner, name);
            Calls = new HttpMessageInvoker(new SocketsHttpHandler
            {
                // No redirect is followed: what is sent, and the keys in it, are for the server that was named.
                AllowAutoRedirect = false,
                ConnectCallback = ConnectAsync,
                ConnectTimeout = AddressRace.ConnectTimeout + TimeSpan.FromSeconds(3),   // with its TLS
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),   // so that a renewed certificate is seen
                SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = Check },
            });
        }

        public HttpMessageInvoker Calls { get; }

        /// <summary>The addresses that the name led to.</summary>
        public ConcurrentDictionary<IPAddress, bool> Reached { get; } = [];

        private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
        {
            DnsEndPoint end = context.DnsEndPoint;   // a proxy, where the system has one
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
                ? throw fault : true;   // "false" would not say why
        }
    }
}
