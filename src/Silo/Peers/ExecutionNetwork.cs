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

/// <summary>This silo in the network of the execution clients: one node for each chain, all with the key of the silo.</summary>
internal sealed class ExecutionNetwork : ITransport, IEthObserver, IAsyncDisposable
{
    /// <summary>geth and reth refuse an address for 30 s after each connection from it.</summary>
    private static readonly TimeSpan RedialMin = TimeSpan.FromSeconds(35);

    private readonly Dictionary<IPEndPoint, long> _dialledAt = [];   // under its own lock
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<PeerKey, ExecutionLink> _links = new();
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _resolve;

    /// <param name="resolve">Looks a name up; null for the system's way.</param>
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

    /// <summary>The clock of what is remembered of dials.</summary>
    public TimeProvider Time { get; }

    /// <summary>A chain in this network.</summary>
    /// <param name="Blocks">What is served of it.</param>
    public sealed record Member(ServedChain Chain, StoredEthBlocks Blocks, EthChain Eth, EthNode Node)
    {
        public ForkList Forks => Eth.Forks;

        public ulong ChainId => Chain.Spec.ChainId;

        /// <summary>The fork id of the newest block.</summary>
        public ForkId ForkId => Blocks.Served is var held ? Forks.At(held.Last, held.LastTimestamp) : default;

        /// <summary>True if a record is of a client of this chain.</summary>
        public bool Fits(ForkId remote) =>
            Blocks.Served is var held && Forks.Validate(remote, held.Last, held.LastTimestamp) == ForkIdVerdict.Fits;
    }

    /// <summary>The silo's key; null if its identity is of a kind that this network does not know.</summary>
    public NodeKey? Key { get; }

    /// <summary>The chains that this network has a name for, in the order of the configuration.</summary>
    public IReadOnlyList<Member> Members { get; }

    /// <summary>A chain; null if this network has no name for it.</summary>
    public Member? Find(ulong chainId) => Members.FirstOrDefault(m => m.ChainId == chainId);

    /// <summary>Lets execution clients connect to a swarm. Each gets the chain that it names. Those that wait for us to speak
    /// first hear of the first chain.</summary>
    public void Open(Swarm swarm)
    {
        if (Members is not [{ } member, ..]) return;
        swarm.SharedProtocol = new SharedPortProtocol(
            EthNode.IsRlpx,
            (connection, from) => DetachedWork.Run(() => member.Node.AcceptAsync(connection, from).AsTask()));
    }

    /// <summary>Tells clients the port at which they reach us.</summary>
    public void AdvertisePort(int port)
    {
        foreach (Member member in Members) member.Node.Port = port;
    }

    /// <summary>How long an address must not be dialled yet, whoever dialled it last.</summary>
    public TimeSpan CooldownOf(IPEndPoint address)
    {
        lock (_dialledAt)
        {
            return _dialledAt.TryGetValue(address, out long at) && RedialMin - Time.GetElapsedTime(at) is { Ticks: > 0 } cooldown
                ? cooldown : TimeSpan.Zero;
        }
    }

    /// <summary>Dials a client, which becomes a peer of the chain that it names.</summary>
    /// <param name="member">The chain to name if the client waits for us to speak first.</param>
    /// <returns>What came of it; null if an address has to rest.</returns>
    public async ValueTask<ConnectResult?> DialAsync(
        Member member, NodePublicKey client, IReadOnlyList<IPEndPoint> addresses, CancellationToken cancellationToken)
    {
        lock (_dialledAt)
        {
            foreach (IPEndPoint expired in _dialledAt.Keys.Where(a => CooldownOf(a) == TimeSpan.Zero).ToArray())
                _dialledAt.Remove(expired);
            if (addresses.Any(_dialledAt.ContainsKey)) return null;   // at its other addresses is the same client
            foreach (IPEndPoint address in addresses) _dialledAt[address] = Time.GetTimestamp();
        }

        ConnectResult result = await member.Node.DialAsync(client, OpenAsync, cancellationToken).ConfigureAwait(false);
        if (result.End?.Cause != EndCause.Unreachable) return result;
        lock (_dialledAt)
        {
            foreach (IPEndPoint address in addresses) _dialledAt.Remove(address);   // nobody has seen the connection
        }

        return result;

        async ValueTask<Stream?> OpenAsync(CancellationToken end) =>
            await new TcpRace(addresses, Time).ConnectAsync(end).ConfigureAwait(false) is { } won
                ? new NetworkStream(won.Socket, ownsSocket: true) : null;
    }

    /// <summary>The addresses of a client's name; none if it has none.</summary>
    public async Task<IPEndPoint[]> ResolveAsync(EnodeUrl url, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] found = await _resolve(url.Host, cancellationToken).ConfigureAwait(false);
            return [.. found.Take(TcpTransport.ResolvedMax).Select(ip => new IPEndPoint(ip, url.TcpPort))];
        }
        catch (Exception e) when (e is SocketException or ArgumentException)   // the latter: 0.0.0.0, or a name that is none
        {
            return [];
        }
    }

    /// <summary>Never true: a client is named by the configuration as a peer is, and its grain remembers where it is.</summary>
    public bool Has(PeerKey source) => false;

    public SourceLink? Link(PeerKey source, LinkContext context) =>
        Key is not null && ExecutionKey.Is(source.Value) ? _links[source] = new ExecutionLink(source, this, context) : null;

    /// <summary>A link has ended.</summary>
    public void RemoveLink(ExecutionLink link) => _links.TryRemove(KeyValuePair.Create(link.Key, link));

    public void Connected(EthPeer peer) => _links.GetValueOrDefault(ExecutionKey.Of(peer.Key.Id))?.Wake();

    public void Ended(EthPeer peer, ConnectionEnd end) => _links.GetValueOrDefault(ExecutionKey.Of(peer.Key.Id))?.Wake();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(Members.Select(static m => m.Node.DisposeAsync().AsTask())).ConfigureAwait(false);
        Key?.Dispose();
    }

    /// <summary>The URL that execution clients take; null if they may not connect.</summary>
    /// <param name="swarm">At whose ports they connect.</param>
    /// <param name="advertised">Where others reach us, if that is known.</param>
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
