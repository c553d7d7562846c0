using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Peers;

/// <summary>Tests what gets a peer penalized or banned, and that those decisions survive restarts.</summary>
public sealed class BanTests
{
    private GrainWorld _world = Start(Forked("peer"));

    private IPeerGrain Grain => _world.Grains.GetPeer("peer");

    private PeerReport Report => _world.Peer("peer");

    private LinkModel Link => _world.Links[new PeerKey("peer")];

    /// <summary>Blocks 320 to 350 are stored, and finalized up to 345.</summary>
    [Theory]
    [InlineData(Finalized, 900UL, Other, 1)]
    [InlineData(Signed, 330UL, Other, 1)]
    [InlineData(Configured, 345UL, Other, 1)]
    [InlineData(Safe, 330UL, Other, 1)]
    [InlineData(Safe, 346UL, Other, 0)]   // the block may have been reorged out
    [InlineData(Safe, 330UL, 0UL, 0)]   // the range was wrong
    [InlineData(Safe, 310UL, Other, 0)]   // the canonical block is not known yet
    public void Peer_is_penalized_only_for_conflicting_with_a_finalized_block(
        TrustRank anchor, ulong number, ulong sent, long lies)
    {
        _world.Store().Import(320, 345, Finalized);
        _world.Store().Import(346, 350, Safe);
        _world.Wait(Grain.ReportHashMismatch(
            new HashMismatchReport(Scenario.ChainId, Id(number, sent), Id(number, Nobodys).Hash, anchor)));
        _world.Pass(10);
        Assert.Equal((lies, lies > 0), (Report.Rejected, Report.RestingUntil is not null));

        _world.Store().Import(310, 319, Signed);
        _world.Pass(70);
        Assert.Equal(number == 310 ? 1 : lies, Report.Rejected);
    }

    [Theory]
    [InlineData(false, false, 2, false)]
    [InlineData(false, false, 3, true)]
    [InlineData(true, false, 4, false)]
    [InlineData(false, true, 4, false)]
    public void Third_invalid_response_bans_a_peer_unless_it_is_configured_or_protected(
        bool isConfigured, bool isProtected, int lies, bool isBanned)
    {
        _world = Start(Forked("peer") with { Configured = isConfigured });
        Assert.Equal(isProtected, _world.Wait(Grain.Protect(isProtected)).Protected);
        Restart();

        Lie(lies);

        Assert.Equal(isBanned ? 60 : 0, (Report.BannedUntil - _world.Now)?.TotalMinutes ?? 0, 0.1);
        Assert.Equal((lies, !isBanned, isBanned), (Report.Rejected, Report.Connected, Link.IsKeptOut));
        Assert.Equal(isBanned ? "Banned" : "HashMismatch", Report.Ledger[0].Reason);
        Assert.Equal(-20 * lies, Report.Ledger.Sum(static e => e.Amount), 0.1);
        Assert.Empty(_world.ChainReport.UsablePeerIds);
        Assert.Equal(isBanned, _world.ChainReport.BannedPeerIds is ["peer"]);
    }

    [Theory]
    [InlineData("banned", 60)]
    [InlineData("blocked", 30)]
    public void Ban_or_block_survives_a_restart_and_the_peer_is_redialed_on_expiry(string state, int minutes)
    {
        if (state == "banned") Lie(3);
        else _world.Wait(Grain.Block(_world.Now.AddMinutes(minutes)));
        _world.Pass(1);

        Restart();
        Assert.True(Link.IsKeptOut);   // before any call to the grain
        _world.Wait(_world.ChainGrain.AddPeer("peer", ["elsewhere"], configured: false));
        _world.Pass((minutes * 60) - 5);
        Assert.Equal((state, false), (Report.State, Link.IsUp));

        _world.Pass(10);
        Assert.Equal(["peer"], _world.ChainReport.UsablePeerIds);
        Assert.Empty(_world.ChainReport.BannedPeerIds);
    }

