using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.Tip;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Tests the tip path under further faults. The store is readable, and stays at block 300 unless stated.</summary>
public sealed class TipPathRecoveryTests
{
    private readonly TipBuffer _tip = new();

    [Theory]
    [InlineData(NodeSyncMode.ConsensusLayer)]
    [InlineData(NodeSyncMode.ExecutionLayer)]
    public void Client_that_returns_syncing_for_a_moment_resumes_without_getting_a_lower_head(NodeSyncMode mode)
    {
        EngineWorld world = Start(mode);
        Gossip(world, 301, 400);
        world.RunUntil(() => world.Engine.Head == world.At(400));
        world.Steps.Clear();

        world.Fault = static () => NodeStatusCode.Syncing;
        Gossip(world, 401, 405);
        world.RunFor(TimeSpan.FromSeconds(1));
        world.Fault = static () => null;
        world.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal((NodeState.AtTip, world.At(405)), (world.Driver.Status.State, world.Engine.Head));
        Assert.DoesNotContain(world.Choices, static update => update.Head.Number < 400);
    }

    [Fact]
    public void Rejected_siblings_are_not_sent_in_a_loop_and_do_not_block_a_valid_one()
    {
        EngineWorld world = Start();
        world.Engine.OutdatedFrom = 301;
        Gossip(world, 301, 301);
        world.Reorganise(301);
        Gossip(world, 301, 301);
        world.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal(2, world.Steps.OfType<NodeStep.Push>().Count());

        world.Engine.OutdatedFrom = null;
        world.Reorganise(301);
        Gossip(world, 301, 302);
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(world.At(302), world.Engine.Head);
    }

    [Fact]
    public void Reorg_below_the_oldest_buffered_block_ends_the_buffered_branch()
    {
        EngineWorld world = Start();
        Gossip(world, 301, 305);
        world.RunUntil(() => world.Engine.Head == world.At(305));
        Select(world, 305);

        world.SafeLag = null;
        world.Reorganise(290);
        Select(world, 291);
        world.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal(world.At(291), world.Engine.Head);
        Assert.Null(_tip.Newest);
    }

    [Fact]
    public void No_block_above_the_selected_head_is_sent_if_fork_choice_does_not_report_its_exclusions()
    {
        EngineWorld world = Start();
        _tip.SetView(new ForkChoiceView(world.At(302), default, world.At(300), []) { AreExclusionsKnown = false });
        Gossip(world, 301, 305);
        world.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal(world.At(302), world.Engine.Head);
    }

    [Fact]
    public void Lost_block_stays_missing_after_many_newer_blocks_until_it_is_stored()
    {
        EngineWorld world = Start();
        Gossip(world, 301, 301);
        Gossip(world, 303, 310 + TipBuffer.GapMax);
        Assert.Equal([world.At(302)], _tip.FindMissing());
        Select(world, 302);
        Assert.Empty(_tip.FindMissing());
    }

    [Fact]
    public void New_driver_extends_a_client_without_a_finalized_block_instead_of_starting_el_sync()
    {
        EngineDriverOptions options = new() { Tip = _tip, IsSoleDriver = true, Mode = NodeSyncMode.ExecutionLayer };
        EngineWorld world = new(options, ClientKind.Reth) { SafeLag = null };
        world.Engine.NewPayload(world.At(1), world.At(0).Hash);
        world.Engine.Choose(world.At(1), null, null);
        Gossip(world, 2, 4);
        Select(world, 4);
        world.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(world.At(4), world.Engine.Head);
    }

    private EngineWorld Start(NodeSyncMode mode = NodeSyncMode.ConsensusLayer)
    {
        EngineWorld world = new(new EngineDriverOptions { Tip = _tip, IsSoleDriver = true, Mode = mode }, ClientKind.Reth)
        {
            HasPeers = mode == NodeSyncMode.ExecutionLayer,
        };
        Select(world, 300);
        world.RunUntil(() => world.IsAtTip);
        world.Steps.Clear();
        return world;
    }

    private void Select(EngineWorld world, ulong head)
    {
        world.Top = head;
        BlockId block = world.At(head);
        _tip.SetView(new ForkChoiceView(block, default, block, []));
    }

    private void Gossip(EngineWorld world, ulong first, ulong last)
    {
        for (ulong n = first; n <= last; n++) _tip.Add(new StoredBlock(n, world.At(n).Hash, world.At(n - 1).Hash, 0, default));
    }
}
