using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>Tests how a range spreads its blocks over the writers of several silos. Peer a1 is on silo a, and so on.</summary>
public sealed class RangeSyncClusterTests
{
    private const ulong Last = 3_000;
    private const int TwoGroups = 2 * CommitGroup.BlocksMax;

    private static readonly RangeSyncOptions Hedging = new() { HedgeShareMax = 0.5, SizeExpectedFirst = 1_000 };
    private static readonly RangeSyncOptions NoHedging = Hedging with { HedgeShareMax = 0 };

    [Theory]
    [InlineData(2_000, 512, 3, 2.7)]
    [InlineData(2_000, 512, 6, 5)]
    [InlineData(130_000, 32, 3, 2.7)]
    [InlineData(130_000, 32, 6, 5)]
    public void Rate_grows_with_the_silos_while_commits_are_slow(int blockSize, int inFlightMax, int silos, double factorMin)
    {
        int blocks = (10 * inFlightMax) + 2_000;
        SiloModel one = new(1, blocks, blockSize, inFlightMax);
        SiloModel several = new(silos, silos * blocks, blockSize, inFlightMax);
        Assert.InRange(several.BlocksPerSecond / one.BlocksPerSecond, factorMin, silos + 0.5);
        Assert.InRange(several.BlocksPerExchange, 16, double.MaxValue);
    }

    [Fact]
    public void Silo_with_two_unstored_groups_gets_no_requests_until_one_is_acknowledged()
    {
        Script script = Start(NoHedging, "a1", "a2", "b1");
        RespondUntilQuiet(script);

        Assert.Equal((TwoGroups, TwoGroups), (AskedOn(script, 'a').Length, AskedOn(script, 'b').Length));
        Assert.Equal(StallReason.StoreSlow, script.Status.Stall);

        script.Ack(AskedOn(script, 'b')[..CommitGroup.BlocksMax]);
        RespondUntilQuiet(script);
        Assert.Equal((TwoGroups, TwoGroups + CommitGroup.BlocksMax), (AskedOn(script, 'a').Length, AskedOn(script, 'b').Length));
    }

    [Fact]
    public void Peers_on_one_silo_are_limited_only_by_the_queue_of_its_writer()
    {
        const ulong last = 2 * CommitGroup.QueuedBlocksMax;
        RangeSyncOptions options = NoHedging.ForCluster(6, new WindowShare(200L << 20, 65_536));
        Script script = new Script(Script.Target(1, last), options).Step(Hashes(last)).Peers(16, "a1");
        script.Step(new RangeEvent.PeerLocated(new PeerKey("a1"), "a"));

        RespondUntilQuiet(script);
        Assert.Equal(CommitGroup.QueuedBlocksMax, script.Asked.Count);

        RespondUntilQuiet(script.Ack(AskedOn(script, 'a')));
        Assert.Equal((int)last, script.Asked.Count);
    }

    [Fact]
    public void Cursor_that_delays_other_blocks_is_requested_from_a_saturated_silo()
    {
        Script script = Start(NoHedging, "a1", "b1");
        RespondUntilQuiet(script, except: Last - 1);
        char lacking = script.FindOpen(Last - 1)!.Value.Peer.Value[0];

        script.Fail(Last - 1, FetchOutcome.NotFound);

        Assert.NotEqual(lacking, Assert.Single(script.Open.Values, static o => o.Item.Number == Last - 1).Peer.Value[0]);
    }

    [Fact]
    public void Peer_that_moves_away_from_a_saturated_silo_gets_requests_again()
    {
        Script script = Start(NoHedging, "a1", "a2", "b1");
        RespondUntilQuiet(script);
        script.Step(new RangeEvent.PeerLocated(new PeerKey("a2"), "c"));
        Assert.Equal(["a2"], script.Open.Values.Select(static o => o.Peer.Value).Distinct());
    }

    [Fact]
    public void First_hedge_stays_on_the_silo_and_the_second_leaves_it()
    {
        Script script = HedgeOnBusySilo();

        script.Wait(Hedging.HedgeAfterMax);

        AssertOnlySecondHedgeLeftTheSilo(script);
    }

    [Fact]
    public void Hedge_leaves_a_silo_that_froze_after_it_delivered_other_blocks()
    {
        Script script = HedgeOnBusySilo();
        (PeerKey peer, BlockRequest hedge) = script.Asked[^1];
        TimeSpan callTimeout = TimeSpan.FromSeconds(1);

        script.Wait(callTimeout).Step(new RangeEvent.Refused(peer, [hedge.RequestId], callTimeout, RefusalReason.Unreachable));

        AssertOnlySecondHedgeLeftTheSilo(script);
    }

    [Fact]
    public void Hedges_below_the_cursor_leave_a_frozen_silo_for_the_free_slots_of_a_saturated_one()
    {
        Script script = Start(Hedging, "a1", "a2", "b1");
        for (int round = 0; round < 3; round++) RespondOnce(script.Wait(TimeSpan.FromMilliseconds(10)), static _ => true);
        while (script.Open.Values.Any(static o => o.Peer.Value == "b1")) RespondOnce(script, static peer => peer.Value == "b1");
        ulong[] frozen = [.. script.Open.Values.Select(static o => o.Item.Number)];

        script.Wait(2 * Hedging.HedgeAfterMax);

        Assert.Equal(16, frozen.Count(n => script.FindOpen(n, "b1") is not null));
    }

