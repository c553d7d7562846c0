using OpSync.Codec.OpStack;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.SourceReports;

/// <summary>A source is stalled if its derivation stops while its L1 head advances.</summary>
public sealed class DerivationProgressTests
{
    private const ulong StartTime = 1_800_000_000;
    private const ulong PollSeconds = 4;

    private readonly DerivationProgress _progress = new();
    private ulong _now = StartTime;

    private ulong L1Head => _now - (_now % 12);

    [Fact]
    public void Only_the_recorded_source_without_L1_receipts_is_stalled()
    {
        List<string> stalled = [];
        foreach (string folder in (string[])["safe-head", "sync-status"])
        {
            foreach (string path in Directory.GetFiles(RepositoryRoot.Combine("tests", "Vectors", folder), "*.jsonl.gz"))
                stalled.AddRange(Replay(folder, Path.GetFileName(path).Split('.')[0]));
        }

        // Its current_l1 stops 293 s into the recording. That of "light" in supernode-pool stops too, but for under 4 minutes.
        Assert.Matches("^late-source source: 24[0-4] s after its last progress, until the end$", Assert.Single(stalled));
    }

    [Fact]
    public void Source_that_reads_L1_without_finding_a_batch_for_5_hours_is_not_stalled() =>
        Assert.Null(Run(5 * 3_600, () => Report(L1Head)));

    [Fact]
    public void Source_that_applies_a_long_batch_is_not_stalled()
    {
        Run(60, () => Report(L1Head));
        ulong batchTime = L1Head;
        Assert.Null(Run(900, () => Report(batchTime) with { PendingSafe = _now }));
    }

    [Fact]
    public void Restarted_source_that_reads_L1_again_for_an_hour_is_not_stalled()
    {
        Run(60, () => Report(L1Head));
        Assert.Null(Run(180, () => Report(0)));
        Assert.Null(Run(3_600, () => Report(L1Head - 7_200)));
    }

    [Fact]
    public void Source_that_returns_from_an_outage_during_its_catch_up_is_not_stalled()
    {
        Run(60, () => Report(L1Head));
        Run(60, () => Report(0));
        Run(60, () => Report(L1Head - 7_200));
        _now += 600;
        Assert.Null(Run(60, () => Report(0)));
    }

    [Fact]
    public void Source_that_never_reports_a_position_is_not_stalled() => Assert.Null(Run(900, () => Report(0)));

    [Fact]
    public void Static_source_is_not_stalled() =>
        Assert.Null(Run(900, () => Report(StartTime - 600) with { L1Time = StartTime }));

    [Fact]
    public void Restarted_source_that_finds_no_position_is_stalled()
    {
        Run(60, () => Report(L1Head));
        Assert.Equal(244UL, Run(900, () => Report(0)));
    }

    [Fact]
    public void Source_that_repeats_the_same_positions_is_stalled_until_it_passes_them()
    {
        Run(60, () => Report(L1Head));
        ulong highest = L1Head;
        Assert.Equal(240UL, Run(900, () => Report(highest - (_now % 16 * 3))));
        Run(PollSeconds, () => Report(highest + 12));
        Assert.False(_progress.IsStalled);
    }

    /// <summary>op-node resets its pipeline if a blob is missing. The polls see other positions in each round.</summary>
    [Theory]
    [InlineData(20UL, 23UL)]
    [InlineData(90UL, 47UL)]
    public void Source_in_a_reset_loop_is_stalled_after_4_minutes(ulong l1Blocks, ulong roundSeconds)
    {
        Run(60, () => Report(L1Head));
        ulong highest = L1Head;
        Assert.Equal(240UL, Run(3_600, () => Report(highest - (12 * (l1Blocks - BlocksRead())))));

        ulong BlocksRead() => _now % roundSeconds * l1Blocks / roundSeconds;
    }

    [Fact]
    public void Source_in_a_crash_loop_is_stalled_after_its_third_start()
    {
        Run(60, () => Report(L1Head));
        ulong highest = L1Head;
        for (int start = 1; start <= 3; start++)
        {
            _now += 36;
            ulong startedAt = _now;
            ulong? stalledAfter = Run(116, () => Report(highest - 1_200 + _now - startedAt));
            Assert.Equal(start == 3, stalledAfter is not null);
        }
    }

