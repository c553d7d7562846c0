using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace OpSync.Silo.Http;

/// <summary>Looks names up, once for all who ask at a time. While the name service is silent, the last answer counts.</summary>
/// <remarks>On a machine whose first name server is dead, each answer comes after some 5 s, from the next one. It is too late for
/// whoever asked first, and serves those who ask after him. Thread-safe.</remarks>
/// <param name="resolve">Looks a name up. The system may wait for its name service for long, and cannot be stopped.</param>
internal sealed class DnsCache(Func<string, CancellationToken, Task<IPAddress[]>> resolve, TimeProvider time)
{
    private const int NamesMax = 256;

    private readonly ConcurrentDictionary<string, Name> _names = new(StringComparer.OrdinalIgnoreCase);

    /// <exception cref="SocketException">There is no such name, or nobody can tell
    /// (<see cref="SocketError.TryAgain"/>).</exception>
    public async Task<IPAddress[]> FindAsync(string host, CancellationToken cancellationToken)
    {
        if (_names.Count >= NamesMax) _names.Clear();
        Name name = _names.GetOrAdd(host, static _ => new Name());
        Task<IPAddress[]> lookup;
        lock (name) lookup = name.Lookup is { IsCompleted: false } open ? open : name.Lookup = ResolveAsync(host, name);
        try
        {
            return await lookup.WaitAsync(AddressRace.ConnectTimeout, time, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or SocketException { SocketErrorCode: SocketError.TryAgain })
        {
            return name.Known ?? throw new SocketException((int)SocketError.TryAgain);
        }
    }

    private async Task<IPAddress[]> ResolveAsync(string host, Name name) =>
        name.Known = await resolve(host, CancellationToken.None).ConfigureAwait(false);

    private sealed class Name
    {
        public Task<IPAddress[]>? Lookup { get; set; }

        public volatile IPAddress[]? Known;
    }
}