    [Fact]
    public void Hedge_leaves_a_silo_that_has_delivered_nothing_since_the_request()
    {
        Script script = Start(Hedging, "a1", "a2", "b1");
        for (int round = 0; round < 3; round++) RespondOnce(script.Wait(TimeSpan.FromMilliseconds(10)), static _ => true);
        ulong[] frozen = [.. script.Open.Values.Where(static o => o.Peer.Value[0] == 'a').Select(static o => o.Item.Number)];
        RespondOnce(script.Wait(TimeSpan.FromMilliseconds(10)), static peer => peer.Value == "b1");

        script.Wait(Hedging.HedgeAfterMax);

        Assert.Equal("b1", script.WhoWasAsked(frozen.Max())[1]);
    }

    [Fact]
    public void Block_with_a_known_hash_is_hedged_early_only_once_the_store_has_caught_up()
    {
        Script script = Start(Hedging, "a1", "a2");
        script.Wait(TimeSpan.FromMilliseconds(10));
        RespondUntilQuiet(script, except: Last - 1);

        script.Wait(Hedging.HedgeAfterMax / 2);
        Assert.Single(script.WhoWasAsked(Last - 1));

        script.Ack([.. script.Asked.Select(static a => a.Item.Number).Where(static n => n != Last - 1)]);
        Assert.Equal(2, script.WhoWasAsked(Last - 1).Length);
    }

    [Theory]
    [InlineData(1, 4_096, 64)]
    [InlineData(3, 4_096, 64)]
    [InlineData(6, 8_192, 128)]
    [InlineData(30, 16_384, 200)]
    public void Window_grows_with_the_silos_up_to_the_memory_of_one(int silos, int blocks, long mebibytes)
    {
        RangeSyncOptions options = new RangeSyncOptions().ForCluster(silos, new WindowShare(200L << 20, 65_536));
        Assert.Equal((blocks, mebibytes << 20), (options.WindowBlocksMax, options.WindowBytesMax));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Blocks_beyond_the_first_32_wait_until_their_hashes_arrive_or_are_overdue(bool arrives)
    {
        TimeSpan within = TimeSpan.FromMilliseconds(500);
        Script script = new Script(Script.Target(1, 100), NoHedging).Step(new RangeEvent.HashesExpected(within)).Peers("a1");
        Assert.Equal((32, within), (script.Asked.Count, script.WakeAt - script.Now));

        if (arrives) script.Step(Hashes(100));
        else script.Wait(within);

        Assert.Equal(100, script.Asked.Count);
    }

    private static RangeEvent.HashesKnown Hashes(ulong last) =>
        new(last, [.. Enumerable.Range(0, (int)last).Select(i => TestChain.Hash(last - (ulong)i))]);

    private static Script Start(RangeSyncOptions options, params string[] peers)
    {
        Script script = new Script(Script.Target(1, Last), options).Step(Hashes(Last)).Peers(16, peers);
        foreach (string peer in peers) script.Step(new RangeEvent.PeerLocated(new PeerKey(peer), peer[..1]));
        return script;
    }

    /// <summary>Withholds one block until it is hedged. Both silos deliver other blocks until shortly before that.</summary>
    private static Script HedgeOnBusySilo()
    {
        TimeSpan moment = TimeSpan.FromMilliseconds(10);
        Script script = Start(Hedging, "a1", "a2", "a3", "b1", "b2", "b3");
        RespondUntilQuiet(script.Wait(moment), except: Last - 1);
        script.Wait(Hedging.HedgeAfterMax - (2 * moment));
        script.Ack([.. script.Asked.Select(static a => a.Item.Number).Where(static n => n != Last - 1)]);
        RespondUntilQuiet(script, except: Last - 1);
        return script.Wait(moment);
    }

    private static void AssertOnlySecondHedgeLeftTheSilo(Script script)
    {
        char[] silos = [.. script.WhoWasAsked(Last - 1).Select(static p => p[0])];
        Assert.Equal(3, silos.Length);
        Assert.Equal(silos[0], silos[1]);
        Assert.NotEqual(silos[0], silos[2]);
    }

    private static ulong[] AskedOn(Script script, char silo) =>
        [.. script.Asked.Where(a => a.Peer.Value[0] == silo).Select(static a => a.Item.Number)];

    private static void RespondUntilQuiet(Script script, ulong except = 0)
    {
        while (script.Open.Values.Any(o => o.Item.Number != except)) RespondOnce(script, static _ => true, except);
    }

    private static void RespondOnce(Script script, Func<PeerKey, bool> responds, ulong except = 0)
    {
        (PeerKey Peer, BlockRequest Item)[] open =
            [.. script.Open.Values.Where(o => responds(o.Peer) && o.Item.Number != except)];
        script.Reply(Array.ConvertAll(
            open, o => script.Take(o.Item.Number, FetchOutcome.Good, TestChain.Block(o.Item.Number), o.Peer.Value)));
    }
}
