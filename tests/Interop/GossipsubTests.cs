using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop;

/// <summary>Gossipsub in one mesh with js-libp2p, both sides using unsigned messages.</summary>
[Long]
public sealed class GossipsubTests
{
    private const string Topic = "/optimism/10/3/blocks";

    private static readonly int[] Sizes = [1, 1_023, 5_000, 1024 * 1024, 20];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Messages_of_every_size_are_delivered_in_both_directions(bool jsDials)
    {
        await using JsPeer js = await JsPeer.StartAsync("secp256k1+gossip");
        await using Member member = await Member.StartAsync();
        await js.CallAsync(new { op = "subscribe", topic = Topic });
        await member.ConnectAsync(js, jsDials);
        await js.CallAsync(new { op = "subscriber", topic = Topic, peer = member.Id });
        JsonNode graft = await js.CallAsync(new { op = "graft" });
        Assert.Equal((member.Id, Topic), ((string?)graft["peerId"], (string?)graft["topic"]));

        foreach (int size in Sizes)
        {
            byte[] data = new byte[size];
            new Random(size).NextBytes(data);
            Assert.True(await member.Gossip.PublishAsync(Topic, data, Token));
            JsonNode gossiped = await js.CallAsync(new { op = "message" });
            Assert.Equal((size, "unsigned"), ((int)gossiped["length"]!, (string?)gossiped["type"]));
            Assert.Equal(Convert.ToHexStringLower(SHA256.HashData(data)), (string?)gossiped["sha256"]);

            JsonNode sent = await js.CallAsync(new { op = "publish", topic = Topic, size });
            Assert.Equal([member.Id], sent["recipients"]!.AsArray().Select(static p => (string?)p));
            byte[] received = await member.Received.Reader.ReadAsync(Token);
            Assert.Equal((string?)sent["sha256"], Convert.ToHexStringLower(SHA256.HashData(received)));
        }
        Assert.Empty(member.Faults);
    }

    [Fact]
    public async Task Grafts_and_prunes_are_understood_on_both_sides()
    {
        await using JsPeer js = await JsPeer.StartAsync("ed25519+gossip");
        await using Member member = await Member.StartAsync();
        await member.ConnectAsync(js, jsDials: true);
        await js.CallAsync(new { op = "subscriber", topic = Topic, peer = member.Id });
        Assert.Empty(member.Gossip.StatusOf(Topic).Mesh);

        await js.CallAsync(new { op = "subscribe", topic = Topic });   // grafts its known peers
        Assert.Equal("outbound", (string?)(await js.CallAsync(new { op = "graft" }))["direction"]);
        await UntilAsync(() => member.Gossip.StatusOf(Topic).Mesh.Count == 1);
        await js.CallAsync(new { op = "unsubscribe", topic = Topic });
        Assert.Equal("outbound", (string?)(await js.CallAsync(new { op = "prune" }))["direction"]);
        await UntilAsync(() => member.Gossip.StatusOf(Topic).Mesh.Count == 0);

        member.Gossip.Unsubscribe(Topic);
        await js.CallAsync(new { op = "subscribe", topic = "/other" });
        await js.CallAsync(new { op = "publish", topic = "/other", size = 10 });
        member.Gossip.Subscribe("/other");
        JsonNode graft = await js.CallAsync(new { op = "graft" });
        Assert.Equal(("inbound", "/other"), ((string?)graft["direction"], (string?)graft["topic"]));
        member.Gossip.Unsubscribe("/other");
        JsonNode prune = await js.CallAsync(new { op = "prune" });
        Assert.Equal(("inbound", "/other"), ((string?)prune["direction"], (string?)prune["topic"]));
        Assert.Empty((await js.CallAsync(new { op = "mesh", topic = "/other" }))["peers"]!.AsArray());
    }

    [Fact]
    public async Task Signed_message_is_rejected_and_reported()
    {
        await using JsPeer js = await JsPeer.StartAsync("ed25519+gossip+signed");
        await using Member member = await Member.StartAsync();
        await js.CallAsync(new { op = "subscribe", topic = Topic });
        await member.ConnectAsync(js, jsDials: false);
        await js.CallAsync(new { op = "graft" });
        await js.CallAsync(new { op = "publish", topic = Topic, size = 10 });
        await UntilAsync(() => !member.Faults.IsEmpty);
        Assert.Equal([GossipFault.SignedMessage], member.Faults);
        Assert.False(member.Received.Reader.TryRead(out _));
    }

