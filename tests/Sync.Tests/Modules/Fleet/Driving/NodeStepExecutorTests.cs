using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Storing;
using static OpSync.Model.TrustRank;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>Tests the final checks against the store before anything is sent to a node.</summary>
public sealed class NodeStepExecutorTests
{
    private readonly ListStore _store = new()
    {
        Top = 35,
        RankAt = static n => n switch { <= 10 => Finalized, <= 20 => Safe, 21 => Configured, <= 30 => Signed, _ => Doubted },
    };

    /// <param name="dead">The height at which the requested block differs from the stored one.</param>
    [Theory]
    [InlineData(30, 20, 10, null, true)]
    [InlineData(10, 9, 0, null, true)]
    [InlineData(30, null, null, null, true)]
    [InlineData(31, 20, 10, null, false)]
    [InlineData(36, 20, 10, null, false)]
    [InlineData(30, 21, 10, null, false)]
    [InlineData(30, 22, 10, null, false)]   // no longer safe after an L1 reorg
    [InlineData(30, 20, 11, null, false)]
    [InlineData(30, 20, 10, 30, false)]
    [InlineData(30, 20, 10, 20, false)]
    [InlineData(30, 20, 10, 10, false)]
    [InlineData(30, 20, 0, 0, false)]
    public void Forkchoice_update_is_sent_only_if_each_head_matches_the_stored_hash_and_rank(
        int head, int? safe, int? final, int? dead, bool isNotified)
    {
        List<NodeStep.UpdateForkchoice> received = [];
        NodeStep.UpdateForkchoice heads = new(Id(head)!.Value, Id(safe), Id(final));

        NodeStepResult reply = _store.Do(
            heads, new SimEngineCalls(new ClientModel(_store.Genesis)) { OnForkchoiceUpdate = received.Add });

        Assert.Equal(isNotified ? [heads] : [], received);
        Assert.Equal(isNotified, reply is not NodeStepResult.Outdated);

        BlockId? Id(int? number) => number is not { } n ? null : n == dead ? new BlockId((ulong)n, default) : _store.Chain[n];
    }

    [Fact]
    public void Unreadable_payload_ends_a_batch_with_the_accepted_blocks_and_fails_the_next_step()
    {
        SimEngineCalls client = new(new ClientModel(_store.Genesis));
        INodeCalls node = StubProxy.Of<INodeCalls>((_, arguments) => arguments switch
        {
            [] => false,
            [BlockLink { Id.Number: < 3 } block, _] => client.PushAsync(block, null),
            _ => throw new IOException("disk error"),
        });

        Assert.Equal(new NodeStepResult.Pushed(_store.At(2), 2), _store.Do(new NodeStep.Push(1, 5, null), node));
        Assert.True(_store.Do(new NodeStep.Push(3, 5, null), node) is NodeStepResult.Failed { IsStoreFault: true });
    }

    [Theory]
    [InlineData(20UL, 10UL, 20UL, 10UL)]
    [InlineData(21UL, 10UL, null, 10UL)]
    [InlineData(20UL, 11UL, 20UL, null)]
    public async Task Sync_target_includes_safe_and_finalized_heads_only_if_stored_with_that_trust_rank(
        ulong safe, ulong final, ulong? toldSafe, ulong? toldFinal)
    {
        NodeSyncTarget tip = await new NodeStepExecutor(_store).FindTipAsync(_store.At(30), _store.At(safe), _store.At(final));
        Assert.Equal((toldSafe, toldFinal), (tip.Safe?.Number, tip.Finalized?.Number));
    }

    [Theory]
    [InlineData(25UL, false)]
    [InlineData(35UL, true)]
    public async Task Target_of_a_delayed_node_is_marked_safe_only_if_it_is_linked_to_the_safe_head(ulong brokenAt, bool isSafe)
    {
        ListStore store = new() { RankAt = static _ => Safe, BrokenAt = brokenAt };

        NodeSyncTarget? target = await new NodeStepExecutor(store).FindTipAsync(
            new NodeSyncTarget(store.At(40), store.At(30)), 20);

        Assert.Equal(new NodeSyncTarget(store.At(20), isSafe ? store.At(20) : null), target);
    }

    /// <param name="left">First height that is reorged after the node got its blocks.</param>
    [Theory]
    [InlineData(0, 40, HeadRelation.Canonical)]
    [InlineData(30, 40, HeadRelation.Canonical)]
    [InlineData(30, 25, HeadRelation.Replaced)]
    [InlineData(31, 25, HeadRelation.Left)]   // no canonical block at its height
    [InlineData(36, 25, HeadRelation.Unknown)]
    [InlineData(0, 0, HeadRelation.Unknown)]   // a different genesis is not a reorg
    internal void Node_head_is_classified_against_the_stored_chain(int head, int left, HeadRelation place)
    {
        (_store.Lowest, SimEngineCalls node) = (1, new SimEngineCalls(new ClientModel(_store.Chain[head])));
        _store.Reorganise(left);
        Assert.Equal(place, Assert.IsType<NodeStepResult.HeadsReported>(_store.Do(new NodeStep.GetHeads(), node)).Relation);
    }

    [Fact]
    public void Payload_batch_ends_where_the_store_switches_to_another_branch()
    {
        _store.BrokenAt = 6;
        ClientModel client = new(_store.Genesis);

        NodeStepResult reply = _store.Do(new NodeStep.Push(1, 10, _store.Genesis.Hash), new SimEngineCalls(client));

        Assert.Equal((new NodeStepResult.Pushed(_store.At(5), 5, PushStopReason.Detached), 5), (reply, client.Payloads));
    }
}
