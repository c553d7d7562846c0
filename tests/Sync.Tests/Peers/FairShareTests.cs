using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Tests how a peer's capacity is shared among competing claims.</summary>
public sealed class FairShareTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);
    private static readonly PeerRequester Gap = new("gap", RangePriority.Fleet, "service");
    private readonly Dictionary<string, int> _got = [];
    private readonly FleetFirstShare _shares = new();
    private TimeSpan _now;

    [Fact]
    public void Sole_claimant_gets_the_entire_capacity()
    {
        Assert.Equal(5, Ask(new PeerRequester("a"), 5, 9));
        Assert.Equal(9, Ask(new PeerRequester("a"), 50, 9));
    }

    [Theory]
    [InlineData(0, 0, 0.5)]
    [InlineData(0, 1, 0.2)]
    [InlineData(-1, 1, 1.0 / 17)]
    [InlineData(-100, 100, 1.0 / 257)]
    public void Two_saturating_claims_get_shares_by_weight(int low, int high, double expected)
    {
        for (int i = 0; i < 5_140; i++) Round(1, new PeerRequester("low", low), new PeerRequester("high", high));
        Assert.Equal(expected, _got["low"] / 5_140.0, 2);
        Assert.Equal(5_140, _got["low"] + _got["high"]);
        Assert.True(_got["low"] > 0);
    }

    [Fact]
    public void Small_urgent_claim_gets_nearly_all_capacity_ahead_of_a_long_running_backfill()
    {
        PeerRequester backfill = new("backfill"), urgent = new("urgent", 2);
        for (int i = 0; i < 1_000; i++) Round(1, backfill);

        // No capacity is available at first, but it is reserved for the urgent claim's retry.
        Assert.Equal(0, Ask(urgent, 10, 0));
        int rounds = 0;
        for (; _got.GetValueOrDefault("urgent") < 10; rounds++) Round(1, backfill, urgent);

        Assert.InRange(rounds, 10, 11);
    }

    [Fact]
    public void Long_claim_is_not_penalized_for_the_time_it_ran_alone()
    {
        PeerRequester old = new("old"), young = new("young");
        for (int i = 0; i < 1_000; i++) Round(1, old);
        _got.Clear();
        for (int i = 0; i < 100; i++) Round(1, old, young);
        Assert.Equal(50, _got["old"], tolerance: 1.0);
    }

    [Fact]
    public void Abandoned_claim_blocks_others_only_briefly()
    {
        Assert.Equal(0, Ask(new PeerRequester("gone", 2), 100, 0));
        Assert.Equal(0, Ask(new PeerRequester("here"), 4, 4));
        _now += Step * 4;
        Assert.Equal(4, Ask(new PeerRequester("here"), 4, 4));
    }

    [Fact]
    public void New_claim_gets_the_full_capacity_a_second_after_ten_times_the_maximum_of_claimants()
    {
        for (int i = 0; i < 10 * FairShare.ClaimantsMax; i++) Ask(new PeerRequester($"{i}"), 10, 1);
        _now += Step * 4;
        Assert.Equal(4, Ask(new PeerRequester("last"), 4, 4));
    }

    [Fact]
    public void Unproductive_claims_share_one_sixteenth_under_contention_and_get_everything_alone()
    {
        PeerRequester busy = new("busy"), here = new("here") { IsUnproductive = true },
            there = new("there") { IsUnproductive = true };
        for (int i = 0; i < 1_700; i++) Round(1, here, there, busy);
        Assert.Equal(1_600, _got["busy"], tolerance: 20.0);
        Assert.Equal(1_700, _got.Values.Sum());
        _now += Step * 4;
        Assert.Equal(8, Ask(here, 8, 9));

        // Its unproductive requests do not count against it later.
        _got.Clear();
        for (int i = 0; i < 100; i++) Round(1, busy, new PeerRequester("here"));
        Assert.Equal(50, _got["here"], tolerance: 3.0);
    }

    [Fact]
    public void Many_new_claims_share_a_quarter_until_each_was_served_once()
    {
        PeerRequester[] peers =
            [.. Enumerable.Range(0, 100).Select(i => new PeerRequester($"{i}") { IsUnproductive = true })];
        for (int i = 0; i < 100; i++) Round(1, [new PeerRequester("busy"), .. peers]);
        Assert.Equal(100, _got["busy"]);
        Assert.Equal(8 + 33, peers.Sum(c => _got[c.Id]), tolerance: 3.0);   // 8 are served immediately
        for (int i = 0; i < 300; i++) Round(1, [new PeerRequester("busy"), .. peers]);
        Assert.All(peers, c => Assert.InRange(_got[c.Id], 1, 2));
    }

    [Fact]
    public void Single_new_claim_gets_its_first_request_immediately()
    {
        for (int i = 0; i < 100; i++) Round(1, new PeerRequester("busy"));
        Round(1, new PeerRequester("busy"), new PeerRequester("new") { IsUnproductive = true });
        Assert.Equal(1, _got["new"]);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(8, false)]
    [InlineData(8, true)]
    public void Fleet_gets_15_of_16_requests_beside_30_urgent_ranges(int available, bool isFleetFirst)
    {
        PeerRequester[] ranges = RangesOf("a", 30, RangePriority.CallerMax);
        PeerRequester[] all = isFleetFirst ? [Gap, .. ranges] : [.. ranges, Gap];
        Round(0, all);
        for (int i = 0; i < 3_200 / available; i++) Round(available, all);

        Assert.Equal(3_000, _got[Gap.Id], tolerance: 16.0);
        Assert.Equal(3_200, _got.Values.Sum(), tolerance: 2.0);
        Assert.All(ranges, r => Assert.InRange(_got[r.Id], 5, 8));
    }

    [Fact]
    public void New_and_unproductive_ranges_take_nothing_from_the_fleet()
    {
        PeerRequester idle = new("idle", 0, "a") { IsUnproductive = true };
        for (int i = 0; i < 1_600; i++) Round(1, idle with { Id = $"new-{i}" }, idle, new PeerRequester("busy", 0, "a"), Gap);

        Assert.Equal(1_500, _got[Gap.Id], tolerance: 16.0);
        Assert.InRange(_got["busy"], 50, 100);
    }

    [Fact]
    public void Gap_whose_blocks_the_peer_lacks_does_not_go_first()
    {
        PeerRequester lacking = Gap with { IsUnproductive = true };
        Round(1, Gap);
        for (int i = 0; i < 1_700; i++) Round(1, lacking, new PeerRequester("busy", 0, "a"));
        Assert.Equal(1_600, _got["busy"], tolerance: 20.0);
    }

    [Fact]
    public void Callers_get_what_the_fleet_does_not_need()
    {
        Assert.Equal(0, Ask(Gap, 2, 0));
        Assert.Equal(6, Ask(new PeerRequester("a"), 8, 8));
        Assert.Equal(2, Ask(Gap, 2, 2));
        _now += Step * 2;
        Assert.Equal(8, Ask(new PeerRequester("a"), 8, 8));
    }

    [Theory]
    [InlineData(0, 0, 0.5)]
    [InlineData(1, 0, 0.2)]
    [InlineData(0, 1, 0.8)]
    public void Callers_share_by_their_highest_priority_and_not_by_their_number_of_ranges(int many, int one, double expected)
    {
        PeerRequester[] ranges = [.. RangesOf("a", 29, -2), new("top", many, "a"), new("one", one, "b")];
        for (int i = 0; i < 2_000; i++) Round(1, ranges);

        Assert.Equal(expected, _got["one"] / 2_000.0, 2);
        Assert.Equal(2_000, _got.Values.Sum());
    }

    private static PeerRequester[] RangesOf(string caller, int count, int priority) =>
        [.. Enumerable.Range(0, count).Select(i => new PeerRequester($"{caller}-{i}", priority, caller))];

    private void Round(int available, params PeerRequester[] claims)
    {
        int left = available;
        foreach (PeerRequester claim in claims) left -= Ask(claim, 8, left);
        _now += Step;
    }

    private int Ask(PeerRequester claim, int wanted, int available)
    {
        int granted = _shares.Grant(claim, wanted, available, freeSlots: 9, _now);
        Assert.InRange(granted, 0, Math.Min(wanted, claim.IsUnproductive ? Math.Max(1, available) : available));
        _shares.RecordShortfall(claim, wanted - granted, Step, _now);
        _got[claim.Id] = _got.GetValueOrDefault(claim.Id) + granted;
        return granted;
    }
}