    /// <summary>
    /// The peer is blocked for some seconds, the process is suspended for some seconds, and then the operator unblocks the peer.
    /// </summary>
    [Theory]
    [InlineData(5, 0, false)]
    [InlineData(5, 10, false)]
    [InlineData(5, 10, true)]
    [InlineData(60, 10, false)]
    [InlineData(60, 10, true)]
    public void Unblocked_peer_is_redialed_even_after_a_process_pause_or_a_failed_state_write(
        int seconds, int slept, bool failsToWrite)
    {
        _world.Wait(Grain.Block(_world.Now.AddSeconds(seconds)));
        if (failsToWrite) _world.Disk.Unwritable.Add("peer");
        _world.Time.Slept += TimeSpan.FromSeconds(slept);

        Task unblocked = Grain.Unblock();
        _world.Until(() => unblocked.IsCompleted);
        _world.Disk.Unwritable.Clear();
        _world.Pass(3);

        Assert.Equal((failsToWrite, true), (unblocked.IsFaulted, Link.IsUp));
    }

    [Fact]
    public void Peer_without_a_known_address_can_be_blocked_indefinitely_and_stays_blocked_after_a_restart()
    {
        _world = Start();
        _world.Add(Honest("peer")).IsKnown = true;
        _world.Restart();   // before the service learns the peer's address

        PeerReport report = _world.Wait(Grain.Block(null));
        _world.Pass(1);
        Restart();

        Assert.Equal((true, DateTimeOffset.MaxValue, "Blocked"), (report.Blocked, report.BannedUntil, report.Ledger[0].Reason));
        Assert.Equal((true, 0), (Link.IsKeptOut, Report.Addresses.Length));
    }

    [Fact]
    public void Ban_is_persisted_immediately_and_the_score_decays_while_the_process_is_down()
    {
        Lie(3);
        _world.Restart();
        Assert.Equal((-60, true), (Math.Round(Report.Score), Report.BannedUntil is not null));

        _world.Time.Slept += TimeSpan.FromHours(6);
        _world.Restart();
        Assert.Equal((-30, null), (Math.Round(Report.Score), Report.BannedUntil));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(6, 1)]
    public void Peer_response_counters_survive_a_restart_after_6_seconds_but_not_an_immediate_one(int seconds, long kept)
    {
        _world.Wait(
            Grain.Report(new OutcomeBatch(
                [new CompletedRequest(FetchOutcome.Good, 1_000, TimeSpan.FromMilliseconds(5))], Guid.NewGuid(), Sequence: 1)));
        _world.Pass(seconds);
        _world.Restart();
        Assert.Equal((kept, 1_000 * kept), (Report.Ok, Report.Bytes));
    }

    [Theory]
    [InlineData("banned", false)]
    [InlineData("blocked", true)]
    public void Corrected_chain_rules_lift_a_ban_but_not_an_operator_block(string state, bool stays)
    {
        _world = new GrainWorld(Plan with { Peers = [Forked("peer")], ForkMissingFrom = 5 });
        if (state == "banned") Lie(3);
        else _world.Wait(Grain.Block(null));
        _world.Pass(1);
        Restart();
        Assert.Equal(state, Report.State);

        _world.Disturb(DisturbanceKind.CorrectRules);
        _world.Pass(3);

        Assert.Equal((stays ? state : "ok", 0, stays), (Report.State, Report.Score, _world.ChainReport.UsablePeerIds is []));
    }

