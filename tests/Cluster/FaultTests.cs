using System.Text.Json;
using OpSync.Cluster.Kit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// Syncs ranges while silos are killed, stopped and frozen and the database is unavailable. Prints one line of JSON with the
/// stall caused by each fault and the number of blocks fetched twice.
/// </summary>
[Full(Part.Cluster)]
public sealed class FaultTests(ClusterFixture fixture)
{
    /// <summary>
    /// Each fault interrupts a range of its own. The other silos continue while one restarts, so a single range would complete
    /// before the last faults on a slow machine.
    /// </summary>
    private const int BlocksPerFault = 800;

    /// <summary>Number of blocks of a range that are durable before its fault is injected.</summary>
    private const int BlocksBeforeFault = 50;

    /// <summary>How long a silo is frozen: longer than the other silos need to declare it dead.</summary>
    private static readonly TimeSpan FreezeTime = TimeSpan.FromSeconds(12);

    private Action _ended = static () => { };

    [Fact]
    public async Task Range_completes_despite_killed_stopped_and_frozen_silos_and_database_outages()
    {
        Func<Member, (string, Func<Task>)>[] plan =
        [
            silo => ("SIGKILL", () => RestartAsync(silo, silo.KillAsync)),
            silo => ("SIGTERM", () => RestartAsync(silo, () => TerminateAsync(silo))),
            silo => ("SIGSTOP", () => FreezeAsync(silo)),
            _ => ("database restart", () => RestartDatabaseAsync(crash: false)),
            _ => ("database crash", () => RestartDatabaseAsync(crash: true)),
            _ => ("database freeze", FreezeDatabaseAsync),
        ];
        int rounds = plan.Length * Rounds.Of(1, 3), blocks = rounds * BlocksPerFault;

        // Fast failover evicts live silos on a busy machine, so only the release run uses it.
        await using Deployment deployment = await Deployment.StartAsync(
            fixture.Postgres, new SampleBlocks(blocks), peers: 3, silos: 3, isFast: Rounds.AreMany);
        long started = TimeProvider.System.GetTimestamp();
        List<Fault> faults = [];
        for (int i = 0; i < rounds; i++)
        {
            int stored = i * BlocksPerFault, goal = stored + BlocksPerFault;
            await ReviveAsync(deployment);
            string range = await deployment.PostAsync(first: blocks - goal + 1);
            await deployment.StoredAsync(stored + BlocksBeforeFault);
            Member silo = deployment.Silos[i % deployment.Silos.Count];
            faults.Add(await StallAsync(deployment, range, goal, plan[i % plan.Length](silo)));
            Assert.Equal("complete", (string?)(await deployment.EndAsync(range))["state"]);
        }

        TimeSpan took = TimeProvider.System.GetElapsedTime(started);
        await deployment.AssertCompleteAsync();
        ulong[] asked = [.. deployment.Asked().SelectMany(a => a)];
        int distinct = asked.Distinct().Count();
        Assert.Equal(blocks, distinct);
        TestContext.Current.TestOutputHelper!.WriteLine(JsonSerializer.Serialize(new
        {
            silos = deployment.Silos.Count,
            blocks,
            seconds = Math.Round(took.TotalSeconds, 1),
            faults,
            fetchedTwice = asked.Length - distinct,
            askedByTwo = deployment.Peers.Sum(p => p.AskedByTwo),
        }));
    }

    private static async Task ReviveAsync(Deployment deployment)
    {
        foreach (Member silo in deployment.Silos) await silo.ReviveAsync();
    }

    /// <summary>
    /// The exit code depends on the 10 s shutdown timeout, which this test does not assert. The range must complete either way.
    /// </summary>
    private static async Task TerminateAsync(Member silo)
    {
        int exitCode = await silo.TerminateAsync();
        Assert.True(exitCode is 0 or Member.TimedOut, $"Exit code {exitCode}:\n{silo.Said}");
    }

    private async Task RestartAsync(Member silo, Func<Task> end)
    {
        await end();
        _ended();
        await silo.StartAsync(tries: 3);   // with fast failover, a silo that starts slowly may be declared dead
    }

    private static async Task FreezeAsync(Member silo)
    {
        await silo.FreezeAsync();
        await Task.Delay(FreezeTime, TestContext.Current.CancellationToken);
        await silo.ThawAsync();
    }

    private async Task RestartDatabaseAsync(bool crash)
    {
        await fixture.Postgres.StopAsync(crash);
        await fixture.Postgres.StartAgainAsync();
    }

    /// <summary>Freezes the database for longer than the command timeout.</summary>
    private async Task FreezeDatabaseAsync()
    {
        await fixture.Postgres.FreezeAsync(on: true);
        await Task.Delay(TimeSpan.FromSeconds(20), TestContext.Current.CancellationToken);
        await fixture.Postgres.FreezeAsync(on: false);
    }

    /// <summary>Measures the longest time without a new durable block between the fault and the end of the range.</summary>
    private async Task<Fault> StallAsync(Deployment deployment, string range, int goal, (string Signal, Func<Task> Do) what)
    {
        ulong[][] before = deployment.Asked();
        _ended = () => before = deployment.Asked();   // include the requests that the process sent while stopping
        long last = TimeProvider.System.GetTimestamp(), count = await deployment.CountAsync();
        TimeSpan longest = TimeSpan.Zero;
        Task fault = what.Do();
        while (count < goal)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Rounds.Of(100, 10)), TestContext.Current.CancellationToken);
            long now = await CountAsync(deployment) ?? count;
            if (TimeProvider.System.GetElapsedTime(last) is var gap && gap > longest) longest = gap;
            if (gap > TestTime.Max) Assert.Fail($"{what.Signal}: no block in {gap}\n{await deployment.DescribeAsync(range)}");
            if (now > count) last = TimeProvider.System.GetTimestamp();
            count = now;
            if (fault.IsFaulted) break;
            if (fault.IsCompleted) await ReviveAsync(deployment);
        }

        await fault;
        HashSet<ulong> known = [.. before.SelectMany(a => a)];
        int again = deployment.Asked().Zip(before, (asked, earlier) => asked.Skip(earlier.Length))
            .SelectMany(a => a).Count(known.Contains);
        return new Fault(what.Signal, (long)longest.TotalMilliseconds, again);
    }

    /// <summary>Null while the database cannot be reached.</summary>
    private static async Task<long?> CountAsync(Deployment deployment)
    {
        try
        {
            return await deployment.CountAsync();
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>An injected fault and its cost.</summary>
    /// <param name="Signal">The kind of fault.</param>
    /// <param name="StalledMilliseconds">Longest time without a new durable block.</param>
    /// <param name="FetchedAgain">
    /// Number of requested heights that were already requested before the fault, or before the process exited if the fault ends
    /// it.
    /// </param>
    private sealed record Fault(string Signal, long StalledMilliseconds, int FetchedAgain);
}
