using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.TestKit;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Tests the outcomes of posting a range: rejected, matched to an open range, or created.</summary>
public sealed class PostTests
{
    /// <summary>One case per rejection path in the grain. Boundary values are in <c>RangePostRulesTests</c>.</summary>
    public static TheoryData<RangePost, string> Refused => new()
    {
        { NewRangePost(9, 8), "The first height 9 is above the last 8." },
        { NewRangePost(1, 9) with { Anchor = null, Last = RangePost.ToHead }, "No block of this chain is trusted yet" },
        {
            NewRangePost(1, 9) with { Anchor = null }, "The chain has no anchor at the last height or up to 8,192 blocks above it"
        },
        { NewRangePost(1, 9, (TrustRank)31), "Invalid anchor rank 31." },
        { NewRangePost(1, 9) with { PreferredPeer = new string('x', 1_000) }, "The preferred peer is not a valid peer id." },
        {
            NewRangePost(1, 20_000_000),
            "Block 20000000 cannot exist yet: by the system clock and the chain's block time, 14000030 is the highest"
        },
    };

    [Theory]
    [MemberData(nameof(Refused), DisableDiscoveryEnumeration = true)]
    public void Rejected_range_reports_the_reason_and_is_not_persisted(RangePost post, string reason)
    {
        GrainWorld world = Start();
        RangePostResult posted = world.Offer(post);

        Assert.Null(posted.RangeId);
        Assert.False(posted.IsTemporary);
        Assert.StartsWith(reason, posted.Refusal, StringComparison.Ordinal);
        world.Restart();
        Assert.Empty(world.ChainReport.RangeIds);
    }

    [Fact]
    public void Range_for_a_chain_without_a_store_is_rejected()
    {
        GrainWorld world = Start();
        RangePostResult posted = world.Wait(world.Grains.GetChain(11).PostRange(NewRangePost(1, 9)));
        Assert.Equal((null, "Chain 11 is not followed here; add it to the configuration."), (posted.RangeId, posted.Refusal));
    }

    /// <summary>A trusted source has seen the block, so the clock must be wrong.</summary>
    [Fact]
    public void Range_too_high_to_exist_by_the_clock_is_accepted_if_a_safe_anchor_is_above_it()
    {
        GrainWorld world = Start();
        world.Wait(world.ChainGrain.MoveHead(new Anchor(Id(20_000_100), Safe)));
        world.Post(NewRangePost(19_999_990, 20_000_000));
    }

    [Theory]
    [InlineData(Signed, Configured, false)]
    [InlineData(Configured, Configured, true)]
    [InlineData(Safe, Configured, true)]
    [InlineData(Signed, Caller, true)]
    public void Range_that_conflicts_with_a_chain_anchor_is_rejected_unless_it_ranks_higher(
        TrustRank own, TrustRank given, bool isRefused)
    {
        GrainWorld world = Start();
        world.Anchor(400, own);
        string refusal = $"The chain's own anchor at height 400 is {Id(400).Hash}, of equal or higher rank than the one given.";
        Assert.Equal(isRefused ? refusal : null, world.Offer(NewRangePost(390, 400, given, Other)).Refusal);
    }

