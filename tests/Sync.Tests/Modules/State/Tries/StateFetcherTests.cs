using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.State.Tries;

public class StateFetcherTests
{
    private static readonly TimeSpan Begin = TimeSpan.FromSeconds(100);

    private static readonly string[] Manners =
        ["silent", "empty", "lying", "flaky", "limited", "partial", "slow", "holey", "honest", "fast"];

    [Fact]
    public void One_honest_source_completes_the_state_despite_crashes_and_root_changes()
    {
        for (int round = 0; round < Rounds.Of(40, 2_000); round++)
        {
            Random random = Seeds.Create(round + 500);
            TestState state = new(round, random.Next(1, 300), 40);
            IEnumerable<string> others = Enumerable.Range(0, random.Next(7)).Select(_ => Manners[random.Next(Manners.Length)]);
            int bytesMax = random.Next(3) == 0 ? 1 << 20 : 64 << 20;
            StateFetchOptions options = new() { BytesMax = bytesMax, ItemsMax = random.Next(1, 100) };
            FetchWorld world = new(round, state, options, ["honest", .. others])
            {
                StoreTakes = TimeSpan.FromMilliseconds(random.Next(1, 300)),
            };
            for (int change = random.Next(6); change > 0; change--)
            {
                int stored = world.Store.Count, until = stored + random.Next(1, 200);
                world.Run(() => world.Store.Count >= until);
                if (random.Next(2) == 0) world.Crash();
                else if (random.Next(2) == 0) world.MoveRoot(random.Next(1, 10));
                else world.SetSources([world.Sources[0], .. world.Sources.Skip(1).Where(_ => random.Next(2) == 0)]);
            }

            world.Run();
            Assert.True(world.Core.Result == StateFetchResult.Complete, $"{Seeds.Describe(round)}: {world.Core.Status}");
            TestState.Count(state.Root, world.Store);
        }
    }

    [Fact]
    public void Healthy_sources_serve_each_item_once_and_the_fast_one_serves_more()
    {
        TestState state = new(1, 3_000, 30);
        FetchWorld world = new(1, state, null, "honest", "fast", "honest");
        world.Run();
        Assert.Equal(StateFetchResult.Complete, world.Core.Result);
        Assert.Equal(state.Items.Count, TestState.Count(state.Root, world.Store));
        Assert.InRange(world.Given, state.Items.Count, state.Items.Count * 1.02);
        Assert.True(world.GivenBy["fast-1"] > 2 * world.GivenBy["honest-0"], string.Join(", ", world.GivenBy));
        Assert.Equal(1, world.Core.Status.ShareDone);
        Assert.Equal(state.Items.Count, world.Core.Status.Stored);
        Assert.Equal(state.Items.Values.Sum(i => (long)i.Length), world.Core.Status.StoredBytes);
    }

    [Fact]
    public void Malicious_and_slow_sources_add_little_overhead()
    {
        TestState state = new(2, 3_000, 30);
        FetchWorld calm = new FetchWorld(2, state, null, "honest").Run();
        FetchWorld world = new FetchWorld(2, state, null, "honest", "lying", "slow").Run();
        Assert.Equal(StateFetchResult.Complete, world.Core.Result);
        Assert.InRange(world.Given, state.Items.Count, state.Items.Count * 1.05);
        Assert.InRange(world.Now, TimeSpan.Zero, calm.Now * 1.05);
    }

    [Fact]
    public void Sources_with_identical_gaps_speed_up_a_download_from_one_complete_source()
    {
        TestState state = new(11, 4_000, 20);
        FetchWorld alone = new FetchWorld(11, state, null, "honest").Run();
        FetchWorld world = new FetchWorld(11, state, null, "honest", "holey", "holey", "holey", "holey").Run();
        Assert.Equal(StateFetchResult.Complete, world.Core.Result);
        Assert.True(world.Now - Begin < 0.7 * (alone.Now - Begin), $"{world.Now - Begin} and {alone.Now - Begin} alone");
    }

    [Fact]
    public void Many_useless_sources_and_one_good_one_complete_the_state()
    {
        TestState state = new(3, 500, 10);
        string[] useless = [.. Enumerable.Range(0, 30).Select(i => i % 2 == 0 ? "silent" : "empty")];
        FetchWorld world = new FetchWorld(3, state, null, [.. useless, "honest"]).Run();
        Assert.Equal(StateFetchResult.Complete, world.Core.Result);
        Assert.InRange(world.Now, TimeSpan.Zero, TimeSpan.FromSeconds(100 + 120));
    }

