using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>The only trusted source fails while sequencer-signed blocks keep advancing the tip.</summary>
public sealed class SourceHealthRulesTests
{
    private readonly FakeTime _time = new();
    private readonly HeadSourceState _sources;
    private readonly IncidentTracker _tracker = new(new HealthMonitorDocument());
    private ulong _block = 100, _safe = 50, _l1 = 1_000;

    public SourceHealthRulesTests()
    {
        SourceEndpoint endpoint = new(new Uri("http://10.0.0.7:9545"), SourceKind.OpNode, []);
        SteadyTime steady = new(_time);
        _sources = new HeadSourceState(
            new FollowOptions { Sources = [endpoint] }, new SourceQuorum(TestChain.Right.Spec, steady.Now), steady);
    }

    private enum Manner
    {
        Good,
        Silent,
        Stopped,

        /// <summary>Receives new blocks from its peers but derives none.</summary>
        WithoutL1,
    }

    [Theory]
    [InlineData(nameof(Manner.Silent), "sourceSilent")]
    [InlineData(nameof(Manner.Stopped), "sourceStopped")]
    [InlineData(nameof(Manner.WithoutL1), "sourceStopped")]
    public void Stopped_source_becomes_an_incident_after_a_minute(string manner, string code)
    {
        for (int second = 0; second < 300; second++) Assert.Empty(LookAfterASecond(Manner.Good));

        int elapsedSeconds = 0;
        Incident[] incidents = [];
        while (incidents.Length == 0 && elapsedSeconds++ < 600) incidents = LookAfterASecond(Enum.Parse<Manner>(manner));

        Incident incident = Assert.Single(incidents);
        Assert.Equal((code, Severity.Warning), (incident.Code, incident.Level));
        Assert.Contains("10.0.0.7:9545", incident.Text, StringComparison.Ordinal);
        Assert.InRange(elapsedSeconds, 55, 75);

        for (int second = 0; second < 12; second++) incidents = LookAfterASecond(Manner.Good);
        Assert.Empty(incidents);
    }

    [Fact]
    public void Source_outage_has_the_same_duration_in_the_message_and_the_history()
    {
        for (int second = 0; second < 300; second++) LookAfterASecond(Manner.Good);
        DateTimeOffset last = _time.GetUtcNow();
        for (int second = 0; second < 108; second++) LookAfterASecond(Manner.Silent);
        Assert.Contains(
            FormattableString.Invariant($"has not answered since {last:yyyy-MM-dd HH:mm:ss} UTC"),
            Assert.Single(_tracker.Summary.Troubles).Text, StringComparison.Ordinal);

        for (int second = 0; second < 90; second++) LookAfterASecond(Manner.Good);
        Incident outage = Assert.Single(_tracker.List(_time.GetUtcNow()));
        Assert.Equal((last, last.AddSeconds(111)), (outage.Began, outage.Ended));   // the next poll is 112 s after that response
    }

    /// <summary>The chain produces a block every second, L1 one every 12 seconds, and the source is polled every 4.</summary>
    private Incident[] LookAfterASecond(Manner manner)
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        _sources.OnChainAdvanced();
        bool hasL1 = manner is Manner.Good or Manner.Silent;
        if (manner != Manner.Stopped) _block++;
        if (hasL1 && _time.Elapsed.TotalSeconds % 12 == 0) (_safe, _l1) = (_block - 20, _l1 + 1);
        if (_time.Elapsed.TotalSeconds % 4 == 0)
        {
            _sources.Apply(manner == Manner.Silent
                ? new SourceUpdate(null, null, null, null, "connection refused")
                : new SourceUpdate(RefOf(_block), RefOf(_safe), RefOf(_safe - 20), null, L1: _l1));
        }

        HeadsReport heads = HeadsReport.Of(TestChain.Id, 1, FollowState.Live) with
        {
            Sources = _sources.ReportEach(),
        };
        ChainSnapshot look = new(TestChain.Right.Spec)
        {
            Chain = new ChainReport(TestChain.Id, [], [], ["a"], ["a"], [], []),
            Heads = heads,
        };
        _tracker.Update(ChainHealthRules.Evaluate(look, _time.GetUtcNow()), _time.GetUtcNow(), _time.Elapsed);
        return _tracker.Summary.Troubles;
    }

    private static L2BlockRef RefOf(ulong number) =>
        new(new BlockId(number, TestChain.Right.IdAt(1).Hash), default, TestChain.Right.Spec.TimestampOf(number), null, 0);
}
