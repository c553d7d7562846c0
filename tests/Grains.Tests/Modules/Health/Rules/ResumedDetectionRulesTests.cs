using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>A restart delays an incident by at most its length plus 30 s. Times are in seconds.</summary>
public sealed class ResumedDetectionRulesTests
{
    private const int FaultAt = 60;
    private const int Downtime = 600;
    private const int Limit = 400;

    private static readonly ChainSpec Chain = Networks.OpMainnet;

    public enum Fault
    {
        None,
        FailingPort,
        HangingPort,
        LostL1,
        StoppedPipeline,
        ResetLoop,
    }

    public static TheoryData<Fault> Faults => [.. Enum.GetValues<Fault>().Where(static f => f != Fault.None)];

    [Theory]
    [MemberData(nameof(Faults))]
    public void Restart_at_any_time_delays_the_incident_by_at_most_30_s_of_uptime(Fault fault)
    {
        int usual = Assert.NotNull(new Instance(fault, new(), 0) { HasRules = false }.Run(Limit));
        Assert.Equal(usual, new Instance(fault, new(), 0).Run(Limit));

        for (int stopAt = FaultAt + 4; stopAt < usual; stopAt += 5)
        {
            int? uptime = stopAt + new Instance(fault, StoredAt(fault, stopAt), stopAt + Downtime).Run(Limit);

            // A source that is far behind L1 at the start gets no grace period after its detection.
            Assert.True(uptime >= usual - 35 && uptime <= usual + 30, $"Stop at {stopAt}: opened at {uptime}, usually {usual}.");
        }
    }

    /// <summary>The polls see other positions in each round, and a restart can hide a reset or the start of the loop.</summary>
    [Theory]
    [InlineData(23UL, 23UL)]
    [InlineData(90UL, 47UL)]
    [InlineData(300UL, 71UL)]
    [InlineData(100UL, 200UL)]
    public void Restart_delays_a_reset_loop_by_at_most_its_length_plus_30_s(ulong l1Blocks, ulong roundSeconds)
    {
        int usual = Assert.NotNull(new Instance(Fault.ResetLoop, new(), 0) { Behind = Behind }.Run(2 * Limit));
        for (int stopAt = FaultAt - 1; stopAt < usual; stopAt += 5)
        {
            foreach (int downtime in (int[])[2, 13, 41, Downtime])
            {
                HealthMonitorDocument document = new();
                new Instance(Fault.ResetLoop, document, 0) { Behind = Behind }.Run(stopAt);
                Instance restarted = new(Fault.ResetLoop, document, stopAt + downtime) { Behind = Behind };

                Assert.True(restarted.Run(usual + 30 - stopAt) is not null, $"Stop at {stopAt} for {downtime}; usually {usual}.");
            }
        }

        ulong Behind(ulong now) => l1Blocks - ((now - FaultAt - 1) % roundSeconds * l1Blocks / roundSeconds);
    }

    [Fact]
    public void Stored_reset_loop_expires_while_the_repaired_source_catches_up_and_stays_expired()
    {
        HealthMonitorDocument document = StoredAt(Fault.ResetLoop, Limit);
        Instance instance = new(Fault.ResetLoop, document, Limit) { Behind = Behind };

        Assert.NotNull(instance.Run(12 * 60));
        Assert.Null(instance.Run(Limit));
        Assert.Null(new Instance(Fault.ResetLoop, document, 2_000) { Behind = Behind }.Run(Limit));

        static ulong Behind(ulong now) => 900 - (now / 4);
    }

    [Theory]
    [MemberData(nameof(Faults))]
    public void Fault_that_ends_during_the_restart_opens_nothing_and_is_removed_from_the_document(Fault fault)
    {
        int stopAt = Assert.NotNull(new Instance(fault, new(), 0).Run(Limit)) - 1;
        HealthMonitorDocument document = StoredAt(fault, stopAt);

        Assert.Null(new Instance(Fault.None, document, stopAt + Downtime).Run(Limit));

        Assert.Empty(document.Suspicions);
        Assert.Empty(document.SourceDerivations);
    }

    [Theory]
    [MemberData(nameof(Faults))]
    [InlineData(Fault.None)]
    public void Steady_state_causes_no_write(Fault fault)
    {
        HealthMonitorDocument document = new();
        Instance instance = new(fault, document, 0);
        instance.Run(Limit);
        var before = (document.Suspicions, document.SourceDerivations);

        instance.Run(Limit);

        Assert.Same(before.Suspicions, document.Suspicions);
        Assert.Same(before.SourceDerivations, document.SourceDerivations);
    }

