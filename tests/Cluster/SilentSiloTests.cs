using System.Diagnostics;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>With default failure detection, a silo that loses its network is evicted quickly, and a slow silo is not.</summary>
/// <remarks>
/// Only the release run adds CPU load and checks the other silos, because a busy machine can delay them beyond a probe's timeout.
/// </remarks>
[Full(Part.Cluster)]
public sealed class SilentSiloTests
{
    private const int Silos = 3, Ranges = 24;

    /// <summary>Deadline for all calls to succeed again. The test prints the actual time.</summary>
    private static readonly TimeSpan Answered = TestTime.Deadline(25);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Silo_without_network_is_evicted_quickly_and_CPU_load_causes_no_eviction()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using SiloNetworks networks = await SiloNetworks.StartAsync(Silos);
        await using PostgresServer postgres = await PostgresServer.StartAsync(address: networks.HostAddress);
        await using Deployment deployment = await Deployment.StartAsync(
            postgres, new SampleBlocks(Ranges), peers: 0, Silos, networks: networks, isFast: false);
        string[] ranges = new string[Ranges];
        // so many that each silo has some
        for (int i = 0; i < Ranges; i++) ranges[i] = await deployment.PostAsync(first: i + 1);

        if (Rounds.AreMany)
        {
            await SaturateAsync(TimeSpan.FromSeconds(30));
            Assert.Empty(await deployment.SuspectsAsync());
        }

        long silent = TimeProvider.System.GetTimestamp();
        await networks.SilenceAsync(0);
        using CancellationTokenSource enough = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task<int> unready = Rounds.AreMany ? CountUnreadyAsync(deployment, enough.Token) : Task.FromResult(0);
        TimeSpan[] answered = await Task.WhenAll(ranges.Select(r => deployment.AnsweredAsync($"/v1/ranges/{r}", silent)));
        await enough.CancelAsync();

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"answered again after {answered.Max().TotalSeconds:F1} s; "
            + $"{answered.Count(a => a > TimeSpan.FromSeconds(1))} of {Ranges} ranges were at the silent silo");
        IReadOnlyList<string> suspects = await deployment.SuspectsAsync();
        Assert.Contains("silo-0", suspects);
        if (!Rounds.AreMany) return;

        Assert.Equal(0, await unready);
        Assert.Single(suspects);
        Assert.InRange(answered.Max(), TimeSpan.Zero, Answered);
    }

    /// <summary>Counts the failed readiness checks of the silos that are still connected.</summary>
    private static async Task<int> CountUnreadyAsync(Deployment deployment, CancellationToken stop)
    {
        int count = 0;
        while (!stop.IsCancellationRequested)
        {
            for (int silo = 1; silo < Silos; silo++)
            {
                if (!await deployment.IsReadyAsync(silo)) count++;
            }

            await Task.Delay(RetryAfter, Token);
        }

        return count;
    }

    /// <summary>Runs two busy loops per core.</summary>
    private static async Task SaturateAsync(TimeSpan time)
    {
        Process[] loops =
        [
            .. Enumerable.Range(0, 2 * Environment.ProcessorCount)
                .Select(_ => Process.Start("timeout", [$"{time.TotalSeconds:F0}", "sh", "-c", "while :; do :; done"]))
        ];
        foreach (Process loop in loops)
        {
            await loop.WaitForExitAsync(Token);
            loop.Dispose();
        }
    }
}
