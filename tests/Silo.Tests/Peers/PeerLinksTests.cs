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
    private readonly PeerIdentity _unknownPeer = PeerIdentity.Create(KeyType.Ed25519);
    private readonly Channel<string> _updates = Channel.CreateBounded<string>(64);
    private readonly Channel<LinkState> _reported = Channel.CreateBounded<LinkState>(64);
    private readonly SwarmHolder _holder = new();
    private readonly PeerLinks _links;

    public PeerLinksTests()
    {
        IPeerGrain peer = StubProxy.Of<IPeerGrain>((_, args) =>
        {
            _reported.Writer.TryWrite((LinkState)args[0]!);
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
        _holder.Set(new Swarm(new SwarmOptions(), _own, NullLogger.Instance, PatientTime.Instance, this));
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await _holder.Value.ListenAsync(listen, Token);
    }

    public async ValueTask DisposeAsync()
    {
        _links.Stop();
        await _holder.Value.DisposeAsync();
        _own.Dispose();
        _unknownPeer.Dispose();
    }

    /// <summary>Configured peers cannot be removed; all others can.</summary>
    [Fact]
    public void Peer_without_a_link_counts_as_gone_unless_it_is_configured()
    {
        ServedChain chain = new(TestChain.Right.Spec, null!) { Options = new() { Peers = ["named"] } };
        PeerLinks links = new(
            _holder, new ChainRegistry([chain]), [], null!, new SwarmBlocklist(new AccessList(new FakeTime())), new PeerEpochs(),
            new ClusterPeerIds(), sender: null!, reports: null!, Options.Create(new PeerLinkOptions()), new FakeTime(),
            NullLogger<PeerLinks>.Instance);
        Assert.Equal((false, true), (links.IsGone(new PeerKey("named")), links.IsGone(new PeerKey(_unknownPeer.Id.ToString()))));
    }

    [Fact]
    public async Task Identify_messages_of_disconnected_peers_do_not_fill_the_identify_cache()
    {
        IdentifyInfo info = new() { AgentVersion = "gone" };
        for (int i = 0; i < PeerLinks.IdentifyCacheMax; i++) _links.Identified(UnknownPeer(i), info);

        await using Swarm unknownPeer = await DialAsync();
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
        _updates.Writer.TryWrite("disconnected");
    }

    void ISwarmObserver.Identified(PeerId peer, IdentifyInfo info)
    {
        _links.Identified(peer, info);
        _updates.Writer.TryWrite("identified");
    }

    private static PeerId UnknownPeer(int number)
    {
        Assert.True(PeerId.TryFromBytes([0, 4, .. BitConverter.GetBytes(number)], out PeerId? id));
        return id;
    }

    private async Task<Swarm> DialAsync()
    {
        Swarm unknownPeer = new(new SwarmOptions(), _unknownPeer, NullLogger.Instance, PatientTime.Instance);
        Assert.True((await unknownPeer.DialAsync(_own.Id, _holder.Value.ListenAddresses, Token)).IsConnected);
        return unknownPeer;
    }

    private async Task UntilAsync(string expectedUpdate)
    {
        using CancellationTokenSource timeout = NewTimeout();
        while (await _updates.Reader.ReadAsync(timeout.Token) != expectedUpdate)
        {
        }
    }

    private static CancellationTokenSource NewTimeout()
    {
        CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(Token);
        timeout.CancelAfter(TestTime.Max);
        return timeout;
    }

    /// <summary>Makes the unknown peer a data source and asserts that its grain receives its identify data.</summary>
    private async Task AssertIsKnownAsync()
    {
        _links.Connect(new PeerKey(_unknownPeer.Id.ToString()), [], epoch: 1);
        using CancellationTokenSource timeout = NewTimeout();
        while (!(await _reported.Reader.ReadAsync(timeout.Token)).Identified)
        {
        }
    }
}
