using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Modules.Health.Rules;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Following;

/// <summary>The head grain's view of the trusted sources, and the incidents that follow from it.</summary>
public sealed class HeadSourceStateTests
{
    private static readonly ChainSpec Chain = Networks.OpMainnet;
    private static readonly ulong Lagoon = Chain.Forks[Fork.Lagoon]!.Value;
    private static readonly SourceEndpoint First = new(new Uri("http://source-1.example/"), null, []);
    private static readonly SourceEndpoint Second = First with { Url = new Uri("http://source-2.example/") };

    private readonly FakeTime _time = new(DateTimeOffset.FromUnixTimeSeconds((long)Lagoon - 1));
    private readonly SteadyTime _steady;
    private readonly SourceQuorum _quorum;

    public HeadSourceStateTests()
    {
        _steady = new SteadyTime(_time);
        _quorum = new SourceQuorum(Chain, _steady.Now);
    }

    /// <summary>
    /// Cross-chain messages can cause a block to be replaced. A standalone op-node still reports it as safe, and the sequencer
    /// builds on it for a while.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_supernode_determines_the_safe_head_on_an_interop_chain(bool hasInterop)
    {
        HeadSourceState sources = Create(First, Second);
        if (hasInterop) _time.Advance(TimeSpan.FromSeconds(1));   // Lagoon activates while the service runs
        sources.Apply(Update(First, 1) with { Kind = SourceKind.Supernode });
        sources.Apply(Update(Second, 2) with { Kind = SourceKind.OpNode });
        Assert.Equal(hasInterop ? null : Block(2).Id, Vote(signed: Block(2)));
    }

