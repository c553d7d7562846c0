using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;

namespace OpSync.Silo.Http;

/// <summary>
/// Resolves host names and coalesces concurrent lookups. Returns the last known addresses while DNS is unavailable.
/// </summary>
/// <remarks>
/// If the machine's first name server is down, each response comes from the next one after about 5 s. That is too late for the
/// first caller, but later callers can use it. Thread-safe.
/// </remarks>
/// <param name="resolve">Resolves a host name. The system resolver may block for a long time and cannot be canceled.</param>
internal sealed class DnsCache(Func<string, CancellationToken, Task<IPAddress[]>> resolve, TimeProvider time)
{
    /// <summary>Two names per node, for its Engine API and its RPC port, and a margin for all other endpoints.</summary>
    private const int NamesMax = 3 * INodeRegistryGrain.NodesMax;

    private readonly LruTable<string, Name> _names = new(NamesMax);

    /// <exception cref="SocketException">
    /// The name does not exist, or DNS is unavailable (<see cref="SocketError.TryAgain"/>).
    /// </exception>
    public async Task<IPAddress[]> FindAsync(string host, CancellationToken cancellationToken)
    {
        Name name = GetOrAdd(host.ToLowerInvariant());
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

    private Name GetOrAdd(string host)
    {
        lock (_names)
        {
            if (_names.TryGet(host, out Name? known)) return known;
            Name added = new();
            _names.Set(host, added);
            return added;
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