    private static HealthMonitorDocument StoredAt(Fault fault, int stopAt)
    {
        HealthMonitorDocument document = new();
        new Instance(fault, document, 0).Run(stopAt);
        return JsonSerializer.Deserialize<HealthMonitorDocument>(JsonSerializer.Serialize(document))!;
    }

    /// <summary>The detectors of one process. It polls the source every 2 s, and evaluates every 5 s.</summary>
    private sealed class Instance
    {
        private readonly FakeTime _time = new();
        private readonly RpcPortTracker _port = new(RpcPortHistory.Responded);
        private readonly Fault _fault;
        private readonly HeadSourceState _sources;
        private readonly ResumedDetectionRules _rules;
        private readonly IncidentTracker _tracker;
        private ulong _now;

        public Instance(Fault fault, HealthMonitorDocument document, int startAt)
        {
            SteadyTime steady = new(_time);
            FollowOptions options = new() { Sources = [new(new Uri("http://source.example/"), SourceKind.OpNode, [])] };
            _sources = new HeadSourceState(options, new SourceQuorum(Chain, steady.Now), steady);
            _rules = new ResumedDetectionRules(document);
            _tracker = new IncidentTracker(document);
            _fault = fault;
            _now = (ulong)startAt;
        }

        public bool HasRules { get; init; } = true;

        /// <summary>Returns how many L1 blocks a looping source is below its highest position at a given time.</summary>
        public Func<ulong, ulong> Behind { get; init; } = static now => 23 - (now % 23);

        /// <returns>The time after which the incident opened, or null.</returns>
        public int? Run(int seconds)
        {
            int? openedAfter = null;
            for (int elapsed = 1; elapsed <= seconds; elapsed++)
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                Fault fault = ++_now > FaultAt ? _fault : Fault.None;
                bool failsPoll = fault is Fault.FailingPort or Fault.HangingPort;
                if (fault != Fault.HangingPort || elapsed % 3 == 0)
                    _port.OnPolled(failsPoll ? new NodeRpcResponse(NodeStatusCode.Timeout) : null);
                if (elapsed % 2 == 0) PollSource(fault);
                if (elapsed % 5 == 0 && Evaluate()) openedAfter ??= elapsed;
            }

            return openedAfter;
        }

        private static L2BlockRef Block(ulong height) => new(
            new BlockId(Chain.Genesis.Number + height, default), default, Chain.TimestampOf(Chain.Genesis.Number + height),
            null, 0);

        private void PollSource(Fault fault)
        {
            const ulong atFault = 1_000 + (FaultAt / 12);
            ulong l1 = fault == Fault.LostL1 ? atFault : 1_000 + (_now / 12);
            ulong derived = fault switch
            {
                Fault.StoppedPipeline => atFault,
                Fault.ResetLoop => atFault - Behind(_now),
                _ => l1,
            };
            _sources.Apply(
                new SourceUpdate(Block(_now), Block(1), null, null, L1: l1) { L1Time = 12 * l1, L1DerivedTime = 12 * derived });
        }

        private bool Evaluate()
        {
            DateTimeOffset now = _time.GetUtcNow();
            NodeReport node = new()
            {
                Name = "n",
                ChainId = Chain.ChainId,
                Address = "http://n",
                State = NodeState.AtTip,
                IsRpcFailing = _port.IsFailing,
                MayRpcBeFailing = _port.MayBeFailing,
            };
            ChainSnapshot chain = new(Chain)
            {
                Chain = new(Chain.ChainId, [], [], ["a"], ["a"], [], []),
                Heads = HeadsReport.Of(Chain.ChainId, 1, FollowState.Live) with
                {
                    Unsafe = new Head(Block(_now), HeadSource.TrustedSource, now),
                    Sources = _sources.ReportEach(),
                },
                Nodes = [node],
            };
            List<HealthFinding> findings = HasRules ? _rules.Evaluate([chain], now, _time.Elapsed) : [];
            findings.AddRange(NodeServingRules.Evaluate(node, fleet: null));
            findings.AddRange(ChainHealthRules.Evaluate(chain, now).Select(static f => f with { ChainId = Chain.ChainId }));
            _tracker.Update(findings.Where(static f => f.Code is "nodeRpcClosed" or "sourceStopped"), now, _time.Elapsed);
            return !_tracker.Summary.Ok;
        }
    }
}
