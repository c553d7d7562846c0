using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>From a silo's gossip reports to the findings of its chain.</summary>
public sealed class GossipHealthRulesTests
{
    private static readonly ChainSpec Spec = Networks.OpMainnet;
    private static readonly ulong Tip = Spec.Genesis.Number + 100;
    private static readonly ChainReport Chain = new(Spec.ChainId, [], [], ["a"], ["a"], [], []);
    private static readonly GossipedBlocks NoPeers = new([], 0, "silo") { Peers = new(IsConfigured: true, 0, [0]) };

    private readonly FakeTime _time = new(Spec.TimeOf(Tip));
    private SiloGossipStatus _status;

    public GossipHealthRulesTests() => _status = new SiloGossipStatus(_time);

    [Theory]
    [InlineData(0, 0, false, "No gossip peer is connected.")]
    [InlineData(19, 0, false, "No connected peer subscribes")]
    [InlineData(1, 1, false, "send no valid block")]
    [InlineData(1, 1, true, "0x1 did not sign")]
    public void Missing_gossip_is_a_notice_with_its_cause_and_a_warning_after_10_minutes(
        int connected, int subscribers, bool hasUnknownSigner, string cause)
    {
        GossipedBlocks report = NoPeers with { Peers = new(true, connected, [subscribers]), HasUnknownSigner = hasUnknownSigner };
        Assert.Empty(Evaluate(After(20, report)));

        HealthFinding found = Assert.Single(Evaluate(After(570, report)));
        Assert.Equal(("gossipSilent", Severity.Notice), (found.Code, found.Level));
        Assert.Contains(cause, found.Text, StringComparison.Ordinal);
        Assert.Equal(Severity.Warning, Assert.Single(Evaluate(After(10, report))).Level);
        Assert.Empty(Evaluate(After(1, report with { Blocks = [Block(Tip, "peer")] })));
    }

    [Fact]
    public void Open_warning_remains_a_warning_when_the_head_grain_restarts()
    {
        IncidentTracker tracker = new(new HealthMonitorDocument());
        Update(After(600, NoPeers));
        Update(After(60, NoPeers));

        _status = new SiloGossipStatus(_time);
        Update(After(1, NoPeers));

        Assert.Equal(Severity.Warning, Assert.Single(tracker.Summary.Troubles).Level);

        void Update(ChainSnapshot snapshot) =>
            tracker.Update(ChainHealthRules.Evaluate(snapshot, _time.GetUtcNow()), _time.GetUtcNow(), _time.Elapsed);
    }

    [Fact]
    public void Dead_configured_peer_is_named_and_a_polled_block_does_not_count_as_gossip()
    {
        ChainSnapshot snapshot = After(60, NoPeers with { Blocks = [Block(Tip, from: null)] }) with
        {
            Chain = Chain with { PeerProblems = [new PeerProblem("b", "cannot be reached", true)] },
        };
        HealthFinding found = Assert.Single(Evaluate(snapshot), static f => f.Code == "gossipSilent");
        Assert.Contains(Evaluate(snapshot), static f => f.Code == "peerUnreachable");   // existing alert rules use it
        Assert.EndsWith("b cannot be reached.", found.Text, StringComparison.Ordinal);

        ChainSnapshot withGossip = After(1, NoPeers with { Blocks = [Block(Tip, "a")] }) with { Chain = snapshot.Chain };
        Assert.Equal("peerUnreachable", Assert.Single(Evaluate(withGossip)).Code);
    }

    [Fact]
    public void Chain_without_gossip_or_peer_counts_has_no_finding()
    {
        Assert.Empty(Evaluate(After(3_600, NoPeers with { Peers = new(IsConfigured: false, 0, [0]) })));
        Assert.Empty(Evaluate(After(3_600, NoPeers with { Peers = null })));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Outage_of_gossip_and_all_sources_is_one_incident_that_names_an_advancing_node(int sources)
    {
        SourceReport silent = new(SourceKind.OpNode, "n:9545", "It is unreachable.", null, null, "sourceSilent");
        ChainSnapshot snapshot = After(120, NoPeers);
        snapshot = snapshot with
        {
            Heads = snapshot.Heads! with
            {
                State = FollowState.CaughtUp,
                Text = "The latest block is 2 min old." + FollowStatus.HaltedText,
                Source = silent,
                Sources = [.. Enumerable.Repeat(silent, sources)],
            },
            Nodes = [new NodeReport { Name = "r1", ChainId = Spec.ChainId, Address = "", Head = new BlockId(Tip + 60, default) }],
        };

        HealthFinding found = Assert.Single(Evaluate(snapshot));
        Assert.Equal("chainSilent", found.Code);
        Assert.Equal(
            $"The latest block is 2 min old. No gossip peer is connected. The chain is running: node r1 is at block {Tip + 60}.",
            found.Text);
        string advice = string.Concat(ChainHealthRules.Evaluate(snapshot, _time.GetUtcNow()).Select(static f => f.Advice));
        Assert.DoesNotContain("still arrive", advice, StringComparison.Ordinal);
        Assert.Equal(sources == 1, advice.Contains("a second one", StringComparison.Ordinal));
    }

    [Fact]
    public void New_blocks_are_counted_once_by_their_origin()
    {
        _status.Origins.OnHead(10);
        _status.Apply(NoPeers with { Blocks = [Block(9, "a"), Block(11, "a"), Block(11, "b"), Block(15, "a")] });
        _status.Origins.OnHead(11);
        _status.Origins.OnHead(15);
        GossipReport report = _status.BuildReport()!;
        Assert.Equal((2L, 3L), (report.GossipedBlocks, report.FetchedBlocks));
    }

    private static L2BlockRef RefOf(ulong number) => new(new BlockId(number, default), default, 0, null, 0);

    private static GossipedBlock Block(ulong number, string? from) => new(RefOf(number), true, true, from);

    private ChainSnapshot After(int seconds, GossipedBlocks report)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        _status.Apply(report);
        HeadsReport heads = HeadsReport.Of(Spec.ChainId, 1, FollowState.Live) with
        {
            Signer = "0x1",
            Unsafe = new Head(RefOf(Tip), HeadSource.TrustedSource, Spec.TimeOf(Tip)),
            Gossip = _status.BuildReport(),
        };
        return new ChainSnapshot(Spec) { Chain = Chain, Heads = heads };
    }

    /// <summary>Returns the findings that can open an incident.</summary>
    private HealthFinding[] Evaluate(ChainSnapshot snapshot) =>
        [.. ChainHealthRules.Evaluate(snapshot, _time.GetUtcNow()).Where(f => f.GracePeriod != HealthFinding.KeepOpenOnly)];
}
