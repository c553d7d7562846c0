using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>What a chain makes of a posted range: a refusal, a range that is open already, or a new one.</summary>
public sealed class PostTests
{
    /// <summary>One for each place where the grain refuses. The limits of each are in <c>RangePostRulesTests</c>.</summary>
    public static TheoryData<RangePost, string> Refused => new()
    {
        { Wish(9, 8), "The first height 9 is above the last 8." },
        { Wish(1, 9) with { Anchor = null, Last = RangePost.ToHead }, "No block of this chain is trusted yet" },
        { Wish(1, 9) with { Anchor = null }, "The chain has no anchor at the last height or up to 8,192 blocks above it" },
        { Wish(1, 9, (TrustRank)31), "Invalid anchor rank 31." },
        { Wish(1, 9) with { PreferredPeer = new string('x', 1_000) }, "The preferred peer is not a valid peer id." },
        {
            Wish(1, 20_000_000),
            "Block 20000000 cannot exist yet: by the system clock and the chain's block time, 14000030 is the highest"
        },
    };

    [Theory]
    [MemberData(nameof(Refused), DisableDiscoveryEnumeration = true)]
    public void Refused_range_names_the_reason_and_leaves_no_trace(RangePost post, string reason)
    {
        World world = Start();
        RangePostResult posted = world.Offer(post);

        Assert.Null(posted.RangeId);
        Assert.StartsWith(reason, posted.Refusal, StringComparison.Ordinal);
        world.Restart();
        Assert.Empty(world.ChainReport.RangeIds);
    }

    [Fact]
    public void Range_of_a_chain_without_a_store_is_refused()
    {
        World world = Start();
        RangePostResult posted = world.Wait(world.Grains.GetChain(11).PostRange(Wish(1, 9)));
        Assert.Equal((null, "Chain 11 is not followed here; add it to the configuration."), (posted.RangeId, posted.Refusal));
    }

    /// <summary>Somebody who is believed has seen the block, so it is the clock that is wrong.</summary>
    [Fact]
    public void Heights_below_an_anchor_can_exist_whatever_the_clock_says()
    {
        World world = Start();
        world.Anchor(20_000_100, Safe);
        world.Post(Wish(19_999_990, 20_000_000));
    }

    [Theory]
    [InlineData(Signed, Configured, false)]
    [InlineData(Configured, Configured, true)]
    [InlineData(Safe, Configured, true)]
    [InlineData(Signed, Caller, true)]
    public void Anchor_of_the_chain_refuses_another_block_unless_that_counts_more(TrustRank own, TrustRank given, bool isRefused)
    {
        World world = Start();
        world.Anchor(400, own);
        string refusal = $"The chain's own anchor at height 400 is {Id(400).Hash}, of equal or higher rank than the one given.";
        Assert.Equal(isRefused ? refusal : null, world.Offer(Wish(390, 400, given, Other)).Refusal);
    }

    [Theory]
    [InlineData(Configured, Configured, "", true)]
    [InlineData(Configured, Caller, "", true)]   // its blocks are visible to everybody
    [InlineData(Caller, Configured, "", false)]
    [InlineData(Configured, Finalized, "", false)]
    [InlineData(Configured, Configured, "peer", true)]
    [InlineData(Configured, Configured, "priority", true)]
    [InlineData(Configured, Configured, "deadline", false)]   // one caller's could end what the other still wants
    [InlineData(Configured, Configured, "first", false)]
    [InlineData(Configured, Configured, "anchor", false)]
    [InlineData(Configured, Configured, "link", false)]
    [InlineData(Configured, Configured, "wish", false)]
    public void Open_range_serves_a_second_post_if_it_does_all_that_is_asked(
        TrustRank open, TrustRank second, string other, bool isSame)
    {
        World world = Start();
        string first = world.Post(Wish(390, 400, open));
        RangePost post = Wish(390, 400, second);
        RangePostResult posted = world.Offer(other switch
        {
            "peer" => post with { PreferredPeer = "mine" },
            "priority" => post with { Priority = 3 },
            "deadline" => post with { Deadline = world.Now.AddHours(1) },
            "first" => post with { First = 391 },
            "anchor" => post with { Anchor = Id(400, Other) },
            "link" => post with { LowerLink = Id(389) },
            "wish" => post with { Purpose = "node/a" },
            _ => post,
        });
        Assert.Equal((null, isSame, isSame), (posted.Refusal, posted.Existing, posted.RangeId == first));
    }

    /// <summary>The chain has the anchors 100 (configured) and 200 (safe), and the signed blocks 20,000 to 20,010.</summary>
    [Theory]
    [InlineData(90UL, null, 200UL, Safe)]   // the highest rank, and the way down from it comes along
    [InlineData(90UL, 100UL, 100UL, Configured)]   // a caller names what is an anchor of the chain, too
    [InlineData(90UL, 95UL, 95UL, Caller)]
    [InlineData(19_990UL, null, 20_010UL, Signed)]   // a stored block is as good as an anchor
    [InlineData(RangePost.ToHead, null, 20_010UL, Signed)]
    public void Range_is_filled_below_the_best_anchor_that_the_chain_has(ulong last, ulong? named, ulong top, TrustRank rank)
    {
        World world = Start(Honest());
        world.Store().Import(20_000, 20_010, Signed);
        world.Anchor(100, Configured);
        world.Anchor(200, Safe);
        world.Restart();
        ulong first = Math.Min(last, 20_000) - 40;
        BlockId? anchor = named is { } number ? Id(number) : null;

        world.Completes(world.Post(new RangePost(first, last, anchor, Caller, null, 0)));

        world.Holds(first, top, rank);
        Assert.Equal((rank, null), (world.Store().At(top)?.Rank, world.Store().At(top + 1)));
    }