    [Theory]
    [InlineData(StartTime - 600)]
    [InlineData(0UL)]
    public void Stall_that_began_before_the_first_report_is_suspected_immediately_and_confirmed_after_4_minutes(ulong position)
    {
        Assert.Null(Run(PollSeconds, Poll));
        Assert.True(_progress.MayBeStalled);
        Assert.Equal(240UL, Run(900, Poll));

        SourceHeads Poll() => Report(position) with { PendingSafe = 7 };
    }

    [Fact]
    public void Light_node_whose_upstream_is_catching_up_at_the_first_report_is_not_stalled()
    {
        Assert.Null(Run(200, () => Report(StartTime - 600)));
        Assert.Null(Run(PollSeconds, () => Report(StartTime - 588)));
        Assert.False(_progress.MayBeStalled);
    }

    [Theory]
    [InlineData(48UL)]
    [InlineData(7_200UL)]
    public void Advancing_nodes_behind_one_URL_are_no_loop(ulong lag) =>
        Assert.Null(Run(1_800, () => Report(L1Head - lag - (_now % 8 * 150))));

    [Fact]
    public void Loop_ends_10_minutes_after_its_last_fall_and_resumes_with_the_next()
    {
        Run(60, () => Report(L1Head));
        Assert.NotNull(Run(300, () => Report(StartTime - (_now % 16 * 3))));
        Assert.NotNull(Run(600, () => Report(_now - 7_200)));
        Assert.Null(Run(600, () => Report(_now - 7_200)));
        Assert.NotNull(Run(PollSeconds, () => Report(0)));
    }

    [Fact]
    public void Confirmed_stall_outlasts_a_gap_in_the_reports()
    {
        Assert.NotNull(Run(300, () => Report(StartTime)));
        _now += 60;
        Assert.Equal(PollSeconds, Run(60, () => Report(StartTime)));
    }

    /// <summary>Describes each node of a recording that is reported as stalled at any time.</summary>
    private static IEnumerable<string> Replay(string folder, string name)
    {
        ulong altDaWindow = (folder, name) is ("safe-head", "alt-da") ? 200UL : 0;
        SyncStatusRecording recording = new(name, ChainSpec.SequencingWindowDefault, folder: folder, altDaWindow: altDaWindow);
        foreach (var polls in recording.Polls.GroupBy(static p => p.Node))
        {
            SourceQuorum quorum = new(recording.Tree.Chain, At(polls.First().Time));
            quorum.SetSources([polls.Key]);
            List<long> stoppedAt = [];
            foreach (var poll in polls)
            {
                quorum.OnResponse(polls.Key, SourceHeads.From(poll.Status, recording.Tree.Chain), At(poll.Time));
                quorum.OnChainAdvanced(At(poll.Time));
                if (quorum.HealthOf(polls.Key, At(poll.Time)) == SourceHealth.Stopped) stoppedAt.Add(poll.Time);
            }

            if (stoppedAt is not [var first, ..]) continue;
            L1BlockRef position = polls.Last().Status.CurrentL1;
            long delay = first - polls.First(p => p.Status.CurrentL1 == position).Time;
            bool isLasting = stoppedAt.Count == polls.Count(p => p.Time >= first);
            yield return $"{name} {polls.Key}: {delay} s after its last progress, {(isLasting ? "until the end" : "briefly")}";
        }
    }

    private static Instant At(long seconds) => (Instant)DateTimeOffset.FromUnixTimeSeconds(seconds);

    private SourceHeads Report(ulong position) => new(null, null, null) { L1Time = L1Head, L1DerivedTime = position };

    /// <summary>Polls the source for a number of seconds.</summary>
    /// <returns>The seconds after which it was stalled, which it must remain; null if it never was.</returns>
    private ulong? Run(ulong seconds, Func<SourceHeads> poll)
    {
        ulong? stalledAfter = null;
        for (ulong elapsed = PollSeconds; elapsed <= seconds; elapsed += PollSeconds)
        {
            _now += PollSeconds;
            _progress.OnReport(poll(), At((long)_now));
            if (_progress.IsStalled) stalledAfter ??= elapsed;
            Assert.Equal(stalledAfter is not null, _progress.IsStalled);
        }

        return stalledAfter;
    }
}