    [Fact]
    public void Item_missing_from_all_sources_fails_with_its_hash_and_a_newer_root_resumes()
    {
        TestState state = new(4, 200, 10);
        StateItemKey lost = state.Items.Keys.First(k => !k.IsCode && k.Hash != state.Root);
        byte[] bytes = state.Items[lost];
        state.Items.Remove(lost);
        FetchWorld world = new FetchWorld(4, state, null, "honest", "honest", "empty").Run();
        Assert.Equal(StateFetchResult.NobodyHas, world.Core.Result);
        Assert.Equal(lost.Hash, world.Core.FailedHash);
        Assert.Contains(lost.Hash.ToString(), world.Core.Status.Text);
        Assert.False(world.Store.ContainsKey(state.Root));

        state.Items[lost] = bytes;
        world.MoveRoot(2);
        Assert.Equal(StateFetchResult.Complete, world.Run().Core.Result);
        TestState.Count(state.Root, world.Store);
    }

    [Fact]
    public void Download_keeps_waiting_while_one_source_lacks_an_item_and_another_is_unresponsive()
    {
        FetchWorld world = new(5, new TestState(5, 50, 5), null, "empty", "silent");
        TimeSpan end = world.Now + TimeSpan.FromMinutes(10);
        world.Run(() => world.Now > end);
        Assert.Equal(StateFetchResult.None, world.Core.Result);

        world.SetSources([.. world.Sources, new AvailablePeer(new PeerKey("honest-9"), 1)]);
        Assert.Equal(StateFetchResult.Complete, world.Run().Core.Result);
        Assert.InRange(world.Now, end, end + TimeSpan.FromSeconds(30));
    }

    [Fact]
    public void Slow_store_applies_backpressure_without_causing_timeouts()
    {
        TestState state = new(6, 6_000, 0);
        StateFetchOptions options = new() { BytesMax = 1 << 20, StoreBytesMax = 64 << 10 };
        FetchWorld world = new(6, state, options, "honest", "honest")
        {
            StoreTakes = TimeSpan.FromSeconds(30),
        };
        long most = 0;
        world.Run(() => (most = Math.Max(most, world.Core.Status.Bytes)) < 0);
        Assert.Equal(StateFetchResult.Complete, world.Core.Result);
        Assert.Equal(0, world.TimedOut);
        Assert.InRange(most, 1 << 18, (1 << 20) + (1 << 18));
        Assert.InRange(world.Given, state.Items.Count, state.Items.Count * 1.05);
    }

    [Fact]
    public void Status_omits_a_source_in_cooldown_while_waiting_for_the_store()
    {
        TestState state = new(7, 20, 5);
        StateFetcher core = new(state.Root, new StateFetchOptions(), 1);
        TimeSpan now = TimeSpan.FromSeconds(1);
        AvailablePeer[] both = [new(new PeerKey("a"), 1), new(new PeerKey("b"), 1)];
        StateStoreLookup look = core.Step(new StateFetchEvent.SourcesChanged(both), now).Lookups.Single();
        StateItemsFetch ask = core.Step(new StateFetchEvent.LookupCompleted(look.LookupId, [false]), now).Requests.Single();
        StateReply lie = new(ask.RequestId, ask.Peer, FetchOutcome.HashMismatch, [], 0, now);
        ask = core.Step(new StateFetchEvent.Replied(lie), now).Requests.Single();
        StateItem root = new(state.Root, state.Items[ask.Items[0]]);
        StateReply reply = new(ask.RequestId, ask.Peer, FetchOutcome.Good, [root], 1, now);
        Assert.NotEmpty(core.Step(new StateFetchEvent.Replied(reply), now).Lookups);
        Assert.Equal("", core.Status.Text);
    }

    [Fact]
    public void Source_that_reconnects_with_a_request_in_flight_has_its_late_response_accepted()
    {
        TestState state = new(7, 20, 5);
        StateFetcher core = new(state.Root, new StateFetchOptions(), 1);
        TimeSpan now = TimeSpan.FromSeconds(1);
        AvailablePeer a = new(new PeerKey("a"), 1), b = new(new PeerKey("b"), 1);
        StateStoreLookup look = core.Step(new StateFetchEvent.SourcesChanged([a]), now).Lookups.Single();
        StateItemsFetch first = core.Step(new StateFetchEvent.LookupCompleted(look.LookupId, [false]), now).Requests.Single();
        Assert.Empty(core.Step(new StateFetchEvent.SourcesChanged([]), now).Requests);
        Assert.Contains("No source", core.Status.Text);
        StateItemsFetch second = core.Step(new StateFetchEvent.SourcesChanged([a, b]), now).Requests.Single();
        Assert.Equal([state.Root], second.Items.Select(i => i.Hash));
        Assert.NotEqual(first.RequestId, second.RequestId);

        // The response to the first request arrives late: its node is accepted, and the second request stays in flight.
        StateItem root = new(state.Root, state.Items[second.Items[0]]);
        core.Step(new StateFetchEvent.Replied(new StateReply(first.RequestId, a.Peer, FetchOutcome.Good, [root], 1, now)), now);
        Assert.True(core.Status.FetchedBytes > 0);
        Assert.Equal(1, core.Status.InFlight);
        StateReply none = new(second.RequestId, second.Peer, FetchOutcome.NotFound, [], 1, now);
        core.Step(new StateFetchEvent.Replied(none), now);
        Assert.Equal(StateFetchResult.None, core.Result);
    }