    [Fact]
    public void Legacy_state_without_chain_rules_keeps_its_ban_until_the_next_rules_change()
    {
        _world = new GrainWorld(Plan with { Peers = [Forked("peer")], ForkMissingFrom = 5 });
        _world.Time.Set = new DateTimeOffset(2026, 1, 1, 1, 0, 0, TimeSpan.Zero) - _world.Now;
        _world.Disk.Put(SimSilo.IdOf(Grain), 1, """
            {"Addresses":["/ip4/192.0.2.1/tcp/9003"],"Chains":[10],"Configured":false,"KeptOutFrom":["192.0.2.1"],"Epoch":1,
            "Policy":{"Version":1,"UpdatedAt":"2026-01-01T00:00:00+00:00","Valid":0,"Errors":0,"Lies":3,
            "RestingUntil":"2026-01-01T00:10:00+00:00","BannedUntil":"2026-01-02T00:00:00+00:00",
            "Protected":false,"Bans":1,"Tokens":15,"Requests":3,"Bytes":300,"Outcomes":{"Malformed":3},
            "Ledger":[{"When":"2026-01-01T00:00:00+00:00","Outcome":6,"Amount":-60,"Count":3,"Act":0},
            {"When":"2026-01-01T00:00:00+00:00","Outcome":0,"Amount":0,"Count":1,"Act":1}]}}
            """u8.ToArray());
        _world.Restart();
        Assert.Equal((new DateTimeOffset(2026, 1, 2, 0, 0, 0, TimeSpan.Zero), 3L), (Report.BannedUntil, Report.Malformed));
        _world.Pass(10);

        _world.Disturb(DisturbanceKind.CorrectRules);

        Assert.Null(Report.BannedUntil);
    }

    /// <summary>Otherwise the cooldown would last 10 minutes.</summary>
    [Theory]
    [InlineData(false, "is in cooldown until .*: it sent block 3[01][0-9] with the wrong hash")]
    [InlineData(true, "is banned until .*: it sent block [1-9] with the wrong hash")]
    public void Unblocked_peer_is_used_immediately_by_a_waiting_range(bool isBanned, string reason)
    {
        _world = Start(Forked("peer") with { Manner = PeerBehavior.HalfFork });
        string range = _world.Post(NewRangePost(318, 320, Finalized));
        _world.Until(() => Report.RestingUntil is not null);
        if (isBanned) Lie(3);
        Assert.Matches(reason, _world.Until(range, r => r.StallText.Contains(reason[..10], StringComparison.Ordinal)).StallText);

        _world.Record("peer").Plan = Honest("peer");
        _world.Wait(Grain.Unblock());
        _world.Pass(1);

        Assert.Equal(RangeState.Complete, _world.Range(range).State);
    }

    /// <summary>The ranges that fetch new blocks have priority 1.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_supplier_serves_new_blocks_during_its_cooldown(bool isConfigured)
    {
        _world = Start(Forked("peer") with { Configured = isConfigured });
        _world.Until(() => Report.Connected);
        _world.Wait(Grain.ReportMisbehavior(Scenario.ChainId));
        string old = _world.Post(NewRangePost(10, 20));
        string latest = _world.Post(NewRangePost(278, 280, Signed) with { Priority = 1 });
        _world.Pass(2);

        Assert.Equal(RangeState.Complete, _world.Range(latest).State);
        Assert.NotEqual(RangeState.Complete, _world.Range(old).State);
        Assert.NotNull(Report.RestingUntil);
    }

    [Fact]
    public void Peer_in_cooldown_gets_no_request_for_new_blocks_that_another_peer_serves()
    {
        _world = Start(Forked("peer"), Honest("other"));
        _world.Until(() => Report.Connected && _world.Peer("other").Connected);
        _world.Wait(Grain.ReportMisbehavior(Scenario.ChainId));
        _world.Pass(1);

        _world.Completes(_world.Post(NewRangePost(260, 280, Signed) with { Priority = 1 }));

        Assert.Equal(0, _world.Record("peer").Requests);
    }

    private void Lie(int times)
    {
        for (ulong number = 1; number <= (ulong)times; number++)
            _world.Wait(Grain.ReportHashMismatch(
                new HashMismatchReport(Scenario.ChainId, new(number, default), Id(number).Hash, Finalized)));
        _world.Pass(0.01);
    }

    private void Restart()
    {
        _world.Restart();
        _world.Pass(0.1);
        if (_world.Record("peer").IsKnown && !Link.IsKeptOut) _world.Until(() => Report.Connected);
    }
}
