using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>A client's safe and finalized tags while OpSync has no usable ones, and blocks that the client rejected.</summary>
public sealed class ClientTagTests
{
    [Fact]
    public void Client_that_rejects_a_safe_block_gets_its_own_head_as_safe()
    {
        EngineWorld world = new() { Top = 119, SafeLag = 16 };
        world.RunUntilTip();
        world.Engine.OutdatedFrom = 120;
        (world.Top, world.SafeLag) = (153, 33);   // safe 120, finalized 87
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(
            (world.At(119), world.At(119), world.At(87)), (world.Engine.Head, world.Engine.Safe, world.Engine.Finalized));
    }

    [Fact]
    public void Client_keeps_its_old_safe_head_while_the_new_safe_block_is_above_a_gap_in_the_store()
    {
        EngineWorld world = new() { Top = 119, SafeLag = 16 };
        world.RunUntilTip();
        world.SafeAboveGap = world.At(150);
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(world.At(103), world.Engine.Safe);
    }

    [Theory]
    [InlineData(false, 119UL)]
    [InlineData(true, 103UL)]
    public void Stalled_client_gets_its_head_as_safe_only_if_it_is_linked_to_the_safe_block(bool hasGap, ulong expected)
    {
        EngineWorld world = new()
        {
            Top = 119,
            SafeLag = 16,
            RankAt = static n => n > 100 ? TrustRank.Safe : TrustRank.Finalized,
        };
        world.RunUntilTip();
        world.Engine.OutdatedFrom = 120;
        (world.Top, world.SafeLag) = (153, 3);   // safe 150
        if (hasGap) world.BrokenAt = 140;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(world.At(expected), world.Engine.Safe);
    }

    [Fact]
    public void Nethermind_without_a_trusted_source_keeps_its_safe_and_finalized_heads()
    {
        EngineWorld world = new(kind: ClientKind.Nethermind) { Top = 300 };
        world.RunUntilTip();
        (world.Top, world.SafeLag) = (460, null);
        world.RunUntilTip();
        Assert.Equal((world.At(280), world.At(260)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Nethermind_keeps_its_safe_and_finalized_heads_when_queries_for_them_fail_at_first(bool hasSafe)
    {
        EngineWorld world = new(kind: ClientKind.Nethermind) { SafeLag = null, HasFinalized = false, FailsTagQueries = true };
        if (hasSafe) world.SafeLag = world.Top - 200;
        world.GiveFork(from: 300, to: 250, finalized: 200);   // all below the fork point, so canonical
        world.RunFor(TimeSpan.FromMinutes(1));
        world.FailsTagQueries = false;
        world.RunUntilTip();
        Assert.Equal((world.At(200), world.At(200)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Theory]
    [InlineData(100UL, true, 280UL)]    // the source's safe and finalized heads are below the client's finalized block
    [InlineData(100UL, false, 280UL)]   // the source has no finalized head yet
    [InlineData(35UL, true, 285UL)]     // only its finalized head is below
    public void Nethermind_keeps_its_finalized_head_while_the_trusted_source_is_behind_it(
        ulong safeLag, bool hasFinalized, ulong expectedSafe)
    {
        EngineWorld world = new(kind: ClientKind.Nethermind) { Top = 300 };
        world.RunUntilTip();
        (world.Top, world.SafeLag, world.HasFinalized) = (320, safeLag, hasFinalized);
        world.RunUntilTip();
        Assert.Equal((world.At(expectedSafe), world.At(260)), (world.Engine.Safe, world.Engine.Finalized));

        (world.Top, world.SafeLag, world.HasFinalized) = (400, 20, true);
        world.RunUntilTip();
        Assert.Equal((world.At(380), world.At(360)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Theory]
    [InlineData(ClientKind.Geth)]
    [InlineData(ClientKind.Reth)]
    internal void Canonical_finalized_block_is_never_lowered(ClientKind kind)
    {
        EngineWorld world = new(kind: kind) { Top = 300 };
        world.RunUntilTip();
        world.SafeLag = 100;
        world.RunUntilTip();
        Assert.Equal((world.At(280), world.At(260)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Fact]
    public void Finalized_block_on_a_dead_branch_is_replaced_by_a_lower_one()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { SafeLag = 100 };
        world.GiveFork(from: 300, to: 350, finalized: 320);
        world.RunUntilTip();
        Assert.Equal(world.At(260), world.Engine.Finalized);
    }

    [Fact]
    public void Nethermind_is_not_sent_its_own_safe_block_after_that_was_reorged_out()
    {
        EngineWorld world = new(kind: ClientKind.Nethermind) { Top = 300 };
        world.RunUntilTip();
        world.Reorganise(270);
        (world.Top, world.SafeLag) = (320, null);
        world.RunUntilTip();
        Assert.Equal((world.At(260), world.At(260)), (world.Engine.Safe, world.Engine.Finalized));
    }

    [Fact]
    public void Client_whose_finalized_block_is_unknown_is_not_reorged_without_a_trusted_source()
    {
        EngineWorld world = new() { SafeLag = null, FailsTagQueries = true };
        world.GiveFork(from: 300, to: 350, finalized: 320);
        BlockId head = world.Engine.Head;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(head, world.Engine.Head);
        Assert.Contains("finalized", world.Driver.Status.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Rejected_block_that_is_no_longer_canonical_is_offered_until_the_upgraded_client_accepts_it()
    {
        EngineWorld world = new(kind: ClientKind.Reth) { Top = 119 };
        world.RunUntilTip();
        (world.Engine.OutdatedFrom, world.Top) = (120, 120);
        world.RunUntil(() => world.Driver.Report.Refused is not null);
        (world.Top, world.Hidden) = (119, world.At(120));   // fork choice has marked the block invalid
        world.RunFor(TimeSpan.FromMinutes(1));
        BlockId block = world.At(120);
        Assert.Equal(block, world.Driver.Report.Refused);

        world.Engine.OutdatedFrom = null;
        world.Engine.Restart(0);   // too brief for any call to fail
        world.RunFor(TimeSpan.FromSeconds(11));
        Assert.Equal((block, null), world.Driver.Report);
        Assert.Equal(world.At(119), world.Engine.Head);
        Assert.Empty(world.Engine.Mistakes);
    }
}
