using System.Net;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Tests.Discovery.Kit;
using OpSync.PeerKit;
using OpSync.PeerKit.Discovery;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery;

/// <summary>Limits on the work and memory that untrusted peers can cause.</summary>
public class LimitTests
{
    /// <summary>PING without a request id, seq 1.</summary>
    private static readonly byte[] Ping = [1, 0xc2, 0x80, 1];

    [Fact]
    public void Host_may_send_a_burst_and_is_then_rate_limited()
    {
        PacketRateLimiter rates = new(perSecond: 10, burst: 20);
        UdpAddress host = Address("20.0.0.1:1"), samePlace = Address("20.0.0.1:2"), other = Address("20.0.0.2:1");
        Assert.Equal(20, Enumerable.Range(0, 100).Count(n => rates.TryTake(n % 2 == 0 ? host : samePlace, default)));
        Assert.True(rates.TryTake(other, default));
        Assert.Equal(10, Enumerable.Range(0, 100).Count(_ => rates.TryTake(host, TimeSpan.FromSeconds(1))));
        Assert.Equal(20, Enumerable.Range(0, 100).Count(_ => rates.TryTake(host, TimeSpan.FromHours(1))));
    }

    [Fact]
    public void LruTable_evicts_the_least_recently_used_entry()
    {
        LruTable<int, string> map = new(3);
        Assert.Null(map.Set(1, "a"));
        Assert.Null(map.Set(2, "b"));
        Assert.Null(map.Set(3, "c"));
        Assert.True(map.TryGet(1, out _));
        Assert.Equal("b", map.Set(4, "d"));
        Assert.Equal("a", map.Set(1, "e"));
        Assert.Equal(["c", "d", "e"], map.Values);
        Assert.Equal("d", map.Remove(4));
        Assert.Null(map.Remove(4));
        Assert.Equal(2, map.Count);
    }

    [Fact]
    public void External_address_changes_only_when_most_subnets_agree()
    {
        EndpointVote vote = new();
        UdpAddress ours = Address("30.0.0.1:30303"), wrong = Address("30.0.0.2:30303");
        TimeSpan life = TimeSpan.FromMinutes(10);

        // Each subnet has one vote, however many nodes it has.
        for (int n = 1; n < 100; n++) Assert.Null(vote.Count(Address($"20.0.0.{n}:1"), wrong, default, life));
        Assert.Null(vote.Count(Address("20.0.1.1:1"), ours, default, life));
        Assert.Null(vote.Count(Address("20.0.2.1:1"), ours, default, life));
        Assert.Equal(ours, vote.Count(Address("20.0.3.1:1"), ours, default, life));

        // A public peer cannot observe us at a private address.
        for (int n = 4; n < 100; n++) Assert.Null(vote.Count(Address($"20.0.{n}.1:1"), Address("10.0.0.1:1"), default, life));

        // Expired votes do not count.
        Assert.Null(vote.Count(Address("20.1.0.1:1"), wrong, life, life));
        Assert.Null(vote.Count(Address("20.1.1.1:1"), wrong, life, life));
        Assert.Equal(wrong, vote.Count(Address("20.1.2.1:1"), wrong, life, life));
    }

    [Fact]
    public void Challenge_is_no_larger_than_the_request_and_sessions_stay_within_SessionsMax()
    {
        using CoreNode node = new(1, "20.0.0.1:30303", new DiscoveryOptions { ChallengesMax = 10, SessionsMax = 10 });
        for (int n = 0; n < 100; n++)
        {
            UdpAddress from = Address($"21.0.{n}.1:30303");
            using ScriptedPeer peer = new(7_000 + n, node.Record, from.ToString());
            byte[] first = peer.Write(Ping);
            Datagram challenge = Assert.Single(node.Receive(new Datagram(from, node.Address, first), default));
            Assert.InRange(challenge.Bytes.Length, Packet.SizeMin, first.Length);
            byte[] handshake = peer.Write(Ping, peer.Read(challenge.Bytes));
            Assert.Single(node.Receive(new Datagram(from, node.Address, handshake), default));
            Assert.InRange(node.Core.Status.Sessions, 1, 10);
        }
    }

    [Fact]
    public void Handshakes_are_rate_limited_per_host()
    {
        using CoreNode node = new(1, "20.0.0.1:30303", new DiscoveryOptions { HandshakeRatePerHost = 2 });
        int[] accepted = [.. Enumerable.Range(0, 24).Select(n =>
        {
            UdpAddress from = Address($"21.0.0.{1 + n / 20}:{4000 + n}");
            using ScriptedPeer peer = new(7_000 + n, node.Record);
            Datagram challenge = Assert.Single(node.Receive(new Datagram(from, node.Address, peer.Write(Ping)), default));
            return node.Receive(new Datagram(from, node.Address, peer.Write(Ping, peer.Read(challenge.Bytes))), default).Count;
        })];
        Assert.Equal((10, 4), (accepted[..20].Sum(), accepted[20..].Sum()));
    }

    [Fact]
    public void Mutated_handshake_creates_no_session_and_gets_at_most_a_WHOAREYOU()
    {
        using CoreNode node = new(1, "20.0.0.1:30303");
        using ScriptedPeer peer = new(2, node.Record);
        UdpAddress from = Address("21.0.0.1:30303");
        Random random = Seeds.Create(11);
        for (int i = 0; i < 1_000; i++)
        {
            TimeSpan now = TimeSpan.FromSeconds(2 * i);
            Datagram challenge = Assert.Single(node.Receive(new Datagram(from, node.Address, peer.Write(Ping)), now));
            byte[] handshake = peer.Write(Ping, peer.Read(challenge.Bytes));
            byte[] changed = i % 4 == 0 ? handshake[..random.Next(handshake.Length)] : handshake;
            if (i % 4 != 0) changed[random.Next(changed.Length)] ^= (byte)random.Next(1, 256);
            foreach (Datagram answer in node.Receive(new Datagram(from, node.Address, changed), now))
                Assert.Equal(PacketFlag.WhoAreYou, peer.Read(answer.Bytes).Flag);
            Assert.Equal(0, node.Core.Status.Sessions);
        }
    }

    [Fact]
    public void Discovered_records_are_filtered_and_reported_once_per_interval()
    {
        DiscoveryOptions options = new() { FoundMax = 2 };
        RecordFeed feed = new(options, static record => record.OpStackChainId == 10);
        NodeRecord[] records = [.. Enumerable.Range(0, 4).Select(static n => Record(n, n == 0 ? 11u : 10u, 1))];

        feed.Offer(records, default);
        Assert.Equal([records[1], records[2]], Read(feed));   // the fourth did not fit and is reported later
        feed.Offer(records, default);
        Assert.Equal([records[3]], Read(feed));
        NodeRecord newer = Record(1, 10, 2);
        feed.Offer([newer, .. records], options.RepeatTime - TimeSpan.FromTicks(1));
        Assert.Equal([newer], Read(feed));
        feed.Offer(records, options.RepeatTime);
        Assert.Equal([records[2], records[3]], Read(feed));
    }

    private static List<NodeRecord> Read(RecordFeed feed)
    {
        List<NodeRecord> read = [];
        while (feed.Reader.TryRead(out NodeRecord? record)) read.Add(record);
        return read;
    }

    private static NodeRecord Record(int number, ulong chainId, ulong seq)
    {
        using NodeKey key = Keys.Create(number);
        return new NodeRecordBuilder().SetOpStack(chainId).Sign(key, seq);
    }

    private static UdpAddress Address(string text) => UdpAddress.From(IPEndPoint.Parse(text));
}