    [Fact]
    public void Slow_source_times_out_at_most_twice_even_with_a_minimum_timeout_of_1_ms()
    {
        TestState state = new(8, 3_000, 0);
        StateFetchOptions options = new() { TimeLimitMin = TimeSpan.FromMilliseconds(1) };
        FetchWorld world = new FetchWorld(8, state, options, "slow").Run();
        Assert.Equal(StateFetchResult.Complete, world.Core.Result);
        Assert.InRange(world.TimedOut, 0, 2);
    }

    [Fact]
    public void Root_hash_of_data_that_is_not_a_trie_node_ends_the_download_as_malformed()
    {
        byte[] text = [.. Enumerable.Repeat((byte)'x', 100)];
        Hash32 hash = Keccak256.Hash(text);
        StateFetcher core = new(hash, new StateFetchOptions(), 1);
        AvailablePeer a = new(new PeerKey("a"), 1);
        StateStoreLookup look = core.Step(new StateFetchEvent.SourcesChanged([a]), TimeSpan.Zero).Lookups.Single();
        StateItemsFetch ask =
            core.Step(new StateFetchEvent.LookupCompleted(look.LookupId, [false]), TimeSpan.Zero).Requests.Single();
        StateItem sent = new(hash, text);
        StateReply reply = new(ask.RequestId, a.Peer, FetchOutcome.Good, [sent], 1, TimeSpan.FromMilliseconds(5));
        core.Step(new StateFetchEvent.Replied(reply), TimeSpan.Zero);
        Assert.Equal((StateFetchResult.Malformed, hash), (core.Result, core.FailedHash));
        Assert.Contains("not a state root", core.Status.Text);
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(2_500, false)]
    public void Status_reports_whether_the_download_converges(int changed, bool converges)
    {
        FetchWorld world = new(9, new TestState(9, 5_000, 0), new StateFetchOptions { ItemsMax = 8 }, "honest");
        Assert.Null(world.Core.Status.Converges);

        // Convergence is an estimate, and the number of roots it needs is random.
        for (int root = 0; root < (converges ? 5 : 14) || (world.Core.Status.Converges != converges && root < 40); root++)
        {
            TimeSpan end = world.Now + TimeSpan.FromSeconds(converges ? 1.5 : 4);
            world.Run(() => world.Now >= end);
            Assert.Equal(StateFetchResult.None, world.Core.Result);
            world.MoveRoot(changed);
        }

        Assert.Equal(converges, world.Core.Status.Converges);
        if (!converges) Assert.Contains("does not converge", world.Core.Status.TimeLeft.Unknown);
    }

    [Fact]
    public void Time_remaining_is_accurate_within_a_third_after_ten_percent()
    {
        FetchWorld world = new(10, new TestState(10, 20_000, 0), new StateFetchOptions { ItemsMax = 32 }, "honest", "honest");
        TimeSpan begin = world.Now;
        List<(TimeSpan At, TimeLeft Left)> reported = [];
        world.Run(() =>
        {
            bool isDue = reported.Count == 0 || world.Now - reported[^1].At > TimeSpan.FromSeconds(2);
            if (isDue && world.Now > begin + TimeSpan.FromSeconds(4) && world.Core.Status.ShareDone > 0.1)
                reported.Add((world.Now, world.Core.Status.TimeLeft));
            return false;
        });
        Assert.True(reported.Count > 3, $"{reported.Count} in {world.Now - begin}");
        Assert.All(reported, t => Assert.True(t.Left.Low is not null && t.Left.High is not null, t.Left.Unknown));
        Assert.All(reported, t => Assert.InRange(
            (world.Now - t.At).TotalSeconds,
            (t.Left.Low!.Value.TotalSeconds * 0.67) - 1,
            (t.Left.High!.Value.TotalSeconds * 1.33) + 1));
    }
}
