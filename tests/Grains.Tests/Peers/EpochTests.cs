using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Silo.Fetching;
using OpSync.SiloKit;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Orleans.Storage;
using Xunit;

namespace OpSync.Grains.Tests.Peers;

/// <summary>A frozen silo resumes after being replaced. Its old activations are fenced off.</summary>
public sealed class EpochTests
{
    /// <summary>Longer than the fastest failure detection.</summary>
    private static readonly TimeSpan Freeze = TimeSpan.FromSeconds(6);

    [Fact]
    public async Task Range_on_a_frozen_silo_sends_no_requests_and_ends_once_another_has_taken_over()
    {
        FakeTime timers = new();
        ShiftedTime time = new(timers);
        await using SiloWorld old = await SiloWorld.StartAsync(new WorldOptions { Time = time });
        ScriptedPeer peer = ScriptedPeer.Honest("peer").Held();
        await old.AddAsync(peer);
        string range = await old.PostAsync(1, 400);
        int asked = new PeerPolicyOptions().InFlightStart;
        await UntilAskedAsync(old, asked);
        await using SiloWorld successor = await old.StartBesideAsync(
            new WorldOptions
            {
                Peers = new PeerPolicyOptions { Rate = 5_000, Burst = 2_000, LearnsRate = false, InFlightStart = 16 }
            });
        await SiloWorld.UntilAsync(
            () => Task.FromResult(old.ScriptedPeers.Log.Any(a => a.Range.Generation == 2)), "The successor asks nothing.");

        time.Skip(Freeze);
        peer.LetGo();
        Assert.Equal(RangeState.Complete, (await successor.EndAsync(range)).State);
        // Persists the result so that the old cluster can read it.
        await successor.Silos.DeactivateAsync(successor.Range(range));
        await SiloWorld.UntilAsync(
            async () =>
            {
                timers.Advance(TimeSpan.FromMilliseconds(100));
                return (await old.Range(range).GetReport()).State == RangeState.Complete;
            },
            "The old activation did not end.");

        Assert.Equal(asked, old.ScriptedPeers.Log.Count(a => a.Range.Generation == 1));
        await successor.AssertHoldsAsync(1, 400);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(400)]
    public async Task Range_completes_after_a_duplicate_activation_has_raised_the_generation_and_ended(int unrequested)
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer peer = ScriptedPeer.Slow("peer", TimeSpan.FromMilliseconds(1)).Held();   // honors cancellation
        await world.AddAsync(peer);
        int requested = new PeerPolicyOptions().InFlightStart;
        ulong last = (ulong)(requested + unrequested);
        string range = await world.PostAsync(1, last);
        await UntilAskedAsync(world, requested);

        // The duplicate stores its generation and sends it to the peer's link.
        IGrainStorage storage = world.Silos.Services[0].GetRequiredKeyedService<IGrainStorage>(GrainStorageNames.OpSync);
        GrainId grain = world.Range(range).GetGrainId();
        GrainState<StateBlob> state = new(new StateBlob());
        await storage.ReadStateAsync("range", grain, state);
        JsonNode document = JsonNode.Parse(state.State!.Json)!;
        document["Generation"] = 2;
        state.State.Json = JsonSerializer.SerializeToUtf8Bytes(document);
        await storage.WriteStateAsync("range", grain, state);
        RangeKey duplicate = new(TestChain.Id, range, Generation: 2);
        world.Service<IPeerLinks>().Fetch(new PeerKey(peer.Id), duplicate, [], default!, epoch: 1);
        world.ExpectFaults();
        peer.LetGo();

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
        Assert.Contains(world.ScriptedPeers.Log, static asked => asked.Range.Generation == 3);
        await world.AssertHoldsAsync(1, last);
    }

    [Fact]
    public async Task Peer_reconnects_after_its_link_has_seen_the_epoch_of_a_duplicate_activation()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer peer = ScriptedPeer.Honest("peer");
        await world.AddAsync(peer);
        world.Lose(peer.Id);
        await SiloWorld.UntilAsync(async () => !await IsConnectedAsync(), "The peer stays connected.");

        world.Service<IPeerLinks>().Connect(new PeerKey(peer.Id), [], epoch: 2);

        await SiloWorld.UntilAsync(IsConnectedAsync, "The peer does not reconnect.");
        Assert.Equal(RangeState.Complete, (await world.EndAsync(await world.PostAsync(1, 20))).State);

        async Task<bool> IsConnectedAsync() => (await world.Peer(peer.Id).GetReport()).Connected;
    }

    [Fact]
    public async Task Range_follows_its_chain_again_after_a_duplicate_activation_of_the_chain_has_ended()
    {
        FakeTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Time = time });
        string range = await world.PostAsync(1, 20);
        await world.Range(range).SetContext(new RangeContext(Sequence: 2L << 32, Peers: [], Withheld: []));
        await world.AddAsync(ScriptedPeer.Honest("peer"));
        await world.Chain.Poke();
        Assert.Empty(world.ScriptedPeers.Log);

        time.Advance(TimeSpan.FromSeconds(10));

        await SiloWorld.UntilAsync(
            async () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(100));
                return (await world.Range(range).GetReport()).State == RangeState.Complete;
            },
            "The range does not complete.");
    }

    [Fact]
    public void Epoch_lower_than_the_highest_seen_for_the_same_peer_is_rejected()
    {
        PeerEpochs epochs = new();
        PeerKey peer = new("peer"), other = new("other");

        Assert.True(epochs.Observe(peer, 2));
        Assert.False(epochs.Observe(peer, 1));
        Assert.True(epochs.Observe(peer, 2));
        Assert.True(epochs.Observe(other, 1));
        Assert.True(epochs.Observe(peer, 3));
        Assert.Equal((3L, 1L, 0L), (epochs.Get(peer), epochs.Get(other), epochs.Get(new PeerKey("unknown"))));
    }

    [Fact]
    public void Epochs_are_tracked_for_a_bounded_number_of_peers()
    {
        PeerEpochs epochs = new();
        for (int i = 0; i <= PeerEpochs.PeersMax; i++) epochs.Observe(new PeerKey($"{i}"), 5);

        Assert.Equal(
            (0L, 5L, 5L),
            (epochs.Get(new PeerKey("0")), epochs.Get(new PeerKey("1")), epochs.Get(new PeerKey($"{PeerEpochs.PeersMax}"))));
    }

    private static Task UntilAskedAsync(SiloWorld world, int count) =>
        SiloWorld.UntilAsync(() => Task.FromResult(world.ScriptedPeers.Log.Length == count), "What was taken is not asked.");
}
