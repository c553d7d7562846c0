using System.Text.Json;
using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

public sealed class PeerPolicyTests
{
    /// <summary>Disables adaptive behavior, which has its own tests.</summary>
    private static readonly PeerPolicyOptions Options = new() { InFlightStart = 16, LearnsRate = false };
    private TimeSpan _now = TimeSpan.FromSeconds(10);
    private DateTimeOffset _wall = new(2026, 11, 21, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void New_peer_allows_a_burst_and_then_the_rate()
    {
        PeerPolicy policy = Policy();
        Assert.Equal(new RequestGrant(15, TimeSpan.FromMilliseconds(250), RefusalReason.RateLimited), Admit(policy, 16));
        for (int i = 0; i < 15; i++) Report(policy, FetchOutcome.Good);
        Pass(TimeSpan.FromMilliseconds(250));
        Assert.Equal(new RequestGrant(1, TimeSpan.Zero, null), Admit(policy, 1));
        Assert.Equal(16, Snapshot(policy).Requests);
    }

    [Fact]
    public void Requests_in_flight_are_limited_and_freed_by_reports()
    {
        PeerPolicy policy = Policy(Options with { InFlightMax = 3 });
        Assert.Equal(3, Admit(policy, 5).Granted);
        Assert.Equal(RefusalReason.InFlightFull, Admit(policy, 1).Reason);
        Report(policy, FetchOutcome.NotFound);
        Assert.Equal(1, Admit(policy, 5).Granted);
        Assert.Equal(3, Snapshot(policy).InFlight);
    }

    [Fact]
    public void In_flight_slots_of_requests_without_a_reported_outcome_are_freed_after_a_timeout()
    {
        PeerPolicy policy = Policy(Options with { InFlightMax = 3 });
        Admit(policy, 3);
        Pass(PeerPolicyOptions.InFlightTimeout);
        Assert.Equal(3, Admit(policy, 3).Granted);
    }

    [Theory]
    [InlineData(FetchOutcome.NotFound)]
    [InlineData(FetchOutcome.RateLimited)]
    [InlineData(FetchOutcome.Unsupported)]
    [InlineData(FetchOutcome.OurFault)]
    public void Neutral_outcome_costs_no_score_and_never_bans(FetchOutcome outcome)
    {
        PeerPolicy policy = Policy();
        for (int i = 0; i < 10_000; i++) Assert.NotEqual(PeerSanction.Banned, Report(policy, outcome));
        PeerSnapshot snapshot = Snapshot(policy);
        Assert.Equal(0, snapshot.Score);
        Assert.Equal(10_000, snapshot.Count(outcome));
        Assert.Equal(0, snapshot.Errors);
    }

    [Theory]
    [InlineData(FetchOutcome.Timeout)]
    [InlineData(FetchOutcome.Failed)]
    public void Timeout_or_failure_costs_one_decaying_point_up_to_nine_and_never_causes_a_ban(FetchOutcome outcome)
    {
        PeerPolicy policy = Policy();
        Report(policy, outcome);
        Assert.Equal(-1, Snapshot(policy).Score);
        Pass(TimeSpan.FromMinutes(2));
        Assert.Equal(-0.5, Snapshot(policy).Score, 6);

        for (int i = 0; i < 10_000; i++) Assert.NotEqual(PeerSanction.Banned, Report(policy, outcome));
        Assert.Equal((-9.0, 10_001), (Snapshot(policy).Score, Snapshot(policy).Count(outcome)));
        Pass(TimeSpan.FromHours(1));
        Assert.Equal(0, Snapshot(policy).Score);
    }

    [Fact]
    public void Failed_requests_lower_the_score_but_do_not_count_toward_the_ban_threshold()
    {
        PeerPolicy policy = Policy(Options with { RejectedPayloadsPerBan = 20, BanScore = -45 });
        for (int i = 0; i < 9; i++) Report(policy, FetchOutcome.Failed);
        Lie(policy, 2);
        Assert.Equal((-49, null), (Snapshot(policy).Score, Snapshot(policy).BannedUntil));
        Lie(policy, 1);
        Assert.NotNull(Snapshot(policy).BannedUntil);
    }

    [Fact]
    public void Failed_response_costs_extra_tokens()
    {
        PeerPolicy policy = Policy();
        Assert.Equal(15, Admit(policy, 15).Granted);
        Report(policy, FetchOutcome.Failed);
        Assert.Equal(TimeSpan.FromSeconds(0.5), policy.Admit(1, _now, _wall, new SourceLoad(0)).RetryAfter);
    }

    [Fact]
    public void Late_response_refunds_the_rate_limit_token_charged_for_its_timeout()
    {
        PeerPolicy policy = Policy();
        Assert.Equal(14, Admit(policy, 14).Granted);
        Report(policy, FetchOutcome.Timeout);
        Assert.Equal(0, policy.Persist().Tokens);

        policy.Report(new(FetchOutcome.Good, 100, TimeSpan.FromSeconds(3), IsLate: true), _now, _wall);

        Assert.Equal(1, policy.Persist().Tokens);
        Assert.Equal(-1, Snapshot(policy).Score);
    }

    [Fact]
    public void Up_to_ten_valid_responses_earn_half_a_point_each()
    {
        PeerPolicy policy = Policy();
        Report(policy, FetchOutcome.Good);
        Assert.Equal(0.5, Snapshot(policy).Score);
        for (int i = 0; i < 100; i++) Report(policy, FetchOutcome.Good, bytes: 7);
        Assert.Equal(5, Snapshot(policy).Score);
        Assert.Equal(700, Snapshot(policy).Bytes);
    }

    [Fact]
    public void Served_block_raises_the_peer_score_only_once_it_is_verified()
    {
        PeerPolicy policy = Policy();
        policy.Report(new(FetchOutcome.Good, 100, TimeSpan.FromMilliseconds(5), AwaitsVerification: true), _now, _wall);
        Assert.Equal((0.0, 0L), (Snapshot(policy).Score, Snapshot(policy).Count(FetchOutcome.Good)));
        policy.CreditVerified(3, _wall);
        Assert.Equal((1.5, 3L), (Snapshot(policy).Score, Snapshot(policy).Count(FetchOutcome.Good)));
    }

    [Fact]
    public void Response_time_averages_only_valid_responses()
    {
        PeerPolicy policy = Policy();
        Assert.Null(Snapshot(policy).ReplyTime);
        policy.Report(new(FetchOutcome.Good, 1, TimeSpan.FromMilliseconds(800)), _now, _wall);
        policy.Report(new(FetchOutcome.Good, 1, TimeSpan.FromMilliseconds(1_600)), _now, _wall);
        policy.Report(new(FetchOutcome.Failed, 0, TimeSpan.FromSeconds(10)), _now, _wall);
        Assert.Equal(TimeSpan.FromMilliseconds(900), Snapshot(policy).ReplyTime);
    }

    [Fact]
    public void First_invalid_response_causes_a_ten_minute_cooldown()
    {
        PeerPolicy policy = Policy();
        Assert.Equal(PeerSanction.CooledDown, Report(policy, FetchOutcome.Malformed));
        Assert.Equal(-20, Snapshot(policy).Score);
        Assert.Equal(_wall + TimeSpan.FromMinutes(10), Snapshot(policy).CooldownUntil);
        Assert.Equal(new RequestGrant(0, TimeSpan.FromMinutes(10), RefusalReason.Resting), Admit(policy, 1));
        Pass(TimeSpan.FromMinutes(10));
        Assert.Equal(1, Admit(policy, 1).Granted);
    }

    [Fact]
    public void Third_invalid_response_bans_for_an_hour_and_later_bans_double_up_to_a_day()
    {
        PeerPolicy policy = Policy();
        Assert.Equal(PeerSanction.CooledDown, policy.Penalize(FetchOutcome.HashMismatch, _now, _wall));
        Assert.Equal(PeerSanction.None, policy.Penalize(FetchOutcome.HashMismatch, _now, _wall));
        List<double> hours = [];
        for (int i = 0; i < 7; i++)
        {
            PeerSanction standing = PeerSanction.None;
            while (standing != PeerSanction.Banned) standing = policy.Penalize(FetchOutcome.HashMismatch, _now, _wall);
            TimeSpan ban = Snapshot(policy).BannedUntil!.Value - _wall;
            hours.Add(ban.TotalHours);
            Assert.Equal(new RequestGrant(0, ban, RefusalReason.Banned), Admit(policy, 1));
            Pass(ban - TimeSpan.FromTicks(1));
            Assert.NotNull(Snapshot(policy).BannedUntil);
            Pass(TimeSpan.FromTicks(1));
            Assert.Null(Snapshot(policy).BannedUntil);
        }

        Assert.Equal([1, 2, 4, 8, 16, 24, 24], hours);
    }

    [Fact]
    public void Ban_duration_and_count_reset_after_the_ban_history_retention_period()
    {
        PeerPolicy policy = Policy();
        Lie(policy, 3);
        Pass(TimeSpan.FromHours(1) + PeerPolicyOptions.BanHistoryRetention + TimeSpan.FromTicks(1));
        Lie(policy, 3);
        Assert.Equal(_wall + TimeSpan.FromHours(1), Snapshot(policy).BannedUntil);
        Assert.Equal(1, Snapshot(policy).Bans);
    }

    [Fact]
    public void Widely_spaced_invalid_responses_do_not_ban()
    {
        PeerPolicy policy = Policy();
        for (int i = 0; i < 20; i++)
        {
            Assert.NotEqual(PeerSanction.Banned, Report(policy, FetchOutcome.Malformed));
            Pass(TimeSpan.FromHours(7));
        }
    }

    [Fact]
    public void Configured_peer_gets_a_cooldown_instead_of_a_ban()
    {
        PeerPolicy policy = Policy(Options with { Configured = true });
        Lie(policy, 10);
        Assert.Null(Snapshot(policy).BannedUntil);
        Assert.Equal(RefusalReason.Resting, Admit(policy, 1).Reason);
        Pass(TimeSpan.FromMinutes(10));
        Assert.Equal(1, Admit(policy, 1).Granted);
    }

    [Fact]
    public void Penalties_halve_in_six_hours_and_other_scores_in_two_minutes()
    {
        PeerPolicy policy = Policy();
        Report(policy, FetchOutcome.Malformed);
        for (int i = 0; i < 10; i++) Report(policy, FetchOutcome.Good);
        Assert.Equal(-15, Snapshot(policy).Score, 6);
        Pass(TimeSpan.FromMinutes(2));
        Assert.Equal(-20 * Math.Pow(0.5, 1 / 180.0) + 2.5, Snapshot(policy).Score, 6);
        Pass(TimeSpan.FromHours(6) - TimeSpan.FromMinutes(2));
        Assert.Equal(-10, Snapshot(policy).Score, 6);
        Pass(TimeSpan.FromDays(30));
        Assert.Equal(0, Snapshot(policy).Score);
    }

    [Fact]
    public void Decay_does_not_depend_on_how_often_the_score_is_read()
    {
        PeerPolicy often = Policy(), once = Policy();
        Report(often, FetchOutcome.Malformed);
        Report(once, FetchOutcome.Malformed);
        for (int i = 0; i < 1_000; i++)
        {
            Pass(TimeSpan.FromSeconds(17));
            Snapshot(often);
        }

        Assert.Equal(Snapshot(once).Score, Snapshot(often).Score, 9);
    }

    [Fact]
    public void Backward_clock_jump_counts_as_no_elapsed_time_for_scores_and_bans()
    {
        PeerPolicy policy = Policy();
        Lie(policy, 3);
        double score = Snapshot(policy).Score;
        _wall -= TimeSpan.FromDays(3);
        Assert.Equal(score, Snapshot(policy).Score);
        Assert.Equal(_wall + TimeSpan.FromHours(1), Snapshot(policy).BannedUntil);
        Pass(TimeSpan.FromHours(1));
        Assert.Null(Snapshot(policy).BannedUntil);
    }

    [Fact]
    public void Peer_state_round_trips_through_JSON_and_its_score_decays_while_OpSync_is_down()
    {
        PeerPolicy policy = Policy();
        for (int i = 0; i < 10; i++) Report(policy, FetchOutcome.Good, bytes: 100);
        Lie(policy, 3);
        string json = JsonSerializer.Serialize(policy.Persist());
        PeerState state = JsonSerializer.Deserialize<PeerState>(json)!;

        PeerPolicy same = Policy(state: state);
        Assert.Equal(Snapshot(policy).Score, Snapshot(same).Score);
        Assert.Equal(Snapshot(policy).Ledger, Snapshot(same).Ledger);
        Assert.Equal(RefusalReason.Banned, Admit(same, 1).Reason);
        Assert.Equal(1_000, Snapshot(same).Bytes);

        _wall += TimeSpan.FromHours(6);
        PeerPolicy later = Policy(state: state);
        Assert.Equal(-30, Snapshot(later).Score, 6);
        Assert.Equal(1, Admit(later, 1).Granted);
        Lie(later, 2);
        Assert.Equal(_wall + TimeSpan.FromHours(2), Snapshot(later).BannedUntil);
    }

    [Fact]
    public void Cooldown_after_an_invalid_response_survives_a_restart()
    {
        PeerPolicy policy = Policy();
        Report(policy, FetchOutcome.Malformed);
        _wall += TimeSpan.FromMinutes(4);
        Assert.Equal(TimeSpan.FromMinutes(6), Admit(Policy(state: policy.Persist()), 1).RetryAfter);
    }

    [Fact]
    public void State_of_another_version_is_ignored_and_out_of_range_values_are_clamped()
    {
        Assert.Equal(0, Snapshot(Policy(state: new PeerState { Version = 99, UpdatedAt = _wall, Lies = 20 })).Score);
        PeerState wild = new()
        {
            UpdatedAt = _wall + TimeSpan.FromDays(900),
            Lies = double.NaN,
            Valid = 1e9,
            Bans = -4,
            Requests = -1,
            BannedUntil = _wall + TimeSpan.FromDays(9_000),
            LastBanEnd = DateTimeOffset.MinValue,
        };
        PeerPolicy policy = Policy(state: wild);
        Assert.Equal(5, Snapshot(policy).Score, 6);
        Assert.Equal(_wall + PeerPolicyOptions.BanMax, Snapshot(policy).BannedUntil);
    }

    [Fact]
    public void Timeouts_cause_growing_cooldowns_until_the_peer_responds()
    {
        PeerPolicy policy = Policy();
        List<double> seconds = [];
        for (int i = 0; i < 7; i++)
        {
            Assert.Equal(PeerSanction.CooledDown, Report(policy, FetchOutcome.Timeout));
            Assert.Equal(PeerSanction.None, Report(policy, FetchOutcome.Timeout));
            seconds.Add(Admit(policy, 1).RetryAfter.TotalSeconds);
            Pass(Admit(policy, 1).RetryAfter);
        }

        Assert.Equal([1, 2, 4, 8, 16, 30, 30], seconds);
        Report(policy, FetchOutcome.Good);

        // This request was in flight when the valid response arrived, so the peer is responsive.
        Assert.Equal(PeerSanction.None, Report(policy, FetchOutcome.Timeout));
        Assert.Equal(1, Admit(policy, 1).Granted);
        Pass(TimeSpan.FromSeconds(1));
        Report(policy, FetchOutcome.Timeout);
        Assert.Equal(TimeSpan.FromSeconds(1), Admit(policy, 1).RetryAfter);
    }

    [Fact]
    public void Rate_limited_response_slows_down_requests()
    {
        PeerPolicy policy = Policy();
        Admit(policy, 15);
        Report(policy, FetchOutcome.RateLimited);
        Assert.Equal(TimeSpan.FromSeconds(1.25), policy.Admit(1, _now, _wall, new SourceLoad(0)).RetryAfter);
    }

    [Fact]
    public void Ledger_is_bounded_merges_repeats_and_keeps_penalties_longest()
    {
        PeerPolicy policy = Policy();
        Report(policy, FetchOutcome.Malformed);
        Report(policy, FetchOutcome.Malformed);
        for (int i = 0; i < 500; i++)
        {
            Report(policy, i % 2 == 0 ? FetchOutcome.Timeout : FetchOutcome.Good);
            Pass(TimeSpan.FromSeconds(1));
        }

        IReadOnlyList<LedgerEntry> ledger = Snapshot(policy).Ledger;
        Assert.Equal(PeerPolicy.LedgerMax, ledger.Count);
        Assert.Equal((FetchOutcome.Malformed, -40, 2), (ledger[^1].Outcome, ledger[^1].Amount, ledger[^1].Count));
        Assert.True(ledger[0].When > ledger[1].When);
    }

    [Fact]
    public void Ledger_shows_the_full_weight_of_an_outcome_regardless_of_earlier_decay()
    {
        PeerPolicy policy = Policy();
        for (int i = 0; i < 20; i++)
        {
            Lie(policy, 1);
            Pass(TimeSpan.FromSeconds(61 + (7 * i)));
        }

        Assert.All(Snapshot(policy).Ledger.Where(line => line.Act == LedgerAction.None), line => Assert.Equal(-20, line.Amount));
    }

    [Fact]
    public void In_flight_limit_grows_when_fully_used_and_shrinks_after_timeouts()
    {
        PeerPolicy policy = Policy(new PeerPolicyOptions { Rate = 1_000, Burst = 1_000, LearnsRate = false, InFlightMax = 6 });
        Assert.Equal(new RequestGrant(3, TimeSpan.FromMilliseconds(50), RefusalReason.InFlightFull), Admit(policy, 9));
        for (int i = 0; i < 3; i++) Report(policy, FetchOutcome.Good);
        Assert.Equal(6, Snapshot(policy).InFlightLimit);

        Assert.Equal(2, Admit(policy, 2).Granted);
        Report(policy, FetchOutcome.Timeout);
        Report(policy, FetchOutcome.Timeout);
        Assert.Equal(4, Snapshot(policy).InFlightLimit);
    }

    [Fact]
    public void Late_response_ends_the_cooldown_and_is_counted_once()
    {
        PeerPolicy policy = Policy();
        Admit(policy, 1);
        Report(policy, FetchOutcome.Timeout);
        Assert.Equal(RefusalReason.Resting, Admit(policy, 1).Reason);

        policy.Report(new(FetchOutcome.Good, 100, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(3), IsLate: true), _now, _wall);

        Assert.Equal(1, Admit(policy, 1).Granted);
        PeerSnapshot snapshot = Snapshot(policy);
        Assert.Equal(
            (1L, 0L, 100L, 1),
            (snapshot.Count(FetchOutcome.Timeout), snapshot.Count(FetchOutcome.Good), snapshot.Bytes, snapshot.InFlight));
        Assert.True(snapshot.Timeout.Latency > TimeSpan.FromSeconds(3), "The wait does not follow what it really takes.");
    }

    [Fact]
    public void Late_invalid_response_is_still_penalized()
    {
        PeerPolicy policy = Policy();
        Report(policy, FetchOutcome.Timeout);
        Assert.Equal(
            PeerSanction.CooledDown,
            policy.Report(new(FetchOutcome.Malformed, 0, TimeSpan.FromSeconds(3), IsLate: true), _now, _wall));
        Assert.Equal(-21, Snapshot(policy).Score);   // and a timeout
    }

    [Fact]
    public void Operator_block_lasts_until_it_expires_and_survives_a_restart()
    {
        PeerPolicy policy = Policy();
        policy.Block(_wall + TimeSpan.FromHours(2), _wall);
        Assert.Equal(new RequestGrant(0, TimeSpan.FromHours(2), RefusalReason.Banned), Admit(policy, 1));

        policy = Policy(state: JsonSerializer.Deserialize<PeerState>(JsonSerializer.Serialize(policy.Persist())));
        Pass(TimeSpan.FromHours(2) - TimeSpan.FromTicks(1));
        Assert.True(Snapshot(policy) is { Blocked: true, BannedUntil: not null });
        Pass(TimeSpan.FromTicks(1));
        Assert.True(Snapshot(policy) is { Blocked: false, BannedUntil: null });
        Assert.Equal(1, Admit(policy, 1).Granted);
    }

    [Fact]
    public void Operator_block_without_expiry_bans_even_a_protected_peer_until_it_is_unblocked()
    {
        PeerPolicy policy = Policy(Options with { Configured = true });
        policy.Protect(true, _wall);
        policy.Block(null, _wall);
        Pass(TimeSpan.FromDays(10_000));
        policy = Policy(state: JsonSerializer.Deserialize<PeerState>(JsonSerializer.Serialize(policy.Persist())));
        Assert.Equal(RefusalReason.Banned, Admit(policy, 1).Reason);
        Assert.Equal(DateTimeOffset.MaxValue, Snapshot(policy).BannedUntil);

        policy.Unblock(_wall);

        Assert.Equal(1, Admit(policy, 1).Granted);
        Assert.Equal(["Unblocked", "Blocked", "Protected"], Snapshot(policy).Ledger.Select(e => e.Reason));
    }

    [Fact]
    public void Unblock_lifts_a_ban_and_clears_penalties_but_keeps_the_ban_count()
    {
        PeerPolicy policy = Policy();
        Lie(policy, 3);
        policy.Unblock(_wall);
        Assert.Equal((null, 0.0), (Snapshot(policy).BannedUntil, Snapshot(policy).Score));
        Lie(policy, 3);
        Assert.Equal(_wall + TimeSpan.FromHours(2), Snapshot(policy).BannedUntil);
    }

    [Fact]
    public void Protected_peer_gets_a_cooldown_instead_of_a_ban()
    {
        PeerPolicy policy = Policy();
        policy.Protect(true, _wall);
        Lie(policy, 10);
        Assert.Equal(RefusalReason.Resting, Admit(policy, 1).Reason);
        policy.Protect(false, _wall);
        Lie(policy, 1);
        Assert.Equal(RefusalReason.Banned, Admit(policy, 1).Reason);
    }

    [Fact]
    public void Penalizing_an_outcome_that_is_not_misbehavior_throws() =>
        Assert.Throws<ArgumentException>(() => Policy().Penalize(FetchOutcome.Timeout, _now, _wall));

    [Fact]
    public void Reduced_rate_survives_a_restart_and_recovers_exponentially()
    {
        PeerPolicyOptions options = new();
        PeerPolicy policy = Policy(options);
        for (int i = 0; i < 4; i++)
        {
            Report(policy, FetchOutcome.RateLimited);
            Pass(TimeSpan.FromSeconds(3));
        }

        double cut = Snapshot(policy).Rate;
        Assert.InRange(cut, 0.5, 2);
        PeerState state = JsonSerializer.Deserialize<PeerState>(JsonSerializer.Serialize(policy.Persist()))!;
        Assert.Equal(cut, Snapshot(Policy(options, state)).Rate, 3);
        Pass(TimeSpan.FromHours(1));
        Assert.Equal(4 - ((4 - cut) / 2), Snapshot(Policy(options, state)).Rate, 2);
    }

    [Fact]
    public void Used_burst_is_not_refilled_by_a_restart()
    {
        PeerPolicyOptions options = new() { InFlightStart = 16 };
        PeerPolicy policy = Policy(options);
        Assert.Equal(15, Admit(policy, 16).Granted);
        PeerState state = policy.Persist();
        Assert.Equal(0, Admit(Policy(options, state), 16).Granted);
        Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(4, Admit(Policy(options, state), 16).Granted);
    }

    [Fact]
    public void Half_of_a_persisted_rate_increase_is_restored_only_while_the_maximum_rate_is_raised()
    {
        PeerState state = new() { UpdatedAt = _wall, Rate = 104 };
        RateLearner learner = new(4, 4, _now, state.Rate);
        Assert.Equal(4, learner.Rate);
        learner.SetMax(1_000);
        Assert.Equal(54, learner.Rate);
        learner.SetMax(4);
        Assert.Equal(4, learner.Rate);
        Assert.Equal(
            4,
            Snapshot(Policy(new PeerPolicyOptions(), state with { Rate = double.NaN, Tokens = double.PositiveInfinity })).Rate);
    }

    [Fact]
    public void Unsent_request_costs_no_token_rate_or_score()
    {
        PeerPolicy policy = Policy();
        for (int i = 0; i < 100; i++)
        {
            Assert.Equal(1, Admit(policy, 1).Granted);
            Report(policy, FetchOutcome.NotAsked);
        }

        PeerSnapshot snapshot = Snapshot(policy);
        Assert.Equal((0L, 4.0, 0.0, 0), (snapshot.Requests, snapshot.Rate, snapshot.Errors, snapshot.InFlight));
    }

    [Fact]
    public void Consecutive_failures_reduce_the_rate_but_occasional_stream_resets_do_not()
    {
        PeerPolicy policy = Policy(new PeerPolicyOptions());
        for (int i = 0; i < 300; i++)
        {
            Report(policy, i % 20 == 0 ? FetchOutcome.Failed : FetchOutcome.Good);
            Pass(TimeSpan.FromSeconds(0.25));
        }

        Assert.Equal(4, Snapshot(policy).Rate);
        for (int i = 0; i < 3; i++) Report(policy, FetchOutcome.Failed);
        Assert.True(Snapshot(policy).Rate < 4);
    }

    /// <summary>Each of the 200 ranges requests headers for an anchor that no peer has.</summary>
    [Fact]
    public void Queries_from_200_unproductive_ranges_leave_the_rate_to_the_productive_one()
    {
        PeerPolicy policy = Policy();
        int blocks = 0, questions = 0;
        for (int i = 0; i < 400; i++)
        {
            for (int range = 0; range < 200; range++)
            {
                if (policy.AdmitAuxiliary($"{range}", open: 0, _now, _wall) == TimeSpan.Zero) questions++;
            }

            blocks += policy.Admit(4, _now, _wall, new SourceLoad(0), new PeerRequester("good")).Granted;
            Pass(TimeSpan.FromSeconds(0.25));
        }

        Assert.InRange(questions, 1, 60);
        Assert.InRange(blocks, 340, 415);
        Assert.Equal(TimeSpan.Zero, policy.AdmitAuxiliary("good", open: 0, _now, _wall));
        Assert.NotEqual(TimeSpan.Zero, policy.AdmitAuxiliary("good", open: 16, _now, _wall));
    }

    private PeerPolicy Policy(PeerPolicyOptions? options = null, PeerState? state = null) =>
        new(options ?? Options, state, _wall, _now);

    private void Pass(TimeSpan time)
    {
        _now += time;
        _wall += time;
    }

    private RequestGrant Admit(PeerPolicy policy, int wanted) => policy.Admit(wanted, _now, _wall);

    [Fact]
    public void Failure_without_a_duration_does_not_change_the_timeout_estimate()
    {
        PeerPolicy policy = Policy();
        Report(policy, FetchOutcome.Good);
        ReplyTimeout before = policy.Timeout;

        Assert.Equal(PeerSanction.CooledDown, policy.Report(new(FetchOutcome.Malformed, 0, TimeSpan.Zero), _now, _wall));

        Assert.Equal(before, Snapshot(policy).Timeout);
    }

    private PeerSanction Report(PeerPolicy policy, FetchOutcome outcome, int bytes = 0) =>
        policy.Report(new(outcome, bytes, TimeSpan.FromMilliseconds(50)), _now, _wall);

    private void Lie(PeerPolicy policy, int times)
    {
        for (int i = 0; i < times; i++) policy.Penalize(FetchOutcome.HashMismatch, _now, _wall);
    }

    private PeerSnapshot Snapshot(PeerPolicy policy) => policy.Snapshot(_now, _wall);
}
