using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Health.Rules;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Following;

/// <summary>The report that the head grain publishes to nodes and to the health monitor.</summary>
public sealed class HeadPublisherTests
{
    private static readonly ChainSpec Chain = Networks.OpMainnet;
    private static readonly BlockId Tip = new(Chain.Genesis.Number + 100, default);

    private readonly FakeTime _time = new(Chain.TimeOf(Tip.Number));

    /// <summary>The persisted head may have been reorged out while OpSync was stopped.</summary>
    [Fact]
    public void Persisted_head_is_reported_as_unconfirmed_before_the_first_reconcile_pass()
    {
        HeadsReport report = PublishPersistedTip(new SiloGossipStatus(_time));
        Assert.Equal((Tip, true), (report.Stored, report.IsUnsure));
    }

    [Fact]
    public void Unknown_signer_raises_signerUnknown_while_a_trusted_source_supplies_the_tip()
    {
        SiloGossipStatus gossip = new(_time);
        gossip.Apply(new GossipedBlocks([], MeshPeers: 3, "silo", UnknownSigner: "0x01"));

        HeadsReport report = PublishPersistedTip(gossip);

        Assert.Equal(FollowState.Live, report.State);
        Assert.Contains(
            SourceHealthRules.Evaluate(new ChainSnapshot(Chain) { Heads = report }, _time.GetUtcNow()),
            static f => f.Code == "signerUnknown");
    }

    [Fact]
    public void Suspended_signer_raises_signerUnknown_and_asks_for_l1_or_signer_even_without_gossip()
    {
        HeadDocument document = new() { Signer = $"{Networks.SignerOf(Chain.ChainId)}", IsSignerSuspended = true };

        HeadsReport report = PublishPersistedTip(new SiloGossipStatus(_time), document);

        Assert.Null(report.Signer);
        Assert.Contains(
            SourceHealthRules.Evaluate(new ChainSnapshot(Chain) { Heads = report }, _time.GetUtcNow()),
            static f => f.Code == "signerUnknown" && f.Text.Contains("chains[].l1 or chains[].signer", StringComparison.Ordinal));
    }

    private HeadsReport PublishPersistedTip(SiloGossipStatus gossip, HeadDocument? document = null)
    {
        FollowOptions options = new()
        {
            Signer = Networks.SignerOf(Chain.ChainId),
            IsNetworkSigner = true,
            Sources = [new SourceEndpoint(new Uri("http://source.example/"), null, [])],
        };
        SteadyTime steady = new(_time);
        BackfillRanges ranges = new(Chain.ChainId, null!, null!, _time, NullLogger.Instance);
        HeadReconciler reconciler = new(
            Chain, options, null!, ranges, null!, new PersistedHeadState { ContiguousHead = Tip }, steady.Now);
        Head head = new(
            new L2BlockRef(Tip, default, Chain.TimestampOf(Tip.Number), null, 0), HeadSource.TrustedSource, _time.GetUtcNow());
        HeadPublisher publisher = new(
            Chain, reconciler, new HeadSigners(options, document ?? new HeadDocument(), _time),
            new HeadSourceState(options, reconciler.Sources, steady), gossip, ranges,
            new ChainHeads { Unsafe = head, ContiguousHead = Tip }, _time, NullLogger.Instance);
        publisher.Publish();
        return publisher.BuildReport();
    }
}
