using OpSync.Cluster.Kit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// A process that is stopped during a range sync awaits and stores in-flight responses, so the next process does not request them
/// again. A block that one peer does not have is first requested from another, because the lower blocks link through it.
/// </summary>
/// <remarks>
/// The wait has a limit of 3 s, so only the release run limits the repeated requests. <c>FetchDrainTests</c> checks the drain
/// without a time limit.
/// </remarks>
[Full(Part.Cluster)]
public sealed class StopTests(ClusterFixture fixture)
{
    /// <summary>Maximum number of blocks that a late response may leave unlinked. Without draining, it is about 100.</summary>
    private const int AgainMax = 8;

    [Fact]
    public async Task Process_restarted_after_SIGTERM_during_a_sync_refetches_no_durable_block()
    {
        const int step = 300;
        int stops = Rounds.Of(2, 4), blocks = 1_250 * stops;   // enough blocks even if the stops come late
        await using Deployment deployment = await Deployment.StartAsync(
            fixture.Postgres, new SampleBlocks(blocks), peers: 3, gapEvery: 8);
        string range = await deployment.PostAsync();
        List<int[]> askedBefore = [];
        List<HashSet<ulong>> durable = [];
        List<double> seconds = [];
        for (int stop = 1; stop <= stops; stop++)
        {
            await deployment.StoredAsync((long)stop * step);
            long started = TimeProvider.System.GetTimestamp();
            await deployment.Silos[0].StopAsync();
            seconds.Add(Math.Round(TimeProvider.System.GetElapsedTime(started).TotalSeconds, 1));
            durable.Add(await deployment.DurableAsync());
            Assert.InRange(durable[^1].Count, 1, blocks - 1);   // the stop came before the range completed
            askedBefore.Add([.. deployment.Asked().Select(static a => a.Length)]);
            await deployment.Silos[0].StartAsync();
        }

        deployment.Hurry();
        Assert.Equal("complete", (string?)(await deployment.EndAsync(range))["state"]);
        await deployment.AssertCompleteAsync();
        ulong[][] asked = deployment.Asked();
        int[] again = [.. askedBefore.Select(counts => Again(asked, counts))];
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{blocks} blocks, SIGTERM {stops} times: "
            + $"ended after {string.Join(' ', seconds)} s, fetched again {string.Join(' ', again)}");
        foreach ((int[] before, HashSet<ulong> stored) in askedBefore.Zip(durable))
            Assert.DoesNotContain(AskedAfter(asked, before), stored.Contains);

        if (Rounds.AreMany) Assert.All(again, static count => Assert.InRange(count, 0, AgainMax));
    }

    /// <summary>Counts the heights that were requested both before and after the stop.</summary>
    private static int Again(ulong[][] asked, int[] before)
    {
        HashSet<ulong> known = [.. asked.Zip(before, static (a, count) => a.Take(count)).SelectMany(static a => a)];
        return AskedAfter(asked, before).Distinct().Count(known.Contains);
    }

    private static IEnumerable<ulong> AskedAfter(ulong[][] asked, int[] before) =>
        asked.Zip(before, static (a, count) => a.Skip(count)).SelectMany(static a => a);
}
