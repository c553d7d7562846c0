using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.SiloKit;
using OpSync.Sync.Ranges;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>Reordered calls, lost one-way calls and deactivation between turns must cause no lasting harm.</summary>
public sealed class HostileTests
{
    private const ulong First = 1, Last = 600;

    [Fact]
    public async Task Range_completes_under_injected_call_faults_and_leaks_no_memory()
    {
        int[] seeds = [.. Enumerable.Range(1, Rounds.Of(2, 20)).Select(n => n + Seeds.Shift)];
        await Parallel.ForEachAsync(
            seeds, new ParallelOptions { MaxDegreeOfParallelism = 3 }, async (seed, _) => await FillAsync(seed));
    }

    private static async Task FillAsync(int seed)
    {
        ShiftedTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
        {
            Time = time,
            Hostile = seed,
            Ranges = new RangeSyncOptions
            {
                NobodyHasRetry = TimeSpan.FromMilliseconds(200),
                PromoteRepeat = TimeSpan.FromMilliseconds(500),
                ReplyLost = TimeSpan.FromSeconds(3),
            },
        });
        ScriptedPeer[] innocent =
        [
            ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2"),
            ScriptedPeer.Lacking("lacking", static number => number % 3 == 0)
        ];
        ScriptedPeer[] maliciousPeers = [ScriptedPeer.Malformed("malformed"), ScriptedPeer.Wrong("wrong")];
        foreach (ScriptedPeer peer in innocent.Concat(maliciousPeers)) await world.IntroduceAsync(peer);

        RangeReport report = await world.EndAsync(await world.PostAsync(First, Last));

        Assert.True(report.State == RangeState.Complete, $"Seed {seed}: {report.State}, {report.StallText}");
        await world.AssertHoldsAsync(First, Last);
        Assert.Equal((long)(Last - First + 1), await world.Store.CountAsync(CancellationToken.None));
        Assert.All(world.ScriptedPeers.Log, asked => Assert.InRange(asked.Number, First, Last));
        foreach (ScriptedPeer peer in innocent)
        {
            PeerReport reported = await world.Peer(peer.Id).GetReport();
            Assert.Equal((0, 0), (reported.Malformed, reported.Rejected));
        }

        // Blocks orphaned in a quarantine are released after its idle timeout.
        await SiloWorld.UntilAsync(
            async () =>
            {
                time.Skip(TimeSpan.FromMinutes(6));
                await world.Silos.CollectIdleAsync();
                return world.BudgetUsed == 0;
            },
            () => $"Seed {seed}: {world.BudgetUsed} bytes are still accounted.");
    }
}
