using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.Tip;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Tests the extension of a client from memory. The store and fork choice stay at block 300 unless stated.</summary>
public sealed class TipPathTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    private readonly TipBuffer _tip = new();

    [Theory]
    [InlineData(ClientKind.Reth)]
    [InlineData(ClientKind.Nethermind)]
    internal void Signed_child_becomes_the_head_in_two_calls_that_keep_the_tags_and_need_no_store(ClientKind kind)
    {
        EngineWorld world = Start(kind);
        Gossip(world, 301, 301);
        world.RunUntil(() => world.Engine.Head == world.At(301));
        Assert.Equal([StoreAccess.None, StoreAccess.None], world.Steps.Select(static s => s.Store));
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal((world.At(280), world.At(260)), (world.Engine.Safe, world.Engine.Finalized));
        Assert.Equal(NodeState.AtTip, world.Driver.Status.State);
        Assert.Single(world.Choices);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(2_200, 40)]
    public void Backlog_in_memory_shares_forkchoice_updates_unless_the_client_is_slow(int milliseconds, int updates)
    {
        EngineWorld world = Start();
        world.Engine.ExecutionTime = TimeSpan.FromMilliseconds(milliseconds);
        Gossip(world, 301, 340);
        world.RunUntil(() => world.Engine.Head == world.At(340));
        Assert.Equal(updates, world.Choices.Count());
    }

    [Fact]
    public void Excluded_block_is_not_sent_but_its_sibling_is()
    {
        EngineWorld world = Start();
        Select(world.At(300), world.At(300), world.At(301));
        Gossip(world, 301, 305);
        world.RunFor(Moment);
        Assert.Equal(world.At(300), world.Engine.Head);
        world.Reorganise(301);
        Gossip(world, 301, 302);
        world.RunFor(Moment);
        Assert.Equal(world.At(302), world.Engine.Head);
    }

    [Fact]
    public void Longer_signed_branch_is_followed_only_after_fork_choice_selects_it()
    {
        EngineWorld world = Start();
        Gossip(world, 301, 303);
        world.RunFor(Moment);
        BlockId oldHead = world.At(303);
        world.Reorganise(302);
        Gossip(world, 302, 310);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(oldHead, world.Engine.Head);

        world.Top = 302;
        Select(world.At(302), world.At(302));
        world.RunFor(Moment);
        Assert.Equal(world.At(310), world.Engine.Head);
    }

    [Fact]
    public void Signed_branch_is_barred_if_an_administrator_has_anchored_another_one()
    {
        EngineWorld world = Start();
        Gossip(world, 301, 303);
        Select(world.At(302), stored: new BlockId(301, default));
        Assert.Null(_tip.FindChild(world.At(302)));
    }

    [Fact]
    public void Client_above_a_gap_is_extended_but_gets_no_tags_until_its_ancestry_is_known()
    {
        EngineWorld world = Start();
        for (ulong n = 301; n <= 305; n++) DriveElsewhere(world, n);
        Gossip(world, 306, 310);
        world.RunUntil(() => world.Engine.Head == world.At(310));
        world.SafeLag = 5;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(world.At(260), world.Engine.Finalized);
        Assert.Equal([world.At(305)], _tip.FindMissing());

        Gossip(world, 301, 305);
        world.RunFor(Moment);
        Assert.Equal((world.At(310), world.At(290)), (world.Engine.Head, world.Engine.Finalized));
        Assert.Empty(_tip.FindMissing());
    }

    [Fact]
    public void Block_of_unknown_ancestry_is_barred_while_any_branch_is_excluded()
    {
        EngineWorld world = Start();
        Gossip(world, 306, 310);
        Select(world.At(300), world.At(300), world.At(301));
        Assert.Null(_tip.FindChild(world.At(306)));
    }

    [Fact]
    public void Standby_and_failover_use_the_tip_in_memory()
    {
        EngineWorld world = Start(isSoleDriver: false);
        for (ulong n = 301; n <= 320; n++)
        {
            DriveElsewhere(world, n);
            world.RunFor(TimeSpan.FromSeconds(2));
            Gossip(world, n, n);
        }

        Assert.Equal(NodeState.Standby, world.Driver.Status.State);
        Gossip(world, 321, 323);
        Assert.InRange(world.RunUntil(() => world.Engine.Head == world.At(323)).TotalSeconds, 3, 8);
        Assert.Equal(320UL, world.Driver.LatestFailover?.Block);
    }

    [Fact]
    public void Rejected_signed_block_is_reported_and_retried_without_the_store()
    {
        EngineWorld world = Start(ClientKind.Geth);
        world.Engine.OutdatedFrom = 302;
        Gossip(world, 301, 305);
        world.RunFor(TimeSpan.FromMinutes(2));
        Assert.Equal((NodeState.Stopped, world.At(302)), (world.Driver.Status.State, world.Driver.Report.Refused));
        world.Engine.OutdatedFrom = null;
        world.Engine.Restart(lost: 0);
        world.RunFor(TimeSpan.FromSeconds(11));
        Assert.Equal(world.At(305), world.Engine.Head);
        Assert.Empty(world.Engine.Mistakes);
    }

    [Fact]
    public void Client_is_extended_while_fork_choice_restarts_without_a_target()
    {
        EngineWorld world = Start();
        world.IsEmpty = true;
        Gossip(world, 301, 305);
        world.RunFor(Moment);
        Assert.Equal((NodeState.AtTip, world.At(305)), (world.Driver.Status.State, world.Engine.Head));
    }

    [Theory]
    [InlineData(9_000, 1 << 20, TipBuffer.BytesMax >> 20, TipRelation.Linked)]   // 30 minutes of 200 ms blocks
    [InlineData(20_000, 100, TipBuffer.BlocksMax, TipRelation.Unlinked)]
    internal void Buffer_stays_bounded_during_a_long_outage(int count, int size, int kept, TipRelation relation)
    {
        byte[] wire = new byte[size];
        Select(Id(0), Id(0));
        for (int n = 1; n <= count; n++) _tip.Add(new StoredBlock((ulong)n, Id(n).Hash, Id(n - 1).Hash, 0, wire));
        Assert.Equal(kept, Enumerable.Range(1, count).Count(n => _tip.Find(Id(n)) is not null));
        Assert.Equal((Id(count), relation), (_tip.Newest, _tip.Relate(Id(count))));
        Assert.Empty(_tip.FindMissing());

        static BlockId Id(int n) => new((ulong)n, new Hash32([.. BitConverter.GetBytes(n), .. new byte[28]]));
    }

    /// <summary>This instance receives no more blocks, and the other one of its HA pair takes over.</summary>
    [Fact]
    public void Head_stays_current_when_another_driver_takes_over_from_a_driver_without_blocks()
    {
        EngineWorld world = Start(isSoleDriver: false);
        Gossip(world, 301, 301);
        world.RunUntil(() => world.Driver.Head == world.At(301));
        Assert.True(world.Driver.IsActive);
        world.RunFor(TimeSpan.FromSeconds(6));

        // In the worst case, the takeover comes just after a poll.
        world.Steps.Clear();
        world.RunUntil(() => world.Steps.OfType<NodeStep.GetHeads>().Any());
        for (ulong number = 302; number <= 310; number++)
        {
            DriveElsewhere(world, number);
            TimeSpan delay = world.RunUntil(() => world.Driver.Head == world.At(number));
            Assert.InRange(delay.TotalSeconds, 0, 3);   // with the stall of 6 s, within the recommended maxLag=10
        }
    }

    private static void DriveElsewhere(EngineWorld world, ulong number)
    {
        world.Engine.NewPayload(world.At(number), world.At(number - 1).Hash);
        world.Engine.Choose(world.At(number), null, null);
    }

    private EngineWorld Start(ClientKind kind = ClientKind.Reth, bool isSoleDriver = true)
    {
        EngineWorld world = new(new EngineDriverOptions { Tip = _tip, IsSoleDriver = isSoleDriver }, kind) { Top = 300 };
        Select(world.At(300), world.At(300));
        world.RunUntil(() => world.IsAtTip);
        world.Steps.Clear();
        return world;
    }

    private void Select(BlockId head, BlockId stored, params BlockId[] excluded) =>
        _tip.SetView(new ForkChoiceView(head, default, stored, excluded));

    private void Gossip(EngineWorld world, ulong first, ulong last)
    {
        for (ulong n = first; n <= last; n++) _tip.Add(new StoredBlock(n, world.At(n).Hash, world.At(n - 1).Hash, 0, default));
    }
}
