using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Devp2p.Rlpx;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Notifications;
using OpSync.Modules.Health.Rules;
using OpSync.Silo.Fetching;
using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>Health checks for chains and nodes. Each cause is reported once.</summary>
public sealed class HealthRulesTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly HeadsReport Live = HeadsReport.Of(TestChain.Id, 1, FollowState.Live);

    private static readonly ChainReport s_chain = new(TestChain.Id, [], [], ["a"], ["a"], [], []);

    private static readonly ChainSnapshot Well = new(TestChain.Right.Spec) { Chain = s_chain, Heads = Live };

    private static readonly ChainReport Alone =
        s_chain with { UsablePeerIds = [], PeerProblems = [new PeerProblem("a", "is unreachable", true)] };

    private static readonly RangeReport Stalled = new()
    {
        ChainId = TestChain.Id,
        RangeId = "r",
        First = 1,
        Last = 2_000,
        State = RangeState.Running,
        Stall = StallReason.NoPeers,
        StallText = "No peer is usable.",
    };

    private static readonly NodeReport Node =
        new() { Name = "n", ChainId = TestChain.Id, Address = "http://n:8551", State = NodeState.AtTip };

    [Fact]
    public void Healthy_chain_has_no_problems() => Assert.Empty(ChainHealthRules.Evaluate(Well, Now));

    [Fact]
    public void Full_store_opens_no_second_incident_about_a_halted_chain()
    {
        ChainSnapshot full =
            Well with { Heads = Live with { State = FollowState.CaughtUp }, Store = new() { Problem = "The disk is full." } };
        HealthFinding opening =
            Assert.Single(ChainHealthRules.Evaluate(full, Now), static f => f.GracePeriod != HealthFinding.KeepOpenOnly);
        Assert.Equal("storeFull", opening.Code);
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(9, "New blocks arrive 9 s late. The nodes are not the cause.")]
    public void Late_blocks_are_not_attributed_to_the_nodes(int seconds, string? text)
    {
        L2BlockRef block = new(TestChain.Right.IdAt(9), TestChain.Right[9].ParentHash, TestChain.Right[9].Timestamp, null, 0);
        Head newest = new(block, HeadSource.Signature, TestChain.Right.Spec.TimeOf(9).AddSeconds(seconds));
        ChainSnapshot look = Well with { Heads = Live with { Unsafe = newest } };
        Assert.Equal(text, ChainHealthRules.Evaluate(look, Now).SingleOrDefault()?.Text);
    }

    [Fact]
    public void Chain_without_a_heads_report_is_reported_as_unreadable() =>
        Assert.Equal("unreadable", Assert.Single(ChainHealthRules.Evaluate(Well with { Heads = null }, Now)).Code);

    [Theory]
    [InlineData(FollowState.Behind, 0, "chainSilent")]
    [InlineData(FollowState.Behind, 9, "chainBehind")]
    [InlineData(FollowState.CaughtUp, 0, "chainSilent")]   // the chain has halted, and so have all nodes
    [InlineData(FollowState.Waiting, 0, "tipUnknown")]
    public void Chain_that_is_not_live_is_reported_as_silent_behind_or_with_an_unknown_tip(
        FollowState state, int missing, string code)
    {
        ChainSnapshot look = Well with { Heads = Live with { State = state, Missing = (ulong)missing, Text = "Why." } };
        HealthFinding found = Assert.Single(ChainHealthRules.Evaluate(look, Now));
        Assert.Equal((code, "Why."), (found.Code, found.Text));
    }

    [Fact]
    public void Chain_that_is_catching_up_is_only_a_notice()
    {
        ChainSnapshot look = Well with
        {
            Heads = Live with { State = FollowState.Behind, Missing = 12_000 },
            Ranges = [Stalled with { StallText = "", BlocksPerSecond = 500 }],
        };
        HealthFinding found = Assert.Single(ChainHealthRules.Evaluate(look, Now));
        Assert.Equal((Severity.Notice, "Catching up: 12,000 blocks left, 500 per second."), (found.Level, found.Text));
    }

    [Fact]
    public void Configured_peer_that_is_only_rate_limited_is_not_reported_as_unreachable()
    {
        ChainReport chain = s_chain with
        {
            PeerIds = ["a", "b"],
            PeerProblems =
            [
                new PeerProblem("a", "is limited to 18 calls a second", true),
                new PeerProblem("b", "is not connected, reconnecting", true),
            ],
        };
        HealthFinding found = Assert.Single(ChainHealthRules.Evaluate(Well with { Chain = chain }, Now));
        Assert.Equal("peerUnreachable", found.Code);
        Assert.Equal("b", found.Peer);
    }

    [Theory]
    [InlineData(EndCause.Disconnected, "has too many peers", 1)]
    [InlineData(EndCause.NoPlace, "was disconnected by OpSync", 1)]
    [InlineData(EndCause.AskedTooFarBack, "was disconnected by OpSync", 0)]
    public void Execution_client_is_described_by_which_side_hung_up_and_is_not_reported_for_requesting_old_blocks(
        EndCause cause, string start, int findings)
    {
        string problem = ExecutionLink.Describe(new ConnectionEnd(cause, DisconnectReason.TooManyPeers));
        ChainReport chain = s_chain with { PeerProblems = [new PeerProblem("b", $"{problem}, reconnecting", true)] };

        Assert.StartsWith(start, problem, StringComparison.Ordinal);
        Assert.Equal(findings, ChainHealthRules.Evaluate(Well with { Chain = chain }, Now).Count());
    }

    [Fact]
    public void Node_that_waits_for_the_batch_after_a_reorg_gets_no_advice_to_restart()
    {
        NodeReport node = Node with { Driver = NodeSetup.Observe, IsOnExcludedBranch = true, IsReorgedOut = true };
        string? advice = Assert.Single(NodeServingRules.Evaluate(node, fleet: null)).Advice;
        Assert.Contains("once the batch is on L1", advice, StringComparison.Ordinal);
        Assert.DoesNotContain("restart", advice, StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Wait_for_finality_is_called_normal_only_while_blocks_arrive(bool isLive) => Assert.Equal(
        isLive, ForkChoiceTexts.DescribeBriefly(FinalityWait.Growth, isLive)!.Contains("normal", StringComparison.Ordinal));

    [Fact]
    public void Stale_node_with_all_stored_blocks_is_not_described_as_current_or_as_proof_of_a_halt()
    {
        NodeReport node = Node with { Head = new(9, default), Top = new(9, default), LagSeconds = 53 };
        NodeStatusView status = PendingCallStatus.WithChainState(new(NodeState.AtTip, "", Now), FollowState.Behind, Now);

        Assert.Equal(
            "The node's head is 53 s old, and OpSync has received no newer block.",
            ServingPolicy.Evaluate(node.ToObservation()).Reason);
        Assert.DoesNotContain("chain", status.Text, StringComparison.Ordinal);
    }

    /// <summary>The problem's message includes its cause.</summary>
    [Fact]
    public void Unreachable_sole_peer_is_mentioned_in_the_chain_finding_and_not_reported_separately()
    {
        HealthFinding silent = Assert.Single(ChainHealthRules.Evaluate(
            Well with { Chain = Alone, Heads = Live with { State = FollowState.Behind, Text = "It is old." } }, Now));
        Assert.Equal("It is old. The only peer is unusable: a is unreachable.", silent.Text);
        HealthFinding wanted = Assert.Single(
            ChainHealthRules.Evaluate(Well with { Chain = Alone, Ranges = [Stalled] }, Now),
            static f => f.GracePeriod != HealthFinding.KeepOpenOnly);
        Assert.Equal(("noPeers", Severity.Critical), (wanted.Code, wanted.Level));
        Assert.EndsWith("a is unreachable.", wanted.Text, StringComparison.Ordinal);
    }

    /// <summary>Without a signer, the unresponsive source is the reason that no new blocks arrive.</summary>
    [Theory]
    [InlineData(null, "chainSilent")]
    [InlineData("0x1", "sourceSilent,chainSilent")]
    public void Unresponsive_source_gets_a_finding_besides_chainSilent_only_if_the_chain_has_a_signer(
        string? signer, string codes)
    {
        SourceReport silent = new(SourceKind.OpNode, "http://n:9545", "It is unreachable.", null, null, "sourceSilent");
        HeadsReport heads = Live with
        {
            State = FollowState.Behind,
            Signer = signer,
            Text = "Why.",
            Source = silent,
            Sources = [silent],
        };
        HealthFinding[] found = [.. ChainHealthRules.Evaluate(Well with { Heads = heads }, Now)];
        Assert.Equal(codes, string.Join(",", found.Select(static f => f.Code)));
        if (signer is not null) Assert.StartsWith("No block becomes safe", found[0].Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Source_that_awaits_its_first_poll_opens_no_incident()
    {
        SourceReport unpolled = new(SourceKind.OpNode, "n:9545", "It was not polled.", null, null, "sourceSilent");
        HeadsReport heads = Live with { Sources = [unpolled with { AwaitsFirstPoll = true }] };

        HealthFinding found = Assert.Single(ChainHealthRules.Evaluate(Well with { Heads = heads }, Now));

        Assert.Equal(HealthFinding.KeepOpenOnly, found.GracePeriod);
    }

    [Fact]
    public void Stalled_range_is_reported_unless_it_waits_for_another_range()
    {
        RangeReport lacking = Stalled with { Stall = StallReason.NobodyHasHeight, StallText = "No peer has it." };
        RangeReport waiting = Stalled with { Stall = StallReason.WaitingForOtherRange, StallText = "Another one does." };
        HealthFinding found = Assert.Single(ChainHealthRules.Evaluate(Well with { Ranges = [lacking, waiting] }, Now));
        Assert.Equal("The range of blocks 1 to 2,000 is stalled. No peer has it.", found.Text);
        Assert.Equal(lacking.Id, found.Range);
    }

    [Fact]
    public void Stalled_ranges_of_a_chain_are_one_finding_even_if_their_reasons_differ()
    {
        RangeReport[] many =
        [
            .. Enumerable.Range(0, 16).Select(static i => Stalled with
            {
                RangeId = $"r{i}", Stall = StallReason.NobodyHasHeight, StallText = $"No peer has block {i}.",
            }),
            Stalled with { Stall = StallReason.StoreSlow, StallText = "The store is slow." },
        ];
        HealthFinding found = Assert.Single(ChainHealthRules.Evaluate(Well with { Ranges = many }, Now));
        Assert.Equal("17 ranges are stalled. No peer has block 0.", found.Text);
    }

    [Theory]
    [InlineData(0.5, Severity.Critical, "less than a day")]
    [InlineData(1.5, Severity.Warning, "in a day")]
    [InlineData(6.9, Severity.Warning, "6 days")]
    public void Disk_that_is_filling_up_is_reported(double days, Severity level, string words)
    {
        HealthFinding found = Assert.Single(
            ChainHealthRules.Evaluate(Well with { Store = new StoreReport { DaysLeft = days } }, Now));
        Assert.Equal(level, found.Level);
        Assert.Contains(words, found.Text, StringComparison.Ordinal);
        Assert.Empty(ChainHealthRules.Evaluate(Well with { Store = new StoreReport { DaysLeft = 8 } }, Now));
    }

    /// <summary>Clock skew makes every new block appear late.</summary>
    [Fact]
    public void Clock_skew_is_reported_as_the_root_cause()
    {
        HeadsReport heads = Live with { State = FollowState.Behind, ClockProblem = "It is off.", Text = "Late." };
        ChainSnapshot look = Well with { Heads = heads };
        Assert.Equal("clockOff", Assert.Single(ChainHealthRules.Evaluate(look, Now)).Code);
    }

    [Theory]
    [InlineData(NodeState.AtTip, 1, false, null)]
    [InlineData(NodeState.Unreachable, 1, false, "nodeUnreachable")]
    [InlineData(NodeState.Refusing, 1, true, "nodeRefusing")]
    [InlineData(NodeState.Stopped, 1, false, "nodeStopped")]
    [InlineData(NodeState.Paused, 1, false, "nodePaused")]
    [InlineData(NodeState.Syncing, 5, false, null)]
    [InlineData(NodeState.Syncing, 90, false, "nodeBehind")]
    [InlineData(NodeState.Waiting, 90, false, "nodeBehind")]
    [InlineData(NodeState.Waiting, 90, true, null)]   // the problem is with the chain
    public void Node_finding_depends_on_node_state_lag_and_whether_the_chain_itself_is_late(
        NodeState state, double lag, bool isChainLate, string? code)
    {
        HealthFinding? found = NodeHealthRules.Evaluate(
            Node with { State = state, LagSeconds = lag, Text = "Why." }, isChainLate);
        Assert.Equal(code, found?.Code);
        if (found is not null) Assert.Equal("n", found.Node);
    }

    [Fact]
    public void Node_at_its_configured_target_is_healthy_regardless_of_head_age() => Assert.Null(NodeHealthRules.Evaluate(
        Node with { State = NodeState.Waiting, Head = new(1, default), KeptAt = "1h", LagSeconds = 3_600, LateSeconds = 1 },
        isChainLate: false));

    [Fact]
    public void Node_that_never_reported_its_head_is_reported()
    {
        NodeReport node = Node with { State = NodeState.Waiting, Head = null, Text = "Why." };
        Assert.Equal("The node receives no blocks. Why.", NodeHealthRules.Evaluate(node, isChainLate: false)?.Text);
    }

    /// <summary>With a duplicated config entry, the second node is on standby for the first.</summary>
    [Theory]
    [InlineData("10.0.0.7:8551", NodeState.Standby, 1)]
    [InlineData("10.0.0.7:8551", NodeState.AtTip, 0)]   // two clients behind one proxy
    [InlineData("10.0.0.8:8551", NodeState.Standby, 0)]   // driven by its own op-node
    public void Standby_node_with_the_same_client_address_as_a_driven_node_is_reported_as_a_duplicate(
        string server, NodeState state, int expected)
    {
        NodeReport first = Node with { Name = "a", State = NodeState.AtTip, Server = "10.0.0.7:8551" };
        HealthFinding[] found =
            [.. NodeHealthRules.FindDuplicates([first, Node with { Name = "b", State = state, Server = server }])];
        Assert.Equal(expected, found.Length);
        Assert.All(found, static f => Assert.Equal(("b", true), (f.Node, f.Text.Contains("'a'", StringComparison.Ordinal))));
    }

    [Theory]
    [InlineData(1, 500, StallReason.None, "nodeCatchingUp")]
    [InlineData(1, 0, StallReason.NobodyHasHeight, "nodeBehind")]
    [InlineData(900, 500, StallReason.None, "nodeBehind")]   // the range does not contain the node's next block
    public void Waiting_node_is_behind_only_if_its_backfill_does_not_advance(
        int first, double rate, StallReason stall, string code)
    {
        NodeReport node = Node with { State = NodeState.Waiting, Head = new(0, default), LagSeconds = 4_000 };
        RangeReport range = Stalled with { First = (ulong)first, BlocksPerSecond = rate, Stall = stall };
        Assert.Equal(code, NodeHealthRules.Evaluate(node, isChainLate: false, [range])?.Code);
    }

    [Theory]
    [InlineData(true, "nodeCatchingUp")]
    [InlineData(false, "nodeBehind")]
    public void Node_in_execution_layer_sync_is_behind_only_if_the_sync_does_not_advance(bool isAdvancing, string code)
    {
        NodeReport node = Node with { State = NodeState.Syncing, LagSeconds = 4_000, IsElSyncAdvancing = isAdvancing };
        Assert.Equal(code, NodeHealthRules.Evaluate(node, isChainLate: false)?.Code);
    }

    [Theory]
    [InlineData(0.25, "nodeBehind")]
    [InlineData(0.5, "nodeBehind")]   // the chain's rate
    [InlineData(2, "nodeCatchingUp")]
    public void Standby_node_is_behind_unless_its_driver_is_faster_than_the_chain(double rate, string code)
    {
        NodeReport node = Node with
        {
            State = NodeState.Standby,
            Head = new(100, default),
            Top = new(132, default),
            Newest = 132,
            LagSeconds = 64,
            BlocksPerSecond = rate,
        };
        Assert.Equal(code, NodeHealthRules.Evaluate(node, isChainLate: false)?.Code);
    }

    [Fact]
    public void Node_that_is_catching_up_is_reported_as_a_notice()
    {
        HealthFinding? found = NodeHealthRules.Evaluate(
            Node with { State = NodeState.Syncing, LagSeconds = 90, BlocksPerSecond = 3 }, isChainLate: false);
        Assert.Equal(Severity.Notice, found?.Level);
    }

    [Theory]
    [InlineData(0.3, "The node is too slow to catch up with the chain: 33 blocks left, 0.3 per second.")]
    [InlineData(0.8, "Catching up: 33 blocks left, 0.8 per second.")]
    public void Driven_node_is_catching_up_only_if_it_is_faster_than_the_chain(double rate, string text)
    {
        NodeReport node = Node with
        {
            State = NodeState.Syncing,
            Head = new(100, default),
            Top = new(133, default),
            Newest = 133,
            LagSeconds = 66,
            BlocksPerSecond = rate,
        };
        Assert.Equal(text, NodeHealthRules.Evaluate(node, isChainLate: false)?.Text);
    }

    [Fact]
    public void Duplicates_on_standby_do_not_include_the_node_that_their_text_names()
    {
        NodeReport standby = Node with { State = NodeState.Standby, Server = "10.0.0.7:8551" };
        HealthFinding found =
            Assert.Single(NodeHealthRules.FindDuplicates([standby with { Name = "r-2" }, standby with { Name = "r-1" }]));
        Assert.Equal(("r-2", "The node is the same client as 'r-1'."), (found.Node, found.Text));
    }

    [Theory]
    [InlineData(false, "closed after .* Removed, not repaired: n")]
    [InlineData(true, "resolved after .* The problem was: .* Current status: Healthy")]
    public void Notification_says_that_a_node_was_removed_unless_it_recovered_first(bool hasRecovered, string text)
    {
        IncidentTracker tracker = new(new HealthMonitorDocument());
        tracker.Update([NodeHealthRules.Evaluate(Node with { State = NodeState.Stopped }, false)!], Now, TimeSpan.Zero);
        tracker.Update([], Now, TimeSpan.FromSeconds(5), nodes: hasRecovered ? ["n"] : []);

        List<Incident> ended = tracker.Update([], Now, TimeSpan.FromMinutes(2), nodes: []);

        Assert.Matches(text, IncidentPayload.Of(ended, tracker.Summary, new WebhookSettings()).Text);
    }

    [Theory]
    [InlineData(true, "resume --all")]
    [InlineData(false, "resume n'")]
    public void Advice_for_a_paused_node_ends_the_pause_that_applies(bool isPausedWithFleet, string command)
    {
        NodeReport node = Node with { State = NodeState.Paused, IsPausedWithFleet = isPausedWithFleet };
        Assert.Contains(command, NodeHealthRules.Evaluate(node, isChainLate: false)?.Advice, StringComparison.Ordinal);
    }
}
