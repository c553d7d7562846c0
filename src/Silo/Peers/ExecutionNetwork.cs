using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Transport;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Silo.Serving;

namespace OpSync.Silo.Peers;

/// <summary>
/// This silo's presence in the devp2p network of execution clients: one node per chain, all using the silo's key.
/// </summary>
internal sealed class ExecutionNetwork : ITransport, IEthObserver, IAsyncDisposable
{
    /// <summary>geth and reth reject an address for 30 s after each connection from it.</summary>
    private static readonly TimeSpan RedialMin = TimeSpan.FromSeconds(35);

    private readonly Dictionary<IPEndPoint, long> _dialledAt = [];   // locked on itself
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<PeerKey, ExecutionLink> _links = new();
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _resolve;

    /// <param name="resolve">Resolves a host name; null for the system resolver.</param>
    public ExecutionNetwork(
        ChainRegistry chains, PeerIdentity identity, TimeProvider time, ILogger log,
        Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
    {
        _resolve = resolve ?? AddressRace.ResolveAsync;
        Key = KeyOf(identity);
        Time = new SteadyTimeProvider(time);
        Members = Key is null ? [] : [.. chains.Chains.Select(Join).OfType<Member>()];
        foreach (Member member in Members) member.Node.Others = [.. Members.Where(m => m != member).Select(static m => m.Node)];

        Member? Join(ServedChain chain)
        {
            if (!ForkList.TryCreate(chain.Spec, out ForkList? forks)) return null;
            StoredEthBlocks blocks = new(chain, time, _stopping.Token);
            EthNodeOptions options = new() { ClientName = new SwarmOptions().AgentVersion };
            EthChain eth = new(chain.Spec.ChainId, () => ForkList.TryCreate(chain.Spec, out ForkList? now) ? now : forks);
            return new Member(chain, blocks, eth, new EthNode(options, Key, eth, blocks, this, log, Time));
        }
    }

    /// <summary>The clock used for dial records.</summary>
    public TimeProvider Time { get; }

    /// <summary>A chain in this network.</summary>
    /// <param name="Blocks">The blocks served for it.</param>
    public sealed record Member(ServedChain Chain, StoredEthBlocks Blocks, EthChain Eth, EthNode Node)
    {
        public ForkList Forks => Eth.Forks;

        public ulong ChainId => Chain.Spec.ChainId;

        /// <summary>The fork ID of the latest block.</summary>
        public ForkId ForkId => Blocks.Served is var held ? Forks.At(held.Last, held.LastTimestamp) : default;

        /// <summary>True if a remote fork ID is compatible with this chain.</summary>
        public bool Fits(ForkId remote) =>
            Blocks.Served is var held && Forks.Validate(remote, held.Last, held.LastTimestamp) == ForkIdVerdict.Fits;
    }

    /// <summary>The silo's node key; null if its identity is not a secp256k1 key.</summary>
    public NodeKey? Key { get; }

    /// <summary>The chains that have a fork ID, in configuration order.</summary>
    public IReadOnlyList<Member> Members { get; }

    /// <summary>Returns a chain, or null if it has no fork ID.</summary>
    public Member? Find(ulong chainId) => Members.FirstOrDefault(m => m.ChainId == chainId);

    /// <summary>
    /// Accepts execution client connections on a swarm's ports. Each client joins the chain that it announces. Clients that wait
    /// for our status first are offered the first chain.
    /// </summary>
    public void Open(Swarm swarm)
    {
        if (Members is not [{ } member, ..]) return;
        swarm.SharedProtocol = new SharedPortProtocol(
            EthNode.IsRlpx,
            (connection, from) => DetachedWork.Run(() => member.Node.AcceptAsync(connection, from).AsTask()));
    }

    /// <summary>Sets the port advertised to execution clients.</summary>
    public void AdvertisePort(int port)
    {
        foreach (Member member in Members) member.Node.Port = port;
    }

    /// <summary>Returns an address's remaining redial cooldown, which all callers share.</summary>
    public TimeSpan CooldownOf(IPEndPoint address)
    {
        lock (_dialledAt)
        {
            return _dialledAt.TryGetValue(address, out long at) && RedialMin - Time.GetElapsedTime(at) is { Ticks: > 0 } cooldown
                ? cooldown : TimeSpan.Zero;
        }
    }

    /// <summary>Dials a client, which becomes a peer of the chain that it announces.</summary>
    /// <param name="member">The chain to announce if the client waits for our status first.</param>
    /// <returns>The result, or null if an address is in cooldown.</returns>
    public async ValueTask<ConnectResult?> DialAsync(
        Member member, NodePublicKey client, IReadOnlyList<IPEndPoint> addresses, CancellationToken cancellationToken)
    {
        lock (_dialledAt)
        {
            foreach (IPEndPoint expired in _dialledAt.Keys.Where(a => CooldownOf(a) == TimeSpan.Zero).ToArray())
                _dialledAt.Remove(expired);
            if (addresses.Any(_dialledAt.ContainsKey)) return null;   // its other addresses reach the same client
            foreach (IPEndPoint address in addresses) _dialledAt[address] = Time.GetTimestamp();
        }

        ConnectResult result = await member.Node.DialAsync(client, OpenAsync, cancellationToken).ConfigureAwait(false);
        if (result.End?.Cause != EndCause.Unreachable) return result;
        lock (_dialledAt)
        {
            foreach (IPEndPoint address in addresses) _dialledAt.Remove(address);   // the client never saw the connection
        }

        return result;

        async ValueTask<Stream?> OpenAsync(CancellationToken end) =>
            await new TcpRace(addresses, Time).ConnectAsync(end).ConfigureAwait(false) is { } won
                ? new NetworkStream(won.Socket, ownsSocket: true) : null;
    }

    /// <summary>Resolves a client's host name; returns an empty array if that fails.</summary>
    public async Task<IPEndPoint[]> ResolveAsync(EnodeUrl url, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] found = await _resolve(url.Host, cancellationToken).ConfigureAwait(false);
            return [.. found.Take(TcpTransport.ResolvedMax).Select(ip => new IPEndPoint(ip, url.TcpPort))];
        }
        catch (Exception e) when (e is SocketException or ArgumentException)   // the latter for 0.0.0.0 or an invalid name
        {
            return [];
        }
    }

    /// <summary>Always false: execution clients are configured as peers, and their grains store their addresses.</summary>
    public bool Has(PeerKey source) => false;

    public SourceLink? Link(PeerKey source, LinkContext context) =>
        Key is not null && ExecutionKey.Is(source.Value) ? _links[source] = new ExecutionLink(source, this, context) : null;

    /// <summary>Removes a link that has stopped.</summary>
    public void RemoveLink(ExecutionLink link) => _links.TryRemove(KeyValuePair.Create(link.Key, link));

    public void Connected(EthPeer peer) => _links.GetValueOrDefault(ExecutionKey.Of(peer.Key.Id))?.Wake();

    public void Ended(EthPeer peer, ConnectionEnd end) => _links.GetValueOrDefault(ExecutionKey.Of(peer.Key.Id))?.Wake();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(Members.Select(static m => m.Node.DisposeAsync().AsTask())).ConfigureAwait(false);
        Key?.Dispose();
    }

    /// <summary>Returns the enode URL for execution clients, or null if they may not connect.</summary>
    /// <param name="swarm">The swarm whose ports they connect to.</param>
    /// <param name="advertised">The externally reachable address, if known.</param>
    public string? UrlAt(Swarm swarm, IPAddress? advertised = null) =>
        Key is { } key && swarm.SharedProtocolAddress is { } at
            ? new EnodeUrl(key.PublicKey, (advertised ?? at.Address).ToString(), at.Port, at.Port).ToString() : null;

    internal static NodeKey? KeyOf(PeerIdentity identity)
    {
        Span<byte> key = stackalloc byte[PeerIdentity.PrivateKeySize];
        try
        {
            return identity.TryCopySecp256k1(key) && NodeKey.TryCreate(key, out NodeKey? node) ? node : null;
        }
        finally
        {
            CryptographicOperations.ZeroMemory(key);
        }
    }
}
