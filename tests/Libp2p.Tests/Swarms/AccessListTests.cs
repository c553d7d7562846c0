using System.Net;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Swarms;

public sealed class AccessListTests
{
    private static readonly IPAddress Here = IPAddress.Parse("10.1.2.3");
    private static readonly IPAddress Elsewhere = IPAddress.Parse("192.0.2.1");

    private readonly FakeTime _time = new();
    private readonly PeerId _peer = NewPeer();
    private readonly PeerId _other = NewPeer();

    [Fact]
    public void Empty_list_allows_all_peers()
    {
        AccessList list = new(_time);
        Assert.True(list.IsAllowed(_peer, Here));
        Assert.True(list.IsAllowed(null, IPAddress.IPv6Loopback));
        Assert.Empty(list.List());
    }

    [Fact]
    public void Blocked_peer_is_denied_at_any_address_until_unblocked()
    {
        AccessList list = new(_time);
        Assert.True(list.BlockPeer(_peer, null));
        Assert.False(list.IsAllowed(_peer, Here));
        Assert.False(list.IsAllowed(_peer, Elsewhere));
        Assert.True(list.IsAllowed(_other, Here));
        Assert.True(list.IsAllowed(null, Here));   // checked again once the peer ID is known

        list.UnblockPeer(_peer);
        Assert.True(list.IsAllowed(_peer, Here));
    }

    [Fact]
    public void HasBlock_matches_only_the_exact_peer_or_network_of_an_unexpired_block_rule()
    {
        AccessList list = new(_time);
        list.BlockPeer(_peer, _time.GetUtcNow() + TimeSpan.FromMinutes(1));
        list.BlockNetwork(IPNetwork.Parse("10.1.2.0/24"), null);
        list.AllowPeer(_other);

        Assert.True(list.HasBlock(_peer));
        Assert.False(list.HasBlock(_other));
        Assert.True(list.HasBlock(IPNetwork.Parse("10.1.2.0/24")));
        Assert.False(list.HasBlock(IPNetwork.Parse("10.1.2.0/25")));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.False(list.HasBlock(_peer));
    }

    [Theory]
    [InlineData("10.1.2.0/24", "10.1.2.255", true)]
    [InlineData("10.1.2.0/24", "10.1.3.0", false)]
    [InlineData("10.1.2.3/32", "10.1.2.3", true)]
    [InlineData("10.1.2.3/32", "10.1.2.2", false)]
    [InlineData("0.0.0.0/0", "203.0.113.9", true)]
    [InlineData("0.0.0.0/0", "2001:db8::1", false)]
    [InlineData("10.1.2.0/24", "::ffff:10.1.2.9", true)]
    [InlineData("2001:db8:1::/48", "2001:db8:1:ffff::1", true)]
    [InlineData("2001:db8:1::/48", "2001:db8:2::1", false)]
    [InlineData("::/0", "2001:db8::1", true)]
    [InlineData("::/0", "10.1.2.3", false)]
    [InlineData("2001:db8::1/128", "2001:db8::1", true)]
    public void Blocking_a_subnet_covers_exactly_its_addresses(string network, string address, bool covered)
    {
        AccessList list = new(_time);
        list.BlockNetwork(IPNetwork.Parse(network), null);
        Assert.Equal(!covered, list.IsAllowed(null, IPAddress.Parse(address)));
        Assert.Equal(IPNetwork.Parse(network), Assert.Single(list.List()).Network);

        list.UnblockNetwork(IPNetwork.Parse(network));
        Assert.True(list.IsAllowed(null, IPAddress.Parse(address)));
    }

    [Fact]
    public void Rule_expires_at_its_end_time()
    {
        AccessList list = new(_time);
        DateTimeOffset until = _time.GetUtcNow() + TimeSpan.FromHours(1);
        list.BlockPeer(_peer, until);
        list.BlockNetwork(IPNetwork.Parse("10.0.0.0/8"), until + TimeSpan.FromSeconds(1));
        _time.Advance(TimeSpan.FromHours(1) - TimeSpan.FromTicks(1));
        Assert.False(list.IsAllowed(_peer, Elsewhere));

        _time.Advance(TimeSpan.FromTicks(1));
        Assert.True(list.IsAllowed(_peer, Elsewhere));
        Assert.False(list.IsAllowed(_peer, Here));
        Assert.Equal(IPNetwork.Parse("10.0.0.0/8"), Assert.Single(list.List()).Network);
    }

