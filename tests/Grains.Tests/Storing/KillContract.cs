using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>The silo is killed abruptly, and the next one has only what was persisted.</summary>
public abstract class KillContract
{
    private const ulong First = 1, Last = 600;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts a simulation on the storage backend under test.</summary>
    private protected abstract Task<SiloWorld> StartAsync(WorldOptions options);

    [Fact]
    public async Task Killed_silo_resumes_automatically_and_refetches_no_durable_block()
    {
        for (int round = 1; round <= Rounds.Of(2, 20); round++) await KillAndContinueAsync(round);
    }

    [Fact]
    public async Task Ban_is_persisted_immediately_and_the_score_decays_while_the_process_is_down()
    {
        ShiftedTime time = new();
        await using SiloWorld world = await StartAsync(new WorldOptions { Time = time });
        await world.AddAsync(ScriptedPeer.Honest("lying"));
        for (ulong number = 1; number <= 3; number++) await world.Peer("lying").ReportHashMismatch(PeerMessages.Lie(number));
        PeerReport before = await world.Peer("lying").GetReport();
        Assert.NotNull(before.BannedUntil);

        await world.KillAsync();
        int dials = world.ScriptedPeers.Links.Count(l => l.What == "connect");
        await world.StartSiloAsync();
        PeerReport after = await world.Peer("lying").GetReport();
        Assert.Equal(before.BannedUntil!.Value, after.BannedUntil!.Value, TimeSpan.FromMilliseconds(1));
        Assert.Equal((3L, false), (after.Rejected, after.Connected));
        Assert.Equal(-60, after.Score, 0.1);
        Assert.Equal(RefusalReason.Banned, (await world.Peer("lying").Fetch(PeerMessages.Order(1))).Reason);

        // A banned peer is not dialed.
        Assert.Equal(dials, world.ScriptedPeers.Links.Count(l => l.What == "connect"));

        await world.KillAsync();
        time.Skip(TimeSpan.FromHours(6));
        await world.StartSiloAsync();
        PeerReport later = await world.Peer("lying").GetReport();
        Assert.Null(later.BannedUntil);
        Assert.Equal(-30, later.Score, 0.1);
    }

    private async Task KillAndContinueAsync(int round)
    {
        Random random = Seeds.Create(round);
        await using SiloWorld world = await StartAsync(
            new WorldOptions { Peers = new PeerPolicyOptions { Rate = 200, Burst = 60, LearnsRate = false } });
        ScriptedPeer[] peers =
        [
            ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2"),
            ScriptedPeer.Slow("slow", TimeSpan.FromMilliseconds(5))
        ];
        ResponseGate tap = new(Last - 300);   // enough for the first kill, but too few to complete the range
        foreach (ScriptedPeer peer in peers) peer.Tap = tap;
        await world.AddAsync(peers);
        string range = await world.PostAsync(First, Last);

        List<(int AskedBefore, HashSet<ulong> Durable)> lives = [];
        for (int kill = 0; kill < 3; kill++)
        {
            int enough = random.Next(1, 150);
            await world.UntilAsync(range, r => world.Store.Durable.Count >= enough || r.State == RangeState.Complete);
            TestStore store = world.Store;
            await world.KillAsync();
            HashSet<ulong> acknowledged = [.. store.Durable.Keys];   // snapshot here: an in-flight commit may return later
            int asked = world.ScriptedPeers.Log.Length;
            tap.Open(Last);

            // Every block that the killed run committed must be present. There may be more, from a commit that returned too late.
            HashSet<ulong> durable = [];
            await world.StartSiloAsync(async found =>
            {
                foreach (BlockRun island in await found.GetRunsAsync(new BlockRange(First, Last), TrustRank.Configured, Token))
                {
                    for (ulong number = island.Range.First; number <= island.Range.Last; number++) durable.Add(number);
                }
            });
            Assert.Subset(durable, acknowledged);
            lives.Add((asked, durable));
        }

        RangeReport report = await world.EndAsync(range);
        Assert.True(report.State == RangeState.Complete, $"{Seeds.Describe(round)}: {report.State}");
        await world.AssertHoldsAsync(First, Last);
        Asked[] log = world.ScriptedPeers.Log;
        foreach ((int askedBefore, HashSet<ulong> durable) in lives)
            Assert.DoesNotContain(log.Skip(askedBefore), a => durable.Contains(a.Number));
        Assert.InRange(lives[0].Durable.Count, 1, (int)Last - 1);
        await world.BudgetReturnsAsync();
    }
}