    [Theory]
    [InlineData(Configured, Configured, "", true)]
    [InlineData(Configured, Caller, "", true)]   // its blocks are visible to all callers
    [InlineData(Caller, Configured, "", false)]
    [InlineData(Configured, Finalized, "", false)]
    [InlineData(Configured, Configured, "peer", true)]
    [InlineData(Configured, Configured, "priority", true)]
    // One caller's deadline could end a range that the other still needs.
    [InlineData(Configured, Configured, "deadline", false)]
    [InlineData(Configured, Configured, "first", false)]
    [InlineData(Configured, Configured, "anchor", false)]
    [InlineData(Configured, Configured, "link", false)]
    [InlineData(Configured, Configured, "wish", false)]
    public void Open_range_is_reused_if_it_satisfies_the_second_request(
        TrustRank open, TrustRank second, string other, bool isSame)
    {
        GrainWorld world = Start();
        string first = world.Post(NewRangePost(390, 400, open));
        RangePost post = NewRangePost(390, 400, second);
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
    [InlineData(90UL, null, 200UL, Safe)]   // the highest rank wins, and the blocks in between are fetched too
    [InlineData(90UL, 100UL, 100UL, Configured)]   // the caller's anchor is also a chain anchor
    [InlineData(90UL, 95UL, 95UL, Caller)]
    [InlineData(19_990UL, null, 20_010UL, Signed)]   // a stored block is as good as an anchor
    [InlineData(RangePost.ToHead, null, 20_010UL, Signed)]
    public void Range_syncs_down_from_the_callers_anchor_or_else_the_highest_ranked_trusted_block_above_it(
        ulong last, ulong? named, ulong top, TrustRank rank)
    {
        GrainWorld world = Start(Honest());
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
    public void Reposting_an_open_range_updates_and_persists_its_priority_and_preferred_peer()
    {
        GrainWorld world = Start();
        string id = world.Post(NewRangePost(100, 102) with { Priority = 3, PreferredPeer = "other" });
        world.Post(NewRangePost(100, 102) with { AnyPriority = true });
        Assert.Equal(3, world.Range(id).Priority);

        world.Post(NewRangePost(100, 102) with { Priority = 9, PreferredPeer = "mine" });
        Assert.Equal(9, world.Range(id).Priority);
        world.Restart();
        world.Until(id, static r => r.Priority == 9);

        world.Wait(world.ChainGrain.PauseRange(id, true));   // until all peers are connected
        foreach (string name in (string[])["a", "mine", "other"]) world.Add(Honest(name));
        world.Pass(1);
        world.Wait(world.ChainGrain.PauseRange(id, false));
        RangeReport report = world.End(id);
        Assert.Equal([new PeerContribution(new PeerKey("mine"), 3, 3 * BlockSize)], report.Shares);
        Assert.Equal((3, 0, 3 * BlockSize), (report.Requests, report.Copies, report.Bytes));
    }

    [Theory]
    [InlineData(true, "b", true)]
    [InlineData(false, "a", true)]
    [InlineData(false, "b", false)]   // the blocks of a source's anchor are not visible to all
    public void Repeated_post_without_an_anchor_joins_its_range_although_the_chain_has_a_new_anchor(
        bool hasChainAnchor, string caller, bool isSame)
    {
        GrainWorld world = Start();
        RangePost post = new(100, 200, null, Caller, null, 0) { Caller = "a" };
        world.Anchor(300, Safe);
        string first = world.Post(hasChainAnchor ? post : post with { Anchor = Id(200), IsConfirmed = true });
        world.Anchor(250, Finalized);

        Assert.Equal(isSame, world.Post(post with { Caller = caller }) == first);
    }

    [Long]
    [Fact]
    public void With_256_open_user_ranges_another_is_rejected_until_one_ends_but_an_internal_one_is_not()
    {
        GrainWorld world = Start();
        string[] open = [.. Enumerable.Range(1, 256).Select(n => world.Post(NewRangePost((ulong)n, (ulong)n)))];

        RangePostResult full = world.Offer(NewRangePost(300, 300));
        Assert.True(full.IsTemporary);
        Assert.Contains("has reached its limit, with 256 open ranges", full.Refusal, StringComparison.Ordinal);
        world.Wait(world.ChainGrain.CancelRange(world.Post(NewRangePost(300, 300) with { Caller = "other" })));
        world.Post(NewRangePost(300, 300, Signed) with { Purpose = "head/Chain" });   // internal ranges have a separate limit
        world.Wait(world.ChainGrain.CancelRange(open[^1]));
        world.Post(NewRangePost(300, 300));
    }

    [Fact]
    public void Internal_range_replaces_the_previous_one_of_its_purpose_and_is_not_listed_as_a_user_range()
    {
        GrainWorld world = Start();
        string ordered = world.Post(NewRangePost(1, 40)), former = Want(40, "head/Chain"), other = Want(40, "node/a");
        Assert.Equal(former, Want(40, "head/Chain"));

        string now = Want(60, "head/Chain");

        Assert.Equal([ordered], world.ChainReport.RangeIds);
        Assert.Equal([other, now], world.ChainReport.InternalRangeIds);
        Assert.Equal(RangeState.Cancelled, world.Range(former).State);

        // An internal range is deleted once it ends.
        world.Add(Honest());
        world.Completes(now, ordered);
        world.Until(() => !world.ChainReport.OpenRangeIds.Any());
        Assert.Equal([ordered], world.ChainReport.EndedRangeIds);
        world.Disturb(DisturbanceKind.LoseRange);
        world.Pass(1);
        Assert.Equal((RangeState.Unknown, RangeState.Complete), (world.Range(now).State, world.Range(ordered).State));

        string Want(ulong last, string purpose) => world.Post(NewRangePost(1, last, Signed) with { Purpose = purpose });
    }

    [Fact]
    public void Range_that_cannot_be_persisted_does_not_run()
    {
        GrainWorld world = Start(Honest());
        world.Disk.Unwritable.Add("chain");
        Assert.ThrowsAny<Exception>(() => world.Offer(NewRangePost(1, 40)));
        world.Disk.Unwritable.Clear();
        world.Pass(10);
        Assert.Equal((0, 0), (world.ChainReport.RangeIds.Length, world.Requests));
    }

    /// <summary>
    /// The chain drops a range that reports it has ended, so nothing would reactivate the range to persist its final state.
    /// </summary>
    [Theory]
    [InlineData(RangeState.Complete)]
    [InlineData(RangeState.DeadlinePassed)]
    [InlineData(RangeState.Cancelled)]
    public void Range_reports_its_final_state_only_after_persisting_it(RangeState end)
    {
        GrainWorld world = end == RangeState.Complete ? Start(Honest()) : Start();
        DateTimeOffset? deadline = end == RangeState.DeadlinePassed ? world.Now.AddSeconds(1) : null;
        string range = world.Post(NewRangePost(1, 40) with { Deadline = deadline });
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
    public void Range_canceled_while_it_raises_the_trust_rank_of_stored_blocks_stays_canceled()
    {
        GrainWorld world = Start(Honest());
        world.Store().Import(1, 40, Signed);
        TaskCompletionSource raised = new();
        world.Store().Raising = raised.Task;
        string range = world.Post(NewRangePost(1, 40));
        world.Pass(1);

        world.Wait(world.ChainGrain.CancelRange(range));
        Assert.Equal(RangeState.Cancelled, world.Range(range).State);
        raised.SetResult();
        world.Pass(1);

        world.Restart();
        Assert.Equal(RangeState.Cancelled, world.Range(range).State);
    }
}
