using OpSync.Cluster.Kit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>Measures how long gateway callers wait while silos leave and join, with default failure detection.</summary>
[Full(Part.Cluster)]
public sealed class LostSilosTests(ClusterFixture fixture)
{
    private const int Silos = 3, Ranges = 24, Blocks = 3_000;

    /// <summary>
    /// Deadline for all calls to succeed again after two of three silos are lost. The test prints the actual time.
    /// </summary>
    private static readonly TimeSpan Answered = TestTime.Deadline(40);

    /// <summary>
    /// Maximum wait of a caller while a silo joins, and the time after which the join is complete. The limit is below the delay
    /// of a call to a dead silo.
    /// </summary>
    private static readonly TimeSpan Waited = TestTime.Deadline(10), s_settled = TimeSpan.FromSeconds(5);

    /// <summary>High enough that work remains when the silos are killed and when they are declared dead.</summary>
    private static readonly TimeSpan Latency = TimeSpan.FromSeconds(3);

    /// <summary>Maximum number of requests for one block during the failover.</summary>
    private const int AskedMax = 10;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Last_of_three_silos_takes_over_with_at_most_10_requests_per_block_during_failover()
    {
        await using Deployment deployment = await Deployment.StartAsync(
            fixture.Postgres, new SampleBlocks(Blocks), peers: 3, Silos, isFast: false);
        foreach (RecordingPeer peer in deployment.Peers) peer.Latency = Latency;
        string[] ranges = new string[Ranges];
        for (int i = 0; i < Ranges; i++) ranges[i] = await deployment.PostAsync(first: i + 1);   // each silo has some
        await deployment.StoredAsync(100);

        long lost = TimeProvider.System.GetTimestamp();
        ulong[][] before = deployment.Asked();
        await Task.WhenAll(deployment.Silos[0].KillAsync(), deployment.Silos[1].KillAsync());
        TimeSpan[] answered = await Task.WhenAll(ranges.Select(r => deployment.AnsweredAsync($"/v1/ranges/{r}", lost)));
        int most = deployment.Asked().Zip(before, static (asked, earlier) => asked.Skip(earlier.Length))
            .SelectMany(static a => a).CountBy(static n => n).Select(static c => c.Value).DefaultIfEmpty().Max();

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"answered again after {answered.Max().TotalSeconds:F1} s; no block was asked for more than {most} times");
        deployment.Hurry();
        Assert.Equal("complete", (string?)(await deployment.EndAsync(ranges[0]))["state"]);
        await deployment.AssertCompleteAsync();
        Assert.InRange(answered.Max(), TimeSpan.Zero, Answered);
        Assert.InRange(most, 0, AskedMax);
    }

    [Fact]
    public async Task Gateway_callers_are_served_while_a_silo_rejoins()
    {
        SampleBlocks blocks = new(Silos * 100);
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, blocks, peers: 1, Silos, isFast: false);
        deployment.Hurry();
        await deployment.EndAsync(await deployment.PostAsync());
        string block = $"/v1/chains/{blocks.Spec.ChainId}/blocks/";
        string[] paths = [.. Enumerable.Range(1, Ranges).Select(n => $"{block}{n}?format=json"), "/v1/status"];
        List<double> stops = [], waits = [];
        foreach (Member silo in deployment.Silos.Take(Rounds.Of(1, Silos)))
        {
            long started = TimeProvider.System.GetTimestamp();
            await silo.StopAsync();
            stops.Add(Math.Round(TimeProvider.System.GetElapsedTime(started).TotalSeconds, 1));
            using CancellationTokenSource enough = CancellationTokenSource.CreateLinkedTokenSource(Token);
            Task<TimeSpan[]> longest = Task.WhenAll(paths.Select(p => WatchAsync(deployment, p, enough.Token)));
            await silo.StartAsync();
            await Task.Delay(s_settled, Token);
            await enough.CancelAsync();
            waits.Add(Math.Round((await longest).Max().TotalSeconds, 1));
        }

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"stopped within {string.Join(' ', stops)} s; longest wait for an answer {string.Join(' ', waits)} s");
        Assert.All(waits, static w => Assert.InRange(w, 0, Waited.TotalSeconds));
    }

    /// <summary>Returns the longest time that a caller waited for a response.</summary>
    private static async Task<TimeSpan> WatchAsync(Deployment deployment, string path, CancellationToken stop)
    {
        TimeSpan most = TimeSpan.Zero;
        while (!stop.IsCancellationRequested)
        {
            TimeSpan took = await deployment.AnsweredAsync(path, TimeProvider.System.GetTimestamp());
            if (took > most) most = took;
            await Task.Delay(TimeSpan.FromMilliseconds(100), CancellationToken.None);
        }

        return most;
    }
}
