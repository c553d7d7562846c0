using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Peers;

/// <summary>Banned peers are rejected by ID and by address, without affecting other peers.</summary>
public sealed class SwarmBlocklistTests
{
    private static readonly IPAddress Public = IPAddress.Parse("198.51.100.7");
    private static readonly Func<IPAddress, bool> Nobody = _ => false;
    private readonly FakeTime _time = new();
    private readonly AccessList _access;
    private readonly SwarmBlocklist _exclusions;
    private readonly PeerId _malicious = NewId(), _other = NewId();

    public SwarmBlocklistTests()
    {
        _access = new AccessList(_time);
        _exclusions = new SwarmBlocklist(_access);
    }

    [Fact]
    public void Peer_and_its_public_address_are_banned_until_expiry()
    {
        IReadOnlyList<IPAddress> closed = _exclusions.Exclude(
            _malicious, _time.GetUtcNow() + TimeSpan.FromHours(1), [Public.MapToIPv6()], Nobody);

        Assert.Equal([Public], closed);
        Assert.False(_access.IsAllowed(null, Public));
        Assert.False(_access.IsAllowed(_malicious, IPAddress.Parse("203.0.113.1")));
        _time.Advance(TimeSpan.FromHours(1));
        Assert.True(_access.IsAllowed(_malicious, Public));
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("10.1.2.3")]
    [InlineData("172.31.0.1")]
    [InlineData("192.168.9.9")]
    [InlineData("100.64.0.1")]
    [InlineData("169.254.1.1")]
    [InlineData("::1")]
    [InlineData("fd00::1")]
    [InlineData("fe80::1")]
    [InlineData("::ffff:10.0.0.1")]
    public void Ban_of_a_peer_does_not_cover_its_private_loopback_link_local_or_CGNAT_address(string address)
    {
        Assert.Empty(_exclusions.Exclude(_malicious, null, [IPAddress.Parse(address)], Nobody));
        Assert.True(_access.IsAllowed(null, IPAddress.Parse(address)));
        Assert.False(_access.IsAllowed(_malicious, IPAddress.Parse(address)));
    }

    [Fact]
    public void Exempt_address_is_not_banned_with_a_peer_and_exempting_it_later_lifts_the_address_ban()
    {
        Assert.Empty(_exclusions.Exclude(_malicious, null, [Public], Public.Equals));
        Assert.True(_access.IsAllowed(_other, Public));

        _exclusions.Exclude(_malicious, null, [Public], Nobody);
        Assert.False(_access.IsAllowed(_other, Public));
        _exclusions.ExemptAddress(Public);
        Assert.True(_access.IsAllowed(_other, Public));
        Assert.False(_access.IsAllowed(_malicious, Public));
    }

    [Fact]
    public void Address_of_two_banned_peers_is_unbanned_once_both_are_readmitted()
    {
        _exclusions.Exclude(_malicious, _time.GetUtcNow() + TimeSpan.FromHours(2), [Public], Nobody);
        _exclusions.Exclude(_other, _time.GetUtcNow() + TimeSpan.FromHours(1), [Public], Nobody);
        _exclusions.Readmit(_malicious);
        Assert.False(_access.IsAllowed(null, Public));
        _exclusions.Readmit(_other);
        Assert.True(_access.IsAllowed(_other, Public));
        Assert.Empty(_access.List());
    }

    [Fact]
    public void Peer_and_address_blocked_by_an_operator_stay_blocked_despite_exemption_and_readmission()
    {
        IPNetwork network = new(Public, 32);
        _access.BlockPeer(_malicious, null);
        _access.BlockNetwork(network, null);

        _exclusions.ExemptAddress(Public);
        _exclusions.Exclude(_malicious, _time.GetUtcNow() + TimeSpan.FromHours(1), [Public], Nobody);
        _exclusions.Readmit(_malicious);
        _time.Advance(TimeSpan.FromHours(2));

        Assert.False(_access.IsAllowed(null, Public));
        Assert.False(_access.IsAllowed(_malicious, IPAddress.Parse("203.0.113.1")));
        Assert.Equal(2, _access.List().Length);
    }

