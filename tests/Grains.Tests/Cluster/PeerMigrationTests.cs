using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;
using OpSync.Grains.Cluster;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Cluster;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.TestKit;
using Orleans.Runtime.Placement;
using Orleans.TestingHost;
using Xunit;
using static OpSync.Grains.Tests.Cluster.FleetCluster;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>The grains of peers move to silos that have fewer, or that have their connection.</summary>
public sealed class PeerMigrationTests
{
    [Fact]
    public async Task Peer_moves_only_after_its_open_requests_have_ended_and_keeps_its_score()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Silos = 2, Services = static s => s.AddSingleton<IPeerPlacement, ScriptedPlacement>() });
        ScriptedPeer peer = ScriptedPeer.Honest("peer").Held();
        await world.AddAsync(peer);
        IPeerGrain grain = world.Peer("peer");
        await grain.Report(
            new OutcomeBatch([new CompletedRequest(FetchOutcome.Failed, 0, TimeSpan.FromMilliseconds(5))], Guid.NewGuid(), 1));
        string range = await world.PostAsync(6, 8);
        await UntilAsync(() => world.ScriptedPeers.Log.Length == 3, "Not every block was requested.");
        IServiceProvider other = world.Silos.Services.Single(s => !Hosts(s));
        ScriptedPlacement placement = (ScriptedPlacement)world.Silos.Services.Single(Hosts).GetRequiredService<IPeerPlacement>();

        placement.Destination = other.GetRequiredService<ILocalSiloDetails>().SiloAddress;

        Assert.Equal(0, (await grain.Fetch(PeerMessages.Order(1))).Accepted);
        int checks = placement.Checks;
        await UntilAsync(() => placement.Checks >= checks + 2, "The grain's timer does not run.");
        Assert.False(Hosts(other));
        peer.LetGo();
        await UntilAsync(() => Hosts(other), "The grain did not move.");

        await world.EndAsync(range);
        await world.EndAsync(await world.PostAsync(3, 5));
        await world.AssertHoldsAsync(3, 8);
        Assert.Empty(world.ScriptedPeers.AskedTwice());
        PeerReport report = await TestTime.UntilAsync(() => grain.GetReport(), static r => r.Ok == 6);
        Assert.Equal(1, report.Failed);

        bool Hosts(IServiceProvider silo) => silo.GetRequiredService<LocalActivations>().Find(grain) is not null;
    }

    [Fact]
    public async Task Batch_that_is_resent_after_a_move_is_scored_once()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Silos = 2, Services = static s => s.AddSingleton<IPeerPlacement, ScriptedPlacement>() });
        await world.AddAsync(ScriptedPeer.Honest("peer"));
        IPeerGrain grain = world.Peer("peer");
        OutcomeBatch batch = new(
            [new CompletedRequest(FetchOutcome.Failed, 0, TimeSpan.FromMilliseconds(5))], new Guid(1, 0, 0, new byte[8]), 1);
        await grain.Report(batch);
        IServiceProvider other = world.Silos.Services.Single(s => !Hosts(s));
        ScriptedPlacement placement = (ScriptedPlacement)world.Silos.Services.Single(Hosts).GetRequiredService<IPeerPlacement>();
        placement.Destination = other.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        await UntilAsync(() => Hosts(other), "The grain did not move.");

        await grain.Report(batch);

        Assert.Equal(1, (await grain.GetReport()).Failed);

        bool Hosts(IServiceProvider silo) => silo.GetRequiredService<LocalActivations>().Find(grain) is not null;
    }

    [Fact]
    public async Task Peer_that_cannot_be_dialed_moves_to_the_silo_that_it_connects_to_and_is_not_accepted_back()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 2, clients: 0);
        InProcessSiloHandle connected = fleet.Silos[0];
        InProcessSiloHandle other = fleet.Silos[1];
        await using Swarm opNode = CreateOpNode();
        string id = $"{opNode.LocalPeer}";
        IPeerGrain peer = fleet.Grains.GetPeer(id);
        RequestContext.Set(IPlacementDirector.PlacementHintKey, other.SiloAddress);
        await peer.Configure(new PeerSetup(TestChain.Id, [$"{ClosedAddress(opNode)}"], Configured: true));
        RequestContext.Clear();
        Assert.Equal(other, fleet.FindSilo(peer));

        await DialAsync(opNode, connected);

        await UntilAsync(() => fleet.FindSilo(peer) == connected, "The grain did not move.");
        await UntilConnectedAsync([peer]);

        await DialAsync(opNode, other);
        await UntilAsync(() => Get<PeerLinks>(other).Serves(opNode.LocalPeer, TestChain.Id), "The peer did not identify.");
        PeerMoveOffer offer = new(id, [], IsOpSync: false, SenderCount: 10);
        Assert.Equal(PeerMoveResult.Unreachable, await Get<PeerRebalancer>(other).ConsiderAsync(offer));

        // A later activation on another silo, as after a lost directory entry, could not move here while this one exists.
        IGrainContext earlier = Get<LocalActivations>(connected).All.Single(a => a.GrainId == peer.GetGrainId());
        PeerLinks links = Get<PeerLinks>(connected);
        Assert.True(links.PrepareTakeover(new PeerKey(id), links.GetEpoch(new PeerKey(id)) + 1));
        await UntilAsync(() => earlier.Deactivated.IsCompleted, "The earlier activation did not end.");
    }

    [Fact, Full(Part.Cluster)]
    public async Task Six_peers_are_spread_over_three_silos_also_after_a_restart_and_inbound_only_peers_stay()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 1, clients: 0);
        InProcessSiloHandle first = fleet.Silos[0];
        List<IAsyncDisposable> servers = [];
        List<IPeerGrain> peers = [fleet.Grains.GetPeer($"{fleet.Sequencer.Addresses[0].PeerId}")];
        List<IPeerGrain> inboundOnly = [];
        try
        {
            for (int i = 0; i < 5; i++)
            {
                ServeNode server = await fleet.StartPeerAsync();
                servers.Add(server);
                peers.Add(await AddAsync(server.Addresses[0].PeerId!, server.Addresses[0]));
            }

            for (int i = 0; i < 2; i++) inboundOnly.Add(await AddInboundOnlyAsync());

            await fleet.Cluster.StartAdditionalSiloAsync();
            InProcessSiloHandle restarted = await fleet.Cluster.StartAdditionalSiloAsync();
            await UntilSpreadAsync();
            await fleet.Cluster.StopSiloAsync(restarted);
            await UntilConnectedAsync(peers);
            await fleet.Cluster.StartAdditionalSiloAsync();
            await UntilSpreadAsync();

            Assert.Contains(
                new PeerKey($"{fleet.Sequencer.Addresses[0].PeerId}"),
                Get<PeerLinks>(fleet.Silos.First(s => s != fleet.FindSilo(peers[0]))).Holding(TestChain.Id));
        }
        finally
        {
            foreach (IAsyncDisposable server in servers) await server.DisposeAsync();
        }

        // The calls also reactivate the grains that Orleans ends when a silo leaves.
        Task UntilSpreadAsync() => SiloWorld.UntilAsync(
            async () => (await Task.WhenAll(peers.Concat(inboundOnly).Select(static p => p.GetReport())))
                .All(static r => r.Connected) && fleet.Silos.All(HasItsShare) && inboundOnly.All(p => fleet.FindSilo(p) == first),
            () => $"Not spread evenly: {string.Join(", ", fleet.Silos.Select(static s => Get<PeerRebalancer>(s).Counts))}");

        bool HasItsShare(InProcessSiloHandle silo) => peers.Count(peer => fleet.FindSilo(peer) == silo) == 2
            && Get<PeerRebalancer>(silo).Counts == new HostedPeerCounts(2, silo == first ? 2 : 0);

        async Task<IPeerGrain> AddAsync(PeerId id, Multiaddr address)
        {
            IPeerGrain peer = fleet.Grains.GetPeer($"{id}");
            await peer.Configure(new PeerSetup(TestChain.Id, [$"{address}"], Configured: true));
            await UntilConnectedAsync([peer]);
            return peer;
        }

        async Task<IPeerGrain> AddInboundOnlyAsync()
        {
            Swarm opNode = CreateOpNode();
            servers.Add(opNode);
            await DialAsync(opNode, first);
            return await AddAsync(opNode.LocalPeer, ClosedAddress(opNode));
        }
    }

    /// <summary>Returns a peer that advertises blocks and does not listen.</summary>
    private static Swarm CreateOpNode()
    {
        SwarmOptions options = new() { AgentVersion = "optimism" };
        Swarm swarm = new(options, PeerIdentity.Create(KeyType.Ed25519), NullLogger.Instance, PatientTime.Instance);
        swarm.Handle(PayloadByNumber.ProtocolId(TestChain.Id), static (_, _) => ValueTask.CompletedTask);
        return swarm;
    }

    private static Multiaddr ClosedAddress(Swarm peer) =>
        Multiaddr.FromEndPoint(new IPEndPoint(IPAddress.Loopback, FreePort.Find())).WithPeerId(peer.LocalPeer);

    private static async Task DialAsync(Swarm peer, InProcessSiloHandle silo)
    {
        DialResult dial = await peer.DialAsync(
            null, Get<SwarmHolder>(silo).Value.ListenAddresses, TestContext.Current.CancellationToken);
        Assert.True(dial.IsConnected);
    }

    private static async Task UntilConnectedAsync(List<IPeerGrain> peers)
    {
        foreach (IPeerGrain peer in peers)
            await SiloWorld.UntilAsync(async () => (await peer.GetReport()).Connected, "A peer is not connected.");
    }

    private sealed class ScriptedPlacement : IPeerPlacement
    {
        private int _checks;

        public SiloAddress? Destination { get; set; }

        public int Checks => Volatile.Read(ref _checks);

        public SiloAddress? FindDestination(PeerKey peer)
        {
            Interlocked.Increment(ref _checks);
            return Destination;
        }
    }
}