    [Fact]
    public void Allow_overrides_block_of_the_same_kind_and_peer_rules_override_network_rules()
    {
        AccessList list = new(_time);
        list.BlockNetwork(IPNetwork.Parse("10.0.0.0/8"), null);
        list.AllowNetwork(IPNetwork.Parse("10.1.0.0/16"));
        Assert.True(list.IsAllowed(null, Here));
        Assert.False(list.IsAllowed(null, IPAddress.Parse("10.2.0.1")));

        list.BlockPeer(_peer, null);
        Assert.False(list.IsAllowed(_peer, Here));   // a blocked peer in an allowed network
        list.AllowPeer(_peer);
        Assert.True(list.IsAllowed(_peer, IPAddress.Parse("10.2.0.1")));   // an allowed peer in a blocked network
    }

    [Fact]
    public void Allow_only_mode_admits_listed_entries_and_permits_handshakes_if_a_peer_is_listed()
    {
        AccessList list = new(_time) { AllowOnly = true };
        Assert.False(list.IsAllowed(null, Here));
        list.AllowNetwork(IPNetwork.Parse("192.0.2.0/24"));
        Assert.True(list.IsAllowed(_other, Elsewhere));
        Assert.False(list.IsAllowed(null, Here));

        list.AllowPeer(_peer);
        Assert.True(list.IsAllowed(null, Here));
        Assert.True(list.IsAllowed(_peer, Here));
        Assert.False(list.IsAllowed(_other, Here));
    }

    [Fact]
    public void Full_list_evicts_expired_rules_then_the_earliest_expiring_but_never_permanent()
    {
        AccessList list = new(_time, rulesMax: 3);
        DateTimeOffset now = _time.GetUtcNow();
        list.BlockPeer(_peer, null);
        list.BlockNetwork(IPNetwork.Parse("10.0.0.0/8"), now + TimeSpan.FromMinutes(1));
        list.BlockNetwork(IPNetwork.Parse("11.0.0.0/8"), now + TimeSpan.FromMinutes(2));
        Assert.False(list.BlockPeer(_other, now + TimeSpan.FromSeconds(1)));   // it would itself be evicted first
        Assert.True(list.BlockPeer(_other, null));
        Assert.True(list.IsAllowed(null, Here));

        _time.Advance(TimeSpan.FromMinutes(3));
        Assert.True(list.AllowNetwork(IPNetwork.Parse("12.0.0.0/8")));
        Assert.False(list.BlockNetwork(IPNetwork.Parse("13.0.0.0/8"), now + TimeSpan.FromDays(1)));
        Assert.Equal(3, list.List().Length);
        Assert.True(list.BlockPeer(_peer, now + TimeSpan.FromDays(1)));   // an existing rule is replaced even if the list is full
    }

    [Fact]
    public void Full_list_is_logged_once_a_minute_regardless_of_evictions()
    {
        FakeLogger log = new();
        AccessList list = new(_time, rulesMax: 2, log);
        DateTimeOffset end = _time.GetUtcNow() + TimeSpan.FromDays(1);
        for (int i = 1; i <= 5; i++) list.BlockNetwork(IPNetwork.Parse($"10.{i}.0.0/16"), end);
        Assert.Equal(1, log.Collector.Count);
        Assert.Contains("2 rules", log.LatestRecord.Message, StringComparison.Ordinal);

        _time.Advance(TimeSpan.FromMinutes(1));
        list.BlockNetwork(IPNetwork.Parse("10.6.0.0/16"), end);
        Assert.Equal(2, log.Collector.Count);
    }

    [Fact]
    public void Rules_are_listed_with_their_expiry()
    {
        AccessList list = new(_time);
        DateTimeOffset until = _time.GetUtcNow() + TimeSpan.FromHours(1);
        list.BlockPeer(_peer, until);
        list.AllowPeer(_other);
        Assert.Equal(
            [new AccessRule(AccessEffect.Block, _peer, null, until), new AccessRule(AccessEffect.Allow, _other, null, null)],
            list.List().OrderBy(static r => r.Effect));
    }

    private static PeerId NewPeer()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        return identity.Id;
    }
}
