using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>A data source that keeps failing has one incident, with the advice for its error.</summary>
public sealed class PeerHealthRulesTests
{
    private static readonly SourceFailure Failure = new(
        TestChain.Id, FetchedData.Blocks, new BlockRange(100, 200), new SourceError(SourceErrorKind.PaymentRequired, "no credit"))
    {
        IsLasting = true,
    };

    private static readonly RangeReport Stalled = new()
    {
        ChainId = TestChain.Id,
        RangeId = "r",
        First = 1,
        Last = 200,
        State = RangeState.Running,
        Stall = StallReason.NoPeers,
        StallText = "No peer is available.",
        Missing = [200],
    };

    [Fact]
    public void Failing_endpoint_that_stalls_a_range_and_a_stream_has_one_incident()
    {
        HealthFinding found = Assert.Single(Evaluate(SnapshotOf(Failure)));

        Assert.Equal(
            ("peerUnreachable", "Peer rpc:a fails to serve blocks 100 to 200: no credit.", Failure.Error.Advice, TimeSpan.Zero),
            (found.Code, found.Text, found.Advice, found.GracePeriod));
    }

    [Fact]
    public void Failure_that_is_not_lasting_opens_no_incident() => Assert.Equal(
        HealthFinding.KeepOpenOnly, Assert.Single(Evaluate(SnapshotOf(Failure with { IsLasting = false }))).GracePeriod);

    [Theory]
    [InlineData(FetchedData.Receipts, 200)]
    [InlineData(FetchedData.Blocks, 150)]
    public void Stall_at_a_block_that_does_not_fail_keeps_its_own_incidents(FetchedData data, ulong last) => Assert.Equal(
        ["rangeStalled", "peerUnreachable", "streamStalled"],
        Evaluate(SnapshotOf(Failure with { Data = data, Heights = new BlockRange(100, last) })).Select(static f => f.Code));

    [Fact]
    public void Failing_public_peer_has_no_incident() => Assert.Equal(
        ["rangeStalled", "streamStalled"], Evaluate(SnapshotOf(Failure, isOperators: false)).Select(static f => f.Code));

    [Fact]
    public void Errors_for_blocks_above_the_tip_are_no_incident()
    {
        L2BlockRef block = new(TestChain.Right.IdAt(9), TestChain.Right[9].ParentHash, TestChain.Right[9].Timestamp, null, 0);
        ChainSnapshot snapshot = SnapshotOf(Failure);
        Head tip = new(block, HeadSource.Signature, TestChain.Right.Spec.TimeOf(9));

        HealthFinding[] found = Evaluate(snapshot with { Heads = snapshot.Heads! with { Unsafe = tip } });

        Assert.DoesNotContain(found, static f => f.Code == "peerUnreachable");
    }

    [Fact]
    public void Only_endpoint_that_fails_every_call_opens_only_noPeers_with_its_advice()
    {
        ChainSnapshot snapshot = SnapshotOf(Failure with { Heights = null, IsLasting = false });

        HealthFinding[] found = Evaluate(snapshot with { Chain = snapshot.Chain! with { UsablePeerIds = [] } });

        HealthFinding opening = Assert.Single(found, static f => f.Code != "peerUnreachable" || !f.IsPlanned);
        Assert.Equal(("noPeers", Failure.Error.Advice), (opening.Code, opening.Advice));
    }

    private static HealthFinding[] Evaluate(ChainSnapshot snapshot) =>
    [
        .. ChainHealthRules.Evaluate(snapshot, DateTimeOffset.UnixEpoch),
        .. new StreamHealthRules().Evaluate(snapshot, TimeSpan.Zero),
    ];

    private static ChainSnapshot SnapshotOf(SourceFailure failure, bool isOperators = true) => new(TestChain.Right.Spec)
    {
        Heads = HeadsReport.Of(TestChain.Id, 1, FollowState.Live),
        Chain = new ChainReport(TestChain.Id, [], ["r"], ["rpc:a"], ["rpc:a"], [], [])
        {
            PeerProblems = [new PeerProblem("rpc:a", failure.Describe(), isOperators) { Failure = failure }],
            StreamWaits = [new StreamWait(new BlockRange(1, 200), StreamWaitCause.Fetching, "", 1, [], "chunk")],
        },
        Ranges = [Stalled],
        AwaitedChunks = [Stalled with { RangeId = "chunk" }],
    };
}
