using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Peers;

/// <summary>
/// Identify data of unknown peers is kept while they are connected, because any of them may become a data source.
/// </summary>
public sealed class PeerLinksTests : IAsyncLifetime, ISwarmObserver
{
    private readonly PeerIdentity _own = PeerIdentity.Create(KeyType.Ed25519);
    private readonly PeerIdentity _stranger = PeerIdentity.Create(KeyType.Ed25519);
    private readonly Channel<string> _news = Channel.CreateBounded<string>(64);
    private readonly Channel<LinkState> _told = Channel.CreateBounded<LinkState>(64);
    private readonly SwarmHolder _holder = new();
    private readonly PeerLinks _links;

    public PeerLinksTests()
    {
        IPeerGrain peer = StubProxy.Of<IPeerGrain>((_, args) =>
        {
            _told.Writer.TryWrite((LinkState)args[0]!);
            return Task.FromResult(1L);
        });
        FakeTime time = new();
        _links = new PeerLinks(
            _holder, new ChainRegistry([]), [], StubProxy.Of<IGrainFactory>((_, _) => peer),
            new SwarmBlocklist(new AccessList(time)), new PeerEpochs(), new ClusterPeerIds(), sender: null!, reports: null!,
            Options.Create(new PeerLinkOptions()), time, NullLogger<PeerLinks>.Instance);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _holder.Set(new Swarm(new SwarmOptions(), _own, NullLogger.Instance, TimeProvider.System, this));
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await _holder.Value.ListenAsync(listen, Token);
    }

    public async ValueTask DisposeAsync()
    {
        _links.Stop();
        await _holder.Value.DisposeAsync();
        _own.Dispose();
        _stranger.Dispose();
    }

    /// <summary>Configured peers cannot be removed; all others can.</summary>
    [Fact]
    public void Peer_counts_as_gone_unless_it_is_configured()
    {
        ServedChain chain = new(TestChain.Right.Spec, null!) { Peers = ["named"] };
        PeerLinks links = new(
            _holder, new ChainRegistry([chain]), [], null!, new SwarmBlocklist(new AccessList(new FakeTime())), new PeerEpochs(),
            new ClusterPeerIds(), sender: null!, reports: null!, Options.Create(new PeerLinkOptions()), new FakeTime(),
            NullLogger<PeerLinks>.Instance);
        Assert.Equal((false, true), (links.IsGone(new PeerKey("named")), links.IsGone(new PeerKey(_stranger.Id.ToString()))));
    }

    [Fact]
    public async Task Identify_messages_that_arrive_after_a_disconnect_occupy_no_slots()
    {
        IdentifyInfo info = new() { AgentVersion = "gone" };
        for (int i = 0; i < PeerLinks.IdentifyCacheMax; i++) _links.Identified(Stranger(i), info);

        await using Swarm stranger = await DialAsync();
        await UntilAsync("identified");
        await AssertIsKnownAsync();
    }

    [Fact]
    public async Task Unknown_peer_stays_identified_when_one_of_its_two_connections_ends()
    {
        await using Swarm first = await DialAsync();
        await UntilAsync("identified");
        Swarm second = await DialAsync();
        await UntilAsync("identified");
        await second.DisposeAsync();
        await UntilAsync("disconnected");
        await AssertIsKnownAsync();
    }

    void ISwarmObserver.Connected(ConnectionInfo connection) => _links.Connected(connection);

    void ISwarmObserver.Disconnected(ConnectionInfo connection, string reason)
    {
        _links.Disconnected(connection, reason);
        _news.Writer.TryWrite("disconnected");
    }

    void ISwarmObserver.Identified(PeerId peer, IdentifyInfo info)
    {
        _links.Identified(peer, info);
        _news.Writer.TryWrite("identified");
    }

    private static PeerId Stranger(int number)
    {
        Assert.True(PeerId.TryFromBytes([0, 4, .. BitConverter.GetBytes(number)], out PeerId? id));
        return id;
    }

    private async Task<Swarm> DialAsync()
    {
        Swarm stranger = new(new SwarmOptions(), _stranger, NullLogger.Instance, TimeProvider.System);
        Assert.True((await stranger.DialAsync(_own.Id, _holder.Value.ListenAddresses, Token)).IsConnected);
        return stranger;
    }

    private async Task UntilAsync(string news)
    {
        using CancellationTokenSource patience = Patience();
        while (await _news.Reader.ReadAsync(patience.Token) != news)
        {
        }
    }

    private static CancellationTokenSource Patience()
    {
        CancellationTokenSource patience = CancellationTokenSource.CreateLinkedTokenSource(Token);
        patience.CancelAfter(TimeSpan.FromSeconds(60));
        return patience;
    }

    /// <summary>Makes the unknown peer a data source and asserts that its grain receives its identify data.</summary>
    private async Task AssertIsKnownAsync()
    {
        _links.Connect(new PeerKey(_stranger.Id.ToString()), [], epoch: 1);
        using CancellationTokenSource patience = Patience();
        while (!(await _told.Reader.ReadAsync(patience.Token)).Identified)
        {
        }
    }
}
