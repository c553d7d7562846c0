using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.PublicNetwork;
using OpSync.TestKit;

namespace OpSync.Simulation.Peers;

/// <summary>Discovery, peer selection, the peer grains and the gossip router among mostly useless peers.</summary>
public sealed class PublicNetworkTests : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly NetworkWorld _world = new(seed: 1);

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Peers_that_never_subscribe_are_disconnected_within_30_seconds_and_never_stored()
    {
        RemoteNode[] useless = _world.Add(4, RemoteBehavior.NeverSubscribes);
        Start(Minute / 6);
        Assert.Equal(4, CountConnected(useless));
        _world.Run(Minute / 3);
        Assert.Equal((0, 0, 0), (CountConnected(useless), _world.PeerGrains, _world.PeerRows));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Good_peers_replace_19_that_send_no_blocks(bool areSubscribed)
    {
        _world.Add(19, areSubscribed ? RemoteBehavior.Silent : RemoteBehavior.NeverSubscribes);
        Start(2 * Minute);
        RemoteNode[] good = _world.Add(4, RemoteBehavior.Good);
        Assert.NotNull(_world.Run(Minute / 2, () => _world.Swarm.BlocksReceived > 0));
        _world.Run(5 * Minute);
        Assert.Equal((4, 0), (CountConnected(good), _world.Swarm.BlocksMissed));
        Assert.True(_world.HasGoodMesh);
    }

    [Fact]
    public void Full_peers_are_dialed_once_and_never_stored()
    {
        _world.Add(40, RemoteBehavior.Full);
        Start(5 * Minute);
        Assert.Equal((40, 0, 0), (_world.Swarm.Dials, _world.PeerGrains, _world.PeerRows));
    }

    [Fact]
    public void Lost_peer_is_deleted_and_is_usable_when_it_is_discovered_again()
    {
        RemoteNode lost = _world.Add(2, RemoteBehavior.Good)[0];
        Start(Minute);
        Start(Minute);   // raises the epoch above that of a new grain
        _world.Stop(lost);
        _world.Run(13 * Minute);
        Assert.Equal((1, 1), (_world.PeerGrains, _world.PeerRows));

        _world.Nodes.Add(lost);
        _world.Run(Minute);
        Assert.True(_world.Links.Has(lost.Id));
    }

    [Fact]
    public void Good_peers_are_remembered_through_a_network_outage_and_a_restart()
    {
        RemoteNode[] good = _world.Add(3, RemoteBehavior.Good);
        Start(Minute);
        foreach (RemoteNode node in good) _world.Stop(node);
        _world.Run(30 * Minute);

        _world.Add(60, RemoteBehavior.TimesOut);   // discovered first
        _world.Nodes.AddRange(good);
        Start(Minute / 6);
        Assert.Equal(3, _world.Swarm.GoodMeshPeers);
    }

    [Fact]
    public void Halted_chain_keeps_the_peers_that_delivered_before()
    {
        _world.Add(16, RemoteBehavior.Good);
        Start(Minute);
        int mesh = _world.Swarm.GoodMeshPeers;
        _world.IsChainHalted = true;
        _world.Add(40, RemoteBehavior.Silent);
        _world.Run(9 * Minute);
        Assert.InRange(_world.Swarm.GoodMeshPeers, Math.Max(3, mesh - 1), mesh);
    }

    [Fact]
    public void Peer_that_an_operator_added_is_kept_although_it_never_subscribes()
    {
        RemoteNode added = _world.Add(1, RemoteBehavior.NeverSubscribes)[0];
        _world.Start();
        _ = _world.Silo.Grains.GetChain(NetworkWorld.ChainId).AddPeer(added.Id, ["address"], configured: false);
        _world.Run(13 * Minute);
        Assert.Equal((1, 1), (CountConnected([added]), _world.PeerRows));
    }

    [Fact]
    public void Dead_peers_that_an_earlier_version_stored_are_reduced_to_16()
    {
        _world.Start();
        PeerSetup setup = new(NetworkWorld.ChainId, ["address"], Configured: false, Found: true);
        for (int i = 0; i < 220; i++) _ = _world.Silo.Grains.GetPeer($"dead-{i}").Configure(setup);
        _world.Run(3 * Minute);
        Assert.Equal(16, _world.PeerRows);
    }

    [Fact]
    public void Peers_found_during_a_store_outage_deliver_blocks_and_are_stored_afterward()
    {
        _world.Add(3, RemoteBehavior.Good);
        _world.Disk.Unwritable.UnionWith(["peer", "chain"]);
        Start(Minute);
        Assert.Equal((3, 0), (_world.Swarm.GoodMeshPeers, _world.PeerRows));
        _world.Disk.Unwritable.Clear();
        _world.Run(2 * Minute);
        Assert.Equal(3, _world.PeerRows);
    }

    [Fact]
    public void Hours_of_churn_miss_no_block_and_leave_bounded_state()
    {
        _world.AddPublicNodes();
        Start(180 * Minute);
        Assert.Equal(0, _world.Swarm.BlocksMissed);
        Assert.InRange(_world.PeerRows, 3, 20);
        Assert.InRange(_world.PeerGrains, 3, 20);
    }

    [Long]
    [Fact]
    public void Discovery_without_gossip_peers_keeps_finding_a_matching_record_every_5_seconds()
    {
        using NetworkWorld world = new(seed: 1) { RunsDiscovery = true };
        world.Add(50, RemoteBehavior.Full);
        world.Start();
        world.Run(5 * Minute);
        int before = world.Discovery!.Matches;
        world.Run(2 * Minute);
        Assert.InRange(world.Discovery.Matches - before, 24, int.MaxValue);
    }

    private void Start(TimeSpan runTime)
    {
        _world.Start();
        _world.Run(runTime);
    }

    private int CountConnected(RemoteNode[] nodes) => nodes.Count(n => _world.Swarm.IsConnected(n.Id));
}