    [Theory]
    [InlineData(SourceKind.OpNode, true, true)]
    [InlineData(SourceKind.OpNode, false, false)]
    [InlineData(SourceKind.Supernode, true, false)]
    public void Conflict_names_sourceKind_if_an_undetected_supernode_may_have_replaced_the_block(
        SourceKind kind, bool isAfterLagoon, bool expected)
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { Kind = kind });

        string text = sources.DescribeDispute(Chain, Chain.ExpectedNumberAt(isAfterLagoon ? Lagoon + 60 : Lagoon - 60), true)!;

        Assert.Equal(expected, text.Contains("chains[].sourceKind", StringComparison.Ordinal));
    }

    [Fact]
    public void Op_node_that_responds_before_the_supernode_does_not_vote_on_an_interop_chain()
    {
        HeadSourceState sources = Create(First, Second);
        _time.Advance(TimeSpan.FromSeconds(1));
        sources.Apply(Update(Second, 2) with { Kind = SourceKind.OpNode });
        sources.Apply(Update(First, 1) with { Kind = SourceKind.Supernode });
        Assert.Equal((Block(1).Id, null), (Vote(signed: Block(1)), Vote(signed: Block(2))));
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 3)]
    public void Local_safe_head_differs_from_our_safe_head_only_if_it_differs_from_that_of_the_source(int local, int expected)
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 2) with { LocalSafe = Block(local) });
        Assert.Equal(Block(expected).Id, sources.FindLocalSafe(Block(1).Id));
    }

    [Fact]
    public void Duplicate_sources_do_not_outvote_another_source()
    {
        SourceEndpoint twin = First with { Url = new Uri("http://source-3.example/"), DuplicateOf = First.Key };
        HeadSourceState sources = Create(First, twin, Second);
        foreach (SourceUpdate update in (SourceUpdate[])[Update(First, 1), Update(twin, 1), Update(Second, 2)])
            sources.Apply(update);
        Assert.Equal(Block(2).Id, Vote(signed: Block(2)));   // the sequencer decides
    }

    [Theory]
    [InlineData("10.0.0.7:9545/", 2)]
    [InlineData("10.0.0.8:9545/", 1)]
    public void Sources_that_resolve_to_one_address_share_a_vote_also_after_a_failed_lookup(string server, int expected)
    {
        SourceEndpoint third = First with { Url = new Uri("http://source-3.example/") };
        HeadSourceState sources = Create(First, third, Second);
        sources.Apply(Update(First, 1) with { Server = "10.0.0.7:9545/" });
        sources.Apply(Update(third, 1) with { Server = server });
        sources.Apply(Update(third, 1));
        sources.Apply(Update(Second, 2));

        Assert.Equal(expected, _quorum.GetBallots(_steady.Now).All.Count(b => b.Group == First.Key));
    }

    [Theory]
    [InlineData(119, 1)]
    [InlineData(120, 2)]
    public void Two_names_of_a_node_that_has_moved_share_a_vote_until_they_have_differed_for_2_minutes(int seconds, int votes)
    {
        HeadSourceState sources = Create(First, Second);
        sources.Apply(Update(First, 1) with { Server = "10.0.0.7:9545/" });
        sources.Apply(Update(Second, 1) with { Server = "10.0.0.7:9545/" });
        sources.Apply(Update(Second, 1) with { Server = "10.0.0.8:9545/" });

        _time.Advance(TimeSpan.FromSeconds(seconds));
        sources.Apply(Update(Second, 1) with { Server = "10.0.0.8:9545/" });

        Assert.Equal(votes, _quorum.GetBallots(_steady.Now).All.DistinctBy(static b => b.Group).Count());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Wait_for_a_batch_advises_the_safe_head_database_only_while_a_source_has_no_proof(bool hasSecondProof)
    {
        HeadSourceState sources = Create(First, Second);
        sources.Apply(Update(First, 1) with { ProofSafeHead = Block(1).Id });
        sources.Apply(Update(Second, 1) with { ProofSafeHead = hasSecondProof ? Block(1).Id : null });

        foreach (FinalityWait wait in (FinalityWait[])[FinalityWait.LaterBatch, FinalityWait.Confirmation])
        {
            string?[] texts =
            [
                ForkChoiceTexts.Describe(wait, sources.ProofAdvice),
                ForkChoiceTexts.DescribeBriefly(wait, isNormalStart: true, sources.ProofAdvice),
            ];
            Assert.All(texts, t => Assert.Equal(!hasSecondProof, t!.Contains("--safedb.path", StringComparison.Ordinal)));
        }
    }

    [Fact]
    public void Safe_head_database_is_not_advised_on_a_chain_with_Alt_DA()
    {
        SourceQuorum quorum = new(ChainProfile.AltDa.CreateSpec(_time.GetUtcNow()), _steady.Now);
        HeadSourceState sources = new(new FollowOptions { Sources = [First] }, quorum, _steady);
        sources.Apply(Update(First, 1) with { LacksSafeHeadDatabase = true });

        Assert.Null(sources.ProofAdvice);
        Assert.False(Assert.Single(sources.ReportEach()).LacksSafeHeadDatabase);
    }

    [Theory]
    [InlineData(SourceKind.OpNode, false, false)]
    [InlineData(SourceKind.OpNode, true, true)]
    [InlineData(SourceKind.Execution, false, true)]
    public void Position_shows_whether_the_source_reports_its_derivation(SourceKind kind, bool isKonaNode, bool hides)
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { Kind = kind, SkipsParentCheck = isKonaNode, L1Time = 24, L1DerivedTime = 24 });

        Assert.Equal(hides, Assert.Single(sources.ReportEach()).Position!.HidesDerivation);
    }

    [Fact]
    public void Proof_that_L1_blocks_is_explained_without_advising_the_safe_head_database()
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { ProofProblem = "chains[].l1 failed" });

        Assert.Equal($"OpSync cannot use the proof of {First.DisplayAddress}: chains[].l1 failed.", sources.ProofAdvice);
    }

    [Theory]
    [InlineData(1, "no stored blocks link")]
    [InlineData(2, "on another branch")]
    public void Proof_that_fork_choice_rejects_is_not_shown_as_evidence(int branch, string reason)
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { ProofL1Block = new BlockId(5, default), ProofSafeHead = Block(branch).Id });

        _quorum.Apply(Choose(Block(1)), _steady.Now);

        Assert.False(Assert.Single(sources.ReportEach()).HasProof);
        Assert.Contains(reason, sources.ProofAdvice, StringComparison.Ordinal);
        Assert.Contains(reason, sources.ReportEach()[0].ProofProblem, StringComparison.Ordinal);
    }

    [Fact]
    public void Source_without_L1_blocks_reaches_fork_choice_as_one_that_needs_the_timeout()
    {
        Create(First).Apply(Update(First, 1) with { OmitsL1 = true });

        Assert.True(Choose(Block(1)).SourceProgress is [{ NeedsTimeout: true, ReadBefore: null }]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Source_on_the_wrong_chain_does_not_vote_and_is_reported_as_sourceWrongChain(bool isKnownFromConfig)
    {
        HeadSourceState sources = Create(First);
        sources.Apply(isKnownFromConfig
            ? new SourceUpdate(null, null, null, null, "it is a node of chain 5", Source: First.Key) { IsWrongChain = true }
            : Update(First, 1) with { Safe = Block(1) with { Timestamp = 5 } });
        Assert.Equal((true, "sourceWrongChain"), (Vote(signed: Block(1)) is null, Assert.Single(sources.ReportEach()).Trouble));
    }

    /// <summary>A development chain such as anvil has irregular block times.</summary>
    [Theory]
    [InlineData(SourceKind.Execution, true)]
    [InlineData(SourceKind.OpNode, false)]
    public void Source_with_irregular_timestamps_votes_only_if_it_is_an_execution_client(SourceKind kind, bool votes)
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { Safe = Block(1) with { Timestamp = 5 }, Kind = kind });
        Assert.Equal(votes ? Block(1).Id : null, Vote(signed: Block(1)));
        Assert.Equal(votes ? null : "sourceWrongChain", Assert.Single(sources.ReportEach()).Trouble);
        Assert.Equal(votes ? Block(1).Id : null, Assert.Single(sources.ReportEach()).Safe);
    }

    [Fact]
    public void Removal_of_the_last_source_raises_sourceMissing_if_the_chain_has_nodes_and_a_finalized_head()
    {
        HeadSourceState sources = Create(First);
        Head finalized = new(Block(1), HeadSource.TrustedSource, _time.GetUtcNow());
        NodeReport node = new() { Name = "n", ChainId = Chain.ChainId, Address = "http://node.example" };
        Assert.Empty(Codes(finalized, node));

        sources = Create();
        Assert.Equal(["sourceMissing"], Codes(finalized, node));
        Assert.Empty(Codes(finalized));
        Assert.Empty(Codes(null, node));

        IEnumerable<string> Codes(Head? head, params NodeReport[] nodes)
        {
            HeadsReport heads = Report with { Source = sources.ReportAll(new ChainHeads(), false), Finalized = head };
            return SourceHealthRules.Evaluate(new ChainSnapshot(Chain) { Heads = heads, Nodes = nodes }, _time.GetUtcNow())
                .Select(static f => f.Code);
        }
    }

    [Theory]
    [InlineData(10, Severity.Warning)]
    [InlineData(1, Severity.Critical)]
    public void Hardfork_mismatch_raises_an_incident_in_advance_that_names_the_source(int days, Severity expected)
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { HardforkMismatch = "it has no time", HardforkTime = Lagoon });
        HealthFinding finding = Assert.Single(Evaluate(Report with { Sources = sources.ReportEach() }, days));
        Assert.Equal(("sourceForkMismatch", expected), (finding.Code, finding.Level));
        Assert.Contains("source-1.example", finding.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_source_hardfork_times_held_finality_and_unknown_signer_each_yield_a_finding()
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { LacksHardforkTimes = true });
        HeadsReport report = Report with
        {
            Sources = sources.ReportEach(),
            FinalityHold = sources.DescribeHold(new FinalityHold(Block(1).Id, "reth-1")),
            UnknownSigner = "0x01",
        };
        Assert.Equal(["sourceForkUnknown", "finalityHeld", "signerUnknown"], Evaluate(report, 10).Select(static f => f.Code));
        Assert.Matches("source-1.example.*reth-1", report.FinalityHold);
        Assert.Equal(["finalityHeld", "signerUnknown"], Evaluate(report, 40).Select(static f => f.Code));
    }

    [Fact]
    public void Source_that_is_far_behind_L1_at_its_first_report_only_keeps_an_incident_open()
    {
        HeadSourceState sources = Create(First);
        sources.Apply(Update(First, 1) with { L1Time = Lagoon, L1DerivedTime = Lagoon - 600 });
        ChainSnapshot snapshot = new(Chain)
        {
            Chain = new(Chain.ChainId, [], [], ["a"], ["a"], [], []),
            Heads = Report with { Sources = sources.ReportEach() },
        };

        HealthFinding finding = Assert.Single(
            ChainHealthRules.Evaluate(snapshot, _time.GetUtcNow()), static f => f.Code == "sourceStopped");

        Assert.Equal(HealthFinding.KeepOpenOnly, finding.GracePeriod);
    }

    private static HeadsReport Report => HeadsReport.Of(Chain.ChainId, 1, FollowState.Live);

    private static IEnumerable<HealthFinding> Evaluate(HeadsReport heads, int daysBeforeLagoon) => SourceHealthRules.Evaluate(
        new ChainSnapshot(Chain) { Heads = heads }, DateTimeOffset.FromUnixTimeSeconds((long)Lagoon).AddDays(-daysBeforeLagoon));

    private static SourceUpdate Update(SourceEndpoint source, int branch) =>
        new(Block(branch), Block(branch), null, null, Source: source.Key, L1: 5);

    private static L2BlockRef Block(int branch) => new(
        new BlockId(Chain.Genesis.Number + 100, new Hash32([.. Enumerable.Repeat((byte)branch, Hash32.Size)])),
        default, Chain.TimestampOf(Chain.Genesis.Number + 100), null, 0);

    private HeadSourceState Create(params SourceEndpoint[] endpoints) =>
        new(new FollowOptions { Sources = endpoints }, _quorum, _steady);

    /// <summary>Returns the safe head while the sequencer signs a block.</summary>
    private BlockId? Vote(L2BlockRef signed) => Choose(signed).Safe;

    private ForkChoiceResult Choose(L2BlockRef signed) => ForkChoiceResult.Compute(new ForkChoiceContext(
        new ForkChoiceStore().WithSignedBlock(signed, _steady.Now), _quorum.GetBallots(_steady.Now), new AncestryIndex(), Chain,
        new FollowOptions(), _steady.Now));
}
