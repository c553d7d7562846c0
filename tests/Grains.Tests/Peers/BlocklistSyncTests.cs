using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Hosting;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Peers;

/// <summary>
/// A ban or block on one silo applies to all silos. An extra silo outside the simulation refreshes its blocklist on demand.
/// </summary>
public sealed class BlocklistSyncTests : IAsyncLifetime
{
    // The address that the scripted links report for banned peers.
    private static readonly IPAddress Seen = IPAddress.Parse("192.0.2.1");
    private static readonly IPAddress Blocked = IPAddress.Parse("198.51.100.7"),
        s_beside = IPAddress.Parse("198.51.100.8"), s_elsewhere = IPAddress.Parse("203.0.113.1");

    private readonly FakeTime _time = new();
    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Ed25519), _peer = PeerIdentity.Create(KeyType.Ed25519);
    private AccessList _list;
    private SiloWorld _world = null!;
    private BlocklistSync _silo = null!;

    public BlocklistSyncTests() => _list = new AccessList(_time);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IClusterGrain Cluster => _world.Silos.LastingGrains.GetCluster();

    private PeerId Peer => _peer.Id;

    public async ValueTask InitializeAsync()
    {
        _world = await SiloWorld.StartAsync(new WorldOptions { Time = _time });
        _silo = NewSilo(_world.Silos.LastingGrains);
        await _silo.RefreshAsync(Token);
    }

    public async ValueTask DisposeAsync()
    {
        _silo.Dispose();
        await _world.DisposeAsync();
        _identity.Dispose();
        _peer.Dispose();
    }

    [Fact]
    public async Task Peer_banned_on_one_silo_is_banned_on_all_until_the_ban_expires()
    {
        await _world.AddAsync(ScriptedPeer.Honest(Peer.ToString()));
        for (ulong number = 1; number <= 3; number++)
            await _world.Peer(Peer.ToString()).ReportHashMismatch(PeerMessages.Lie(number));

        await UntilAsync(list => !list.IsAllowed(Peer, s_elsewhere), "The faulty peer is allowed.");
        Assert.False(_list.IsAllowed(null, Seen));
        Assert.True(_list.IsAllowed(null, s_elsewhere));
        Assert.False((await Cluster.List()).Entries.Single().ByOperator);

        _time.Advance(TimeSpan.FromHours(1));
        Assert.True(_list.IsAllowed(Peer, Seen));
        await _silo.RefreshAsync(Token);
        Assert.Empty(_list.List());
        Assert.Empty((await Cluster.List()).Entries);
    }

    [Fact]
    public async Task Peer_blocked_by_an_operator_is_blocked_on_all_silos_until_it_is_unblocked()
    {
        await _world.Peer(Peer.ToString()).Block(null);
        await UntilAsync(list => !list.IsAllowed(Peer, s_elsewhere), "The blocked peer is let in.");
        BlockedEntry entry = (await Cluster.List()).Entries.Single();
        Assert.Equal((Peer.ToString(), true, null, true), (entry.Subject, entry.IsPeer, entry.Until, entry.ByOperator));

        await _world.Peer(Peer.ToString()).Unblock();

        await UntilAsync(list => list.IsAllowed(Peer, Seen), "The peer is still blocked.");
        Assert.Empty((await Cluster.List()).Entries);
    }

    [Fact]
    public async Task Address_and_subnet_blocked_by_an_operator_are_blocked_on_all_silos_until_unblocked()
    {
        Assert.Equal(BlockVerdict.Done, await Cluster.BlockNetwork("::ffff:198.51.100.7", null));
        await UntilAsync(
            list => !list.IsAllowed(null, Blocked) && list.IsAllowed(null, s_beside), "Not exactly the address is closed.");
        Assert.Equal(BlockVerdict.Done, await Cluster.BlockNetwork("198.51.100.9/24", null));
        await UntilAsync(
            list => !list.IsAllowed(null, s_beside) && list.IsAllowed(null, s_elsewhere), "Not exactly the subnet is closed.");
        Assert.Equal(["198.51.100.0/24", "198.51.100.7"], (await Cluster.List()).Entries.Select(k => k.Subject));

        Assert.True(await Cluster.UnblockNetwork("198.51.100.0/24"));
        await UntilAsync(
            list => !list.IsAllowed(null, Blocked) && list.IsAllowed(null, s_beside), "Not exactly the address is closed.");
        Assert.True(await Cluster.UnblockNetwork("198.51.100.7"));
        Assert.False(await Cluster.UnblockNetwork("198.51.100.7"));
        await UntilAsync(list => list.IsAllowed(null, Blocked), "The address is closed.");
    }

    [Fact]
    public async Task Blocked_peer_and_address_stay_blocked_after_a_restart_and_can_be_unblocked()
    {
        await Cluster.BlockNetwork("198.51.100.7", null);
        await _world.Peer(Peer.ToString()).Block(_time.GetUtcNow() + TimeSpan.FromHours(2));
        await UntilAsync(list => !list.IsAllowed(Peer, s_elsewhere) && !list.IsAllowed(null, Blocked), "They are let in.");

        await _world.KillAsync();
        await _world.StartSiloAsync();

        // They are enforced from startup.
        Assert.All(_world.Silos.Services, s => Assert.False(s.GetRequiredService<AccessList>().IsAllowed(Peer, s_elsewhere)));
        Assert.All(_world.Silos.Services, s => Assert.False(s.GetRequiredService<AccessList>().IsAllowed(null, Blocked)));
        _silo.Dispose();
        _list = new AccessList(_time);
        _silo = NewSilo(_world.Silos.LastingGrains);   // grain references from a previous run are not usable on every runtime
        await _silo.RefreshAsync(Token);
        Assert.False(_list.IsAllowed(Peer, s_elsewhere) || _list.IsAllowed(null, Blocked));
        await Cluster.UnblockNetwork("198.51.100.7");
        await _world.Peer(Peer.ToString()).Unblock();
        await UntilAsync(list => list.IsAllowed(Peer, Blocked), "They are blocked.");
    }

    [Fact]
    public async Task Silos_are_listed_by_name_while_they_keep_polling()
    {
        foreach (string name in (string[])["silo-b", "silo-a", "silo-c"])
            await Cluster.Read(0, new SiloPresence(name, $"peer of {name}", "", "", "", [], []));
        Assert.Equal(
            ["silo-a", "silo-b", "silo-c"], (await Cluster.GetSilos()).Silos.Select(s => s.Name).Where(n => n.Length > 0));
        string id = _identity.Id.ToString();
        Assert.Contains((await Cluster.GetSilos()).Silos, s => s.PeerId == id);

        _time.Advance(BlocklistOptions.SiloSilenceMax + TimeSpan.FromMilliseconds(1));
        Assert.DoesNotContain((await Cluster.GetSilos()).Silos, s => s.PeerId == id);

        await _silo.RefreshAsync(Token);
        Assert.Contains((await Cluster.GetSilos()).Silos, s => s.PeerId == id);
    }

    [Fact]
    public async Task Silo_that_cannot_refresh_keeps_its_blocklist()
    {
        await Cluster.BlockNetwork("198.51.100.7", null);
        await _silo.RefreshAsync(Token);

        await _world.KillAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => _silo.RefreshAsync(Token));
        Assert.False(_list.IsAllowed(null, Blocked));

        await _world.StartSiloAsync();
        await _silo.RefreshAsync(Token);
        Assert.False(_list.IsAllowed(null, Blocked));
        await Cluster.UnblockNetwork("198.51.100.7");
        await _silo.RefreshAsync(Token);
        Assert.True(_list.IsAllowed(null, Blocked));
    }

    [Fact]
    public async Task Blocklist_refresh_without_a_response_times_out()
    {
        using Silo.Peers.BlocklistSync silent = NewSilo(OpSync.SiloKit.SilentGrains.Create());
        Task asked = silent.RefreshAsync(Token);
        _time.Advance(BlocklistOptions.AccessReadTimeout);
        await Assert.ThrowsAsync<TimeoutException>(() => asked);
    }

    /// <summary>Creates the access component of a newly started silo.</summary>
    private BlocklistSync NewSilo(IGrainFactory grains)
    {
        SwarmHolder holder = new();
        SwarmBlocklist exclusions = new(_list);
        PeerLinks links = new(
            holder, new ChainRegistry([]), null!, null!, exclusions, new PeerEpochs(), new ClusterPeerIds(), null!, null!,
            Options.Create(new PeerLinkOptions()), _time, NullLogger<PeerLinks>.Instance);
        LocalPeerInfo self = new(new SiloSettings { Chains = [], State = null!, Identity = _identity }, holder);
        return new BlocklistSync(grains, exclusions, links, self, _time, NullLogger<BlocklistSync>.Instance);
    }

    /// <summary>
    /// Waits until the condition holds on the simulation's silos, which poll once per second, and on the extra silo.
    /// </summary>
    private Task UntilAsync(Func<AccessList, bool> isSo, string problem) => SiloWorld.UntilAsync(
        async () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(500));
            await _silo.RefreshAsync(Token);
            return _world.Silos.Services.Select(s => s.GetRequiredService<AccessList>()).Append(_list).All(isSo);
        },
        problem);
}
