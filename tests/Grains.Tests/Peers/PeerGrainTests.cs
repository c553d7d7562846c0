using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Peers;

/// <summary>Integration of a peer grain with its silo's components.</summary>
public sealed class PeerGrainTests
{
    [Fact]
    public async Task Canceled_request_frees_exactly_its_slot_before_its_task_has_ended()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        TaskCompletionSource<PeerAnswer> response = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int received = 0;
        ScriptedPeer peer = new("peer", (_, _) =>
        {
            Interlocked.Increment(ref received);
            return response.Task;
        });
        await world.AddAsync(peer);
        FetchBatch batch = PeerMessages.Order(1, 2, 3, 4, 5);
        int limit = new PeerPolicyOptions().InFlightStart;
        Assert.Equal(limit, (await world.Peer("peer").Fetch(batch)).Accepted);
        await UntilReceivedAsync(limit);

        await world.Peer("peer").CancelRequests(batch.Range, [1]);

        Assert.Equal(1, (await world.Peer("peer").Fetch(PeerMessages.Order(6, 7))).Accepted);
        await UntilReceivedAsync(limit + 1);
        response.SetResult(new PeerAnswer(null, FetchOutcome.OurFault));
        Assert.Equal(limit, peer.InFlightMost);

        Task UntilReceivedAsync(int count) =>
            TestTime.UntilAsync(() => Task.FromResult(Volatile.Read(ref received)), n => n == count);
    }

    [Fact]
    public async Task Ban_is_enforced_after_a_restart_before_the_peer_grain_is_called()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("lying"), ScriptedPeer.Honest("friend"));
        for (ulong number = 1; number <= 3; number++) await world.Peer("lying").ReportHashMismatch(PeerMessages.Lie(number));
        await UntilBannedAsync(world, "lying");
        int before = world.ScriptedPeers.Links.Length;

        await world.KillAsync();
        await world.StartSiloAsync();

        await SiloWorld.UntilAsync(
            () => Task.FromResult(world.ScriptedPeers.Links[before..].Contains(("lying", "banned"))),
            "The links do not know of the ban.");
        Assert.DoesNotContain(world.ScriptedPeers.Links[before..], l => l.Peer == "friend");
        PeerReport report = await world.Peer("lying").GetReport();
        Assert.Equal((true, false, "banned"), (report.BannedUntil is not null, report.Connected, report.Problem));
    }

    [Fact]
    public async Task Ban_is_enforced_after_a_restart_while_the_cluster_blocklist_is_unreadable()
    {
        bool isUnreadable = false;
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Services = services => WatchedCluster.AddTo(services, () => isUnreadable) });
        await world.Peer("stranger").Block(null);
        await UntilBannedAsync(world, "stranger");
        int before = world.ScriptedPeers.Links.Length;

        await world.KillAsync();
        isUnreadable = true;
        await world.StartSiloAsync();

        Assert.Contains(("stranger", "banned"), world.ScriptedPeers.Links[before..]);
    }

    [Fact]
    public async Task Blocks_that_arrive_after_the_timeout_are_stored_not_refetched_and_end_the_cooldown()
    {
        FakeTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Time = time, RepliesTimeOut = true, Peers = new PeerPolicyOptions { LearnsRate = false } });
        ScriptedPeer peer = ScriptedPeer.Honest("peer").Held();
        await world.AddAsync(peer);

        // A fast first response, from which the peer's timeout is derived.
        await world.Peer("peer")
            .Report(new OutcomeBatch(
                [new CompletedRequest(FetchOutcome.Good, 10, TimeSpan.FromMilliseconds(5))], Guid.NewGuid(), 1));
        string range = await world.PostAsync(6, 8);
        await SiloWorld.UntilAsync(() => Task.FromResult(world.ScriptedPeers.Log.Length == 3), "Not everything was asked.");
        await AdvanceUntilAsync(
            time, TimeSpan.FromMilliseconds(100), () => Task.FromResult(peer.Open == 0), "Nothing timed out.");

        // Advance in small steps from here on, so that the cooldown does not simply expire.
        TimeSpan step = TimeSpan.FromMilliseconds(1);
        await AdvanceUntilAsync(time, step, async () => (await world.Peer("peer").GetReport()).Timeouts == 3, "No timeouts.");
        PeerReport report = await world.Peer("peer").GetReport();
        Assert.Equal((1L, 0), (report.Ok, report.InFlight));
        DateTimeOffset rested = Assert.NotNull(report.RestingUntil);

        peer.LetGo();
        await AdvanceUntilAsync(
            time, step, async () => (await world.Range(range).GetReport()).State >= RangeState.Complete,
            "The range does not end.");

        await world.AssertHoldsAsync(6, 8);
        Assert.Empty(world.ScriptedPeers.AskedTwice());
        await AdvanceUntilAsync(
            time, step, async () => (await world.Peer("peer").GetReport()).RestingUntil is null, "It rests on.");
        Assert.True(time.GetUtcNow() < rested, "Its rest had to run out.");
        report = await world.Peer("peer").GetReport();
        Assert.Equal((4L, 3L), (report.Ok, report.Timeouts));   // late but valid
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Peer_uses_the_silos_reloaded_rate_limit()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("peer"));

        foreach (IServiceProvider silo in world.Silos.Services)
        {
            ReloadableOptions<SiloSettings> settings = silo.GetRequiredService<ReloadableOptions<SiloSettings>>();
            settings.Publish(settings.CurrentValue with { Peers = new PeerPolicyOptions { Rate = 7, LearnsRate = false } });
        }

        await SiloWorld.UntilAsync(
            async () => (await world.Peer("peer").GetReport()).Rate == 7, "The peer keeps its former rate.");
    }

    private static Task AdvanceUntilAsync(FakeTime time, TimeSpan step, Func<Task<bool>> condition, string problem) =>
        SiloWorld.UntilAsync(
            async () =>
            {
                time.Advance(step);
                return await condition();
            },
            problem);

    private static Task UntilBannedAsync(SiloWorld world, params string[] expected)
    {
        ChainReport? report = null;
        return SiloWorld.UntilAsync(
            async () => (report = await world.Chain.GetReport()).BannedPeerIds.SequenceEqual(expected),
            () => $"Banned: {string.Join(", ", report!.BannedPeerIds)}");
    }
}