    [Fact]
    public void Address_that_is_blocked_and_banned_is_rejected_until_both_end()
    {
        IPNetwork address = new(Public, 32);
        _exclusions.Exclude(_malicious, _time.GetUtcNow() + TimeSpan.FromHours(1), [Public], Nobody);
        _exclusions.Block(address, null);
        _exclusions.ExemptAddress(Public);
        _exclusions.Readmit(_malicious);
        Assert.False(_access.IsAllowed(null, Public));

        _exclusions.Exclude(_malicious, _time.GetUtcNow() + TimeSpan.FromHours(1), [Public], Nobody);
        _exclusions.Unblock(address);
        Assert.False(_access.IsAllowed(null, Public));
        _time.Advance(TimeSpan.FromHours(1));
        Assert.True(_access.IsAllowed(_malicious, Public));
        _exclusions.RemoveExpired(_time.GetUtcNow());

        _exclusions.Block(new IPNetwork(IPAddress.Parse("198.51.100.0"), 24), _time.GetUtcNow() + TimeSpan.FromHours(1));
        Assert.False(_access.IsAllowed(_other, Public));
        _access.AllowPeer(_other);
        Assert.True(_access.IsAllowed(_other, Public));
        _time.Advance(TimeSpan.FromHours(1));
        Assert.True(_access.IsAllowed(null, Public));
    }

    [Fact]
    public async Task Banned_peer_is_disconnected_and_cannot_reconnect()
    {
        using PeerIdentity ours = PeerIdentity.Create(KeyType.Ed25519), theirs = PeerIdentity.Create(KeyType.Ed25519);
        AccessList access = new(PatientTime.Instance);
        SwarmHolder holder = new();
        PeerLinks links = new(
            holder, new ChainRegistry([]), null!, null!, new SwarmBlocklist(access),
            new PeerEpochs(), new ClusterPeerIds(), null!, null!,
            Options.Create(new PeerLinkOptions()), PatientTime.Instance,
            NullLogger<PeerLinks>.Instance);
        await using Swarm swarm = new(new SwarmOptions(), ours, NullLogger.Instance, PatientTime.Instance, links, access);
        await using Swarm malicious = new(new SwarmOptions(), theirs, NullLogger.Instance, PatientTime.Instance);
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? anyPort));
        await swarm.ListenAsync(anyPort, TestContext.Current.CancellationToken);
        holder.Set(swarm);
        Assert.True((await DialAsync()).IsConnected);

        PeerKey key = new(theirs.Id.ToString());
        Assert.Empty(links.Block(key, null, []));

        await OpSync.SiloKit.SiloWorld.UntilAsync(() => Task.FromResult(!swarm.IsConnected(theirs.Id)), "It is still connected.");
        await OpSync.SiloKit.SiloWorld.UntilAsync(() => Task.FromResult(!malicious.IsConnected(ours.Id)), "It does not notice.");
        await DialAsync();   // the dialer may finish the handshake before the other side disconnects
        Assert.False(swarm.IsConnected(theirs.Id));
        Assert.Equal(["198.51.100.7"], links.Block(key, null, ["198.51.100.7", "127.0.0.1", "junk"]));
        Assert.False(access.IsAllowed(null, Public));

        links.Unblock(key);
        await OpSync.SiloKit.SiloWorld.UntilAsync(
            async () => (await DialAsync()).IsConnected && swarm.IsConnected(theirs.Id), "It cannot come back.");

        ValueTask<DialResult> DialAsync() =>
            malicious.DialAsync(ours.Id, swarm.ListenAddresses, TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData("198.51.100.7", "198.51.100.7/32")]
    [InlineData("198.51.100.0/24", "198.51.100.0/24")]
    [InlineData("2001:db8::/32", "2001:db8::/32")]
    [InlineData("nobody", null)]
    [InlineData("", null)]
    public void Access_list_entry_is_parsed_as_an_address_subnet_or_peer(string text, string? network)
    {
        Assert.Equal(network is not null, AccessEntry.TryParse(text, out AccessEntry? entry));
        Assert.Equal(network, entry?.Network?.ToString());
        Assert.True(AccessEntry.TryParse(_malicious.ToString(), out entry));
        Assert.Equal(_malicious, entry.Peer);
    }

    private static PeerId NewId()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        return identity.Id;
    }
}