    [Fact]
    public async Task Peer_that_restarts_without_closing_its_connection_delivers_gossip_on_the_new_one()
    {
        await using Member member = await Member.StartAsync();
        await using JsPeer before = await JsPeer.StartAsync("ed25519+gossip+fixedKey");
        await AssertDeliversAsync(before, member, size: 10);
        await before.CallAsync(new { op = "freeze" });

        await using JsPeer after = await JsPeer.StartAsync("ed25519+gossip+fixedKey");
        await AssertDeliversAsync(after, member, size: 11);

        Assert.Equal(before.PeerId, after.PeerId);
        Assert.Equal(2, member.ConnectionCount);
    }

    [Fact]
    public async Task Peer_that_resets_its_stream_is_disconnected_and_delivers_gossip_on_the_next_connection()
    {
        await using JsPeer js = await JsPeer.StartAsync("ed25519+gossip");
        await using Member member = await Member.StartAsync();
        await AssertDeliversAsync(js, member, size: 10);

        await js.CallAsync(new { op = "resetStream", peer = member.Id });

        await TestTime.UntilAsync(() => js.CallAsync(new { op = "peers" }), static r => r["peers"]!.AsArray().Count == 0);
        await AssertDeliversAsync(js, member, size: 11);
        Assert.Empty(member.Faults);
    }

    private static async Task AssertDeliversAsync(JsPeer js, Member member, int size)
    {
        await js.CallAsync(new { op = "subscribe", topic = Topic });
        await member.ConnectAsync(js, jsDials: true);
        await js.CallAsync(new { op = "subscriber", topic = Topic, peer = member.Id });
        await js.CallAsync(new { op = "publish", topic = Topic, size });
        byte[] received = await member.Received.Reader.ReadAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
        Assert.Equal(size, received.Length);
    }

    private static Task UntilAsync(Func<bool> condition) => TestTime.SpinUntilAsync(condition);

    /// <summary>Our side: a swarm with gossipsub that accepts everything.</summary>
    private sealed class Member : IGossipHandler, ISwarmObserver, IAsyncDisposable
    {
        private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Secp256k1);
        private readonly Swarm _swarm;

        private Member()
        {
            // Without the keep-alive timeout, only gossipsub can recover from a dead connection.
            SwarmOptions options = Patient.Swarm with { Muxer = new() { SilenceMax = TimeSpan.MaxValue } };
            _swarm = new Swarm(options, _identity, NullLogger.Instance, TimeProvider.System, this);
            Gossip = new Gossipsub(_swarm, new GossipsubOptions(), this, TimeProvider.System, NullLogger.Instance);
        }

        public Gossipsub Gossip { get; }

        public string Id => _swarm.LocalPeer.ToString();

        public int ConnectionCount => _swarm.Connections.Count;

        public Channel<byte[]> Received { get; } = Channel.CreateBounded<byte[]>(100);

        public ConcurrentQueue<GossipFault> Faults { get; } = [];

        public static async Task<Member> StartAsync()
        {
            Member member = new();
            member.Gossip.Subscribe(Topic);
            member.Gossip.Start();
            await member._swarm.ListenAsync(Multiaddr.FromEndPoint(new IPEndPoint(IPAddress.Loopback, 0)), Token);
            return member;
        }

        public async Task ConnectAsync(JsPeer js, bool jsDials)
        {
            if (jsDials)
            {
                await js.CallAsync(new { op = "dial", address = _swarm.ListenAddresses[0].ToString() });
                return;
            }
            Assert.True(Multiaddr.TryParse(js.Address, out Multiaddr? address));
            Assert.True((await _swarm.DialAsync(address.PeerId, [address], Token)).IsConnected);
        }

        public GossipId IdOf(string topic, ReadOnlySpan<byte> data) => new(SHA256.HashData(data).AsSpan(0, GossipId.SizeMax));

        public async ValueTask<GossipVerdict> ValidateAsync(GossipMessage message, CancellationToken cancellationToken)
        {
            await Received.Writer.WriteAsync(message.Data.ToArray(), cancellationToken);
            return GossipVerdict.Accept;
        }

        public void Misbehaved(PeerId peer, GossipFault fault) => Faults.Enqueue(fault);

        public void Connected(ConnectionInfo connection) => Gossip.Connected(connection);

        public void Disconnected(ConnectionInfo connection, string reason) => Gossip.Disconnected(connection, reason);

        public void Identified(PeerId peer, IdentifyInfo info) => Gossip.Identified(peer, info);

        public async ValueTask DisposeAsync()
        {
            await Gossip.DisposeAsync();
            await _swarm.DisposeAsync();
            _identity.Dispose();
        }
    }
}
