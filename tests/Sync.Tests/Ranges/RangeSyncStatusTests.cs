using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public sealed class RangeSyncStatusTests
{
    [Fact]
    public void Time_remaining_at_a_steady_rate_is_within_10_percent_once_a_tenth_of_the_range_is_stored()
    {
        for (int seed = 0; seed < 5; seed++)
        {
            Latency world = new(seed, peers: 4, inFlight: 8, slowOneIn: 0, slowFactor: 1);
            List<(TimeSpan At, TimeLeft Left, ulong Stored)> reported = [];
            world.Run(10_000, (core, now) =>
            {
                RangeStatus status = core.GetStatus(now);
                if (reported.Count == 0 || now - reported[^1].At > TimeSpan.FromSeconds(1))
                    reported.Add((now, status.TimeLeft, status.Stored));
            });
            foreach ((TimeSpan at, TimeLeft left, _) in reported.Where(t => t.Stored is > 1_000 and < 9_000))
            {
                double truth = (world.Now - at).TotalSeconds;
                Assert.True(
                    left.Low is { } low && left.High is { } high
                        && low.TotalSeconds <= truth * 1.1 && high.TotalSeconds >= truth * 0.9,
                    $"seed {seed}, {at}: {left} but it took {truth:F1} s");
                Assert.True(left.High!.Value <= left.Low!.Value * 1.5, $"seed {seed}, {at}: {left}");
            }
        }
    }

    /// <summary>The anchor is block 200, and 10 blocks have arrived, 1 per second.</summary>
    [Theory]
    [InlineData(20UL, 0UL, 190, 10UL)]   // the heights between the range and its anchor come first
    [InlineData(200UL, 150UL, 40, 0UL)]   // the lower heights are already stored
    [InlineData(20UL, 190UL, 0, 180UL)]
    public void Time_remaining_covers_the_heights_that_must_still_be_downloaded(
        ulong last, ulong storedUpTo, int seconds, ulong storedAbove)
    {
        BlockRun[] stored =
            storedUpTo == 0 ? [] : [new(new BlockRange(1, storedUpTo), TestChain.Hash(storedUpTo), TestChain.Hash(0))];
        Script script = new Script(Script.Target(1, last, anchor: 200), null, stored).Peers("a");

        for (ulong number = 200; number > 190; number--) script.Good(number).Ack(number).Wait(TimeSpan.FromSeconds(1));

        Assert.InRange(script.Status.TimeLeft.Low!.Value.TotalSeconds, seconds * 0.8, seconds);
        Assert.InRange(script.Status.TimeLeft.High!.Value.TotalSeconds, seconds, seconds * 1.3);
        Assert.Equal(storedAbove, script.Status.StoredAbove);
    }

    [Fact]
    public void Time_remaining_is_unknown_with_a_reason_when_no_blocks_arrive()
    {
        Script script = new Script(1, 100).Peers("a");
        Assert.Equal("Too early to estimate.", script.Status.TimeLeft.Unknown);
        for (ulong number = 100; number > 90; number--) script.Good(number).Ack(number).Wait(TimeSpan.FromSeconds(1));
        Assert.NotNull(script.Status.TimeLeft.Low);
        Assert.InRange(script.Status.BlocksPerSecond, 0.9, 1.1);
        Assert.InRange(script.Status.BytesPerSecond, 900, 1_100);

        script.Wait(TimeSpan.FromSeconds(20));
        Assert.Null(script.Status.TimeLeft.High);
        Assert.NotEqual("", script.Status.TimeLeft.Unknown);
        script.Step(new RangeEvent.Pause(true));
        Assert.Equal("Paused.", script.Status.TimeLeft.Unknown);
    }

    [Fact]
    public void Pending_heights_are_counted_once_and_only_within_the_target()
    {
        Script script = new Script(Script.Target(1, 8, anchor: 10)).Peers(5, "a");
        Assert.Equal((0UL, 3UL), script.Core.CountPending());   // 10 and 9 only link the target to its anchor

        script.Good(7);
        Assert.Equal((1UL, 3UL), script.Core.CountPending());

        script.Good(10).Good(9).Good(8);
        Assert.Equal((2UL, 5UL), script.Core.CountPending());

        script.Ack(10, 9, 8, 7);
        Assert.Equal((2UL, (0UL, 5UL)), (script.Status.Stored, script.Core.CountPending()));
    }

    [Fact]
    public void Download_rate_is_unknown_at_first_and_zero_3_s_after_the_last_block()
    {
        DownloadRateWindow window = new();
        Assert.Null(window.Add(TimeSpan.Zero, 100, 7_000, hasRequests: true));
        Assert.Equal((20.0, 500.0), window.Add(TimeSpan.FromSeconds(1), 120, 7_500, hasRequests: true));
        for (int second = 2; second < 4; second++)
        {
            TimeSpan now = TimeSpan.FromSeconds(second);
            Assert.Equal((20.0 / second, 500.0 / second), window.Add(now, 120, 7_500, hasRequests: true));
        }

        Assert.Equal((0.0, 0.0), window.Add(TimeSpan.FromSeconds(4), 120, 7_500, hasRequests: true));
    }

    [Theory]
    [InlineData(3, 0, null)]
    [InlineData(3, 6, 2.0)]
    [InlineData(5, 0, 0.0)]
    public void Rate_of_a_new_download_is_unknown_until_its_first_block_or_for_3_s(int second, int blocks, double? expected)
    {
        DownloadRateWindow window = new();
        window.Add(TimeSpan.Zero, 0, 0, hasRequests: false);
        Assert.Equal((0.0, 0.0), window.Add(TimeSpan.FromSeconds(1), 0, 0, hasRequests: false));
        Assert.Null(window.Add(TimeSpan.FromSeconds(2), 0, 0, hasRequests: true));

        Assert.Equal(expected, window.Add(TimeSpan.FromSeconds(second), blocks, blocks, hasRequests: true)?.Blocks);
    }

    [Fact]
    public void Range_has_no_speed_and_no_estimate_3_s_after_it_last_stored_a_block()
    {
        Script script = new Script(1, 100).Peers("a");
        for (ulong number = 100; number > 70; number--) script.Good(number).Ack(number).Wait(TimeSpan.FromSeconds(1));

        RangeStatus status = script.Wait(TimeSpan.FromSeconds(3)).Status;

        Assert.Equal((0.0, 0.0), (status.BlocksPerSecond, status.BytesPerSecond));
        Assert.Equal(new TimeLeft(null, null, "No block was stored recently."), status.TimeLeft);
        Assert.InRange(status.SmoothedBlocksPerSecond, 0.5, 1);
    }

    [Fact]
    public void No_peers_stall_lists_the_unavailable_peers_and_the_reasons()
    {
        Script script = new Script(1, 100);
        script.Step(new RangeEvent.PeersChanged([], "a cannot be reached, reconnecting; b is banned until noon"));
        Assert.Equal(
            (StallReason.NoPeers,
                "No peer is available for block 100: a cannot be reached, reconnecting; b is banned until noon."),
            (script.Status.Stall, script.Status.StallText));

        script.Step(new RangeEvent.PeersChanged([]));
        Assert.Equal("No peer is known that could serve block 100. Add one that has it.", script.Status.StallText);
    }

    [Fact]
    public void Range_is_not_stalled_once_the_retry_delay_of_its_peer_has_passed()
    {
        Script script = new Script(1, 10).Peers(1, "a");
        (ulong id, PeerKey peer, _) = script.FindOpen(10)!.Value;
        script.Step(new RangeEvent.Refused(peer, [id], TimeSpan.FromSeconds(1), RefusalReason.RateLimited));
        Assert.Equal(StallReason.RateLimited, script.Status.Stall);

        RangeStatus later = script.Core.GetStatus(script.Now + TimeSpan.FromSeconds(1));   // before the next step

        Assert.Equal((StallReason.None, ""), (later.Stall, later.StallText));
    }

    [Fact]
    public void Rate_limited_range_is_stalled_only_once_blocks_stop_arriving()
    {
        Script script = new Script(1, 10).Peers(1, "a").Good(10).Ack(10);
        (ulong id, PeerKey peer, _) = script.FindOpen(9)!.Value;
        script.Step(new RangeEvent.Refused(peer, [id], TimeSpan.FromMinutes(1), RefusalReason.RateLimited));
        Assert.Equal((StallReason.None, ""), (script.Status.Stall, script.Status.StallText));

        Assert.Equal(StallReason.RateLimited, script.Core.GetStatus(script.Now + TimeSpan.FromSeconds(5)).Stall);
    }

    [Fact]
    public void Complete_range_reports_zero_time_remaining()
    {
        Script script = new Script(10, 10).Peers("a").Good(10).Ack(10);
        Assert.Equal(new TimeLeft(TimeSpan.Zero, TimeSpan.Zero, ""), script.Status.TimeLeft);
    }

    [Fact]
    public void Rate_meter_reports_a_large_spread_for_bursty_input_and_decays_to_zero_when_idle()
    {
        RateMeter meter = default;
        for (int second = 0; second < 60; second++) meter.Add(TimeSpan.FromSeconds(second), second % 10 == 0 ? 1_000 : 0, 0);
        Assert.True(meter.IsKnown);
        Assert.True(meter.BlocksSpread > meter.Blocks * 0.75, $"{meter.Blocks} ± {meter.BlocksSpread}");
        RateMeter copy = meter;
        copy.Advance(TimeSpan.FromHours(1));
        Assert.Equal(0, copy.Blocks);
        Assert.NotEqual(0, meter.Blocks);
    }

    [Fact]
    public void Status_lists_at_most_16_contributing_peers_in_descending_order_of_bytes()
    {
        Script script = new Script(1, 400).Peers(20, [.. Enumerable.Range(0, 20).Select(i => $"p{i}")]);
        ulong cursor = 400;
        while (script.Status.Cursor is { } next && script.FindOpen(next) is { } open && cursor-- > 1)
            script.Good(next, size: open.Peer.Value == "p7" ? 5_000 : 1_000);
        IReadOnlyList<PeerContribution> shares = script.Status.Shares;
        Assert.Equal(16, shares.Count);
        Assert.Equal("p7", shares[0].Peer.Value);
        Assert.Equal(shares[0].Blocks * 5_000, shares[0].Bytes);
        Assert.Equal(shares.OrderByDescending(s => s.Bytes).Select(s => s.Bytes), shares.Select(s => s.Bytes));
    }

    [Fact]
    public void Status_lists_a_peer_that_sent_only_a_malformed_block()
    {
        Script script = new Script(1, 10).Peers("malicious");
        script.Fail(10, FetchOutcome.Malformed, "malicious");
        Assert.Equal([new PeerContribution(new PeerKey("malicious"), 1, 0)], script.Status.Shares);
    }

    [Fact]
    public void Deadline_ends_the_range_reports_the_missing_block_and_leaves_nothing_in_flight()
    {
        Script script = new Script(1, 10).Peers("a").Good(10).Ack(10);
        script.Fail(9, FetchOutcome.NotFound);
        script.Step(new RangeEvent.Deadline(script.Now + TimeSpan.FromSeconds(1)));
        Assert.True(script.WakeAt <= script.Now + TimeSpan.FromSeconds(1));
        script.Wait(TimeSpan.FromSeconds(1) - TimeSpan.FromTicks(1));
        Assert.Equal(RangeResult.None, script.Core.Result);
        int asked = script.Asked.Count;
        script.Wait(TimeSpan.FromTicks(1));
        Assert.Equal(RangeResult.DeadlinePassed, script.Last.Finished);
        Assert.Equal(asked, script.Asked.Count);
        Assert.Equal(0, script.Status.InFlight);
        Assert.Equal(StallReason.DeadlinePassed, script.Status.Stall);
        Assert.Contains("1 of 10", script.Status.StallText);
        Assert.Contains("No peer served block 9", script.Status.StallText);
        Assert.Equal(TimeSpan.MaxValue, script.WakeAt);
    }

    [Fact]
    public void Deadline_reports_the_missing_block_even_while_it_is_in_flight()
    {
        Script script = new Script(1, 10).Peers("a").Good(10).Ack(10);
        script.Step(new RangeEvent.Deadline(script.Now));
        Assert.Equal("The deadline passed with 1 of 10 blocks stored. No peer had served block 9 yet.", script.Status.StallText);
    }

    [Fact]
    public void Deadline_in_the_past_ends_the_range_immediately()
    {
        Script script = new Script(1, 10).Step(new RangeEvent.Deadline(TimeSpan.FromSeconds(-5)));
        Assert.Equal(RangeResult.DeadlinePassed, script.Last.Finished);
    }

    [Fact]
    public void Hash_mismatch_stall_message_names_the_peer_and_both_hashes()
    {
        Script script = new Script(10, 11).Peers("lying").Good(11).Good(10, fork: 1);
        Assert.Equal(StallReason.HashMismatch, script.Status.Stall);
        Assert.Contains(TestChain.Hash(10).ToString(), script.Status.StallText);
        Assert.Contains(TestChain.Hash(10, 1).ToString(), script.Status.StallText);
        Assert.Contains("lying", script.Status.StallText);
    }
}