    [Fact]
    public void Open_range_posted_again_takes_the_priority_and_the_peer_that_are_named_and_keeps_them_over_a_restart()
    {
        World world = Start();
        string id = world.Post(Wish(100, 102) with { Priority = 3, PreferredPeer = "other" });
        world.Post(Wish(100, 102) with { AnyPriority = true });
        Assert.Equal(3, world.Range(id).Priority);

        world.Post(Wish(100, 102) with { Priority = 9, PreferredPeer = "mine" });
        Assert.Equal(9, world.Range(id).Priority);
        world.Restart();
        world.Until(id, static r => r.Priority == 9);

        world.Wait(world.ChainGrain.PauseRange(id, true));   // until all are there
        foreach (string name in (string[])["a", "mine", "other"]) world.Add(Honest(name));
        world.Pass(1);
        world.Wait(world.ChainGrain.PauseRange(id, false));
        RangeReport report = world.End(id);
        Assert.Equal([new PeerContribution(new PeerKey("mine"), 3, 3 * BlockSize)], report.Shares);
        Assert.Equal((3, 0, 3 * BlockSize), (report.Requests, report.Copies, report.Bytes));
    }

    [Fact]
    public void One_range_too_many_is_refused_until_another_ends()
    {
        World world = Start();
        string[] open = [.. Enumerable.Range(1, 256).Select(n => world.Post(Wish((ulong)n, (ulong)n)))];

        Assert.Equal("256 ranges of this chain are already open; cancel one or wait.", world.Offer(Wish(300, 300)).Refusal);
        world.Post(Wish(300, 300, Signed) with { Purpose = "head/Chain" });   // the service has room of its own
        world.Wait(world.ChainGrain.CancelRange(open[^1]));
        world.Post(Wish(300, 300));
    }

    [Fact]
    public void Wish_of_the_service_has_one_range_which_people_do_not_see_among_theirs()
    {
        World world = Start();
        string ordered = world.Post(Wish(1, 40)), former = Want(40, "head/Chain"), other = Want(40, "node/a");
        Assert.Equal(former, Want(40, "head/Chain"));

        string now = Want(60, "head/Chain");

        Assert.Equal([ordered], world.ChainReport.RangeIds);
        Assert.Equal([other, now], world.ChainReport.InternalRangeIds!);
        Assert.Equal(RangeState.Cancelled, world.Range(former).State);

        // Once it has ended, nothing of it is kept.
        world.Add(Honest());
        world.Completes(now, ordered);
        world.Until(() => !world.ChainReport.OpenRangeIds.Any());
        Assert.Equal([ordered], world.ChainReport.EndedRangeIds);
        world.Disturb(DisturbanceKind.LoseRange);
        world.Pass(1);
        Assert.Equal((RangeState.Unknown, RangeState.Complete), (world.Range(now).State, world.Range(ordered).State));

        string Want(ulong last, string wish) => world.Post(Wish(1, last, Signed) with { Purpose = wish });
    }

    [Fact]
    public void Range_whose_post_cannot_be_written_down_does_not_run()
    {
        World world = Start(Honest());
        world.Disk.Unwritable.Add("chain");
        Assert.ThrowsAny<Exception>(() => world.Offer(Wish(1, 40)));
        world.Disk.Unwritable.Clear();
        world.Pass(10);
        Assert.Equal((0, 0), (world.ChainReport.RangeIds.Length, world.Requests));
    }

    /// <summary>A chain forgets a range that says it has ended. Nobody would start that one again to end it for good.</summary>
    [Theory]
    [InlineData(RangeState.Complete)]
    [InlineData(RangeState.DeadlinePassed)]
    [InlineData(RangeState.Cancelled)]
    public void Range_says_that_it_has_ended_only_once_that_is_written(RangeState end)
    {
        World world = end == RangeState.Complete ? Start(Honest()) : Start();
        DateTimeOffset? deadline = end == RangeState.DeadlinePassed ? world.Now.AddSeconds(1) : null;
        string range = world.Post(Wish(1, 40) with { Deadline = deadline });
        world.Disk.Unwritable.Add("syncrange");

        if (end == RangeState.Cancelled) Assert.ThrowsAny<OrleansException>(Cancel);
        DateTimeOffset until = world.Now.AddSeconds(3);
        while (world.Now < until)
        {
            Assert.Equal(RangeState.Running, world.Range(range).State);
            world.Pass(0.0001);   // less than a write takes
        }

        world.Disk.Unwritable.Clear();
        if (end == RangeState.Cancelled) Cancel();
        Assert.Equal(end, world.End(range).State);

        void Cancel() => world.Wait(world.ChainGrain.CancelRange(range));
    }

    [Fact]
    public void Range_that_is_cancelled_while_it_raises_ranks_stays_cancelled()
    {
        World world = Start(Honest());
        world.Store().Import(1, 40, Signed);
        TaskCompletionSource raised = new();
        world.Store().Raising = raised.Task;
        string range = world.Post(Wish(1, 40));
        world.Pass(1);

        world.Wait(world.ChainGrain.CancelRange(range));
        Assert.Equal(RangeState.Cancelled, world.Range(range).State);
        raised.SetResult();
        world.Pass(1);

        world.Restart();
        Assert.Equal(RangeState.Cancelled, world.Range(range).State);
    }
}
