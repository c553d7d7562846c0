using System.Diagnostics;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Sidecar;

/// <summary>Measures the sidecar's startup time and peak memory.</summary>
[Trait("Length", "Benchmark")]
public sealed class SidecarBenchmarks(ITestOutputHelper output)
{
    private const int Starts = 5;

    private static readonly TimeSpan LoadTime = TimeSpan.FromSeconds(15);

    [Fact(Explicit = true)]
    public async Task Sidecar_starts_within_a_second_and_stays_under_100_MiB()
    {
        using TempDirectory directory = new();
        await using LiveChain chain = await LiveChain.StartAsync(directory.Path);
        await using Service service = await chain.FollowAsync(directory["service"], "--source", $"{chain.SourceUrl}");
        List<long> startMilliseconds = [];
        long peakMebibytes = 0;
        for (int i = 1; i <= Starts; i++)
        {
            await using SidecarReplica replica = new(chain.Client.OpenRpcPort());
            Stopwatch watch = Stopwatch.StartNew();
            await replica.StartAsync("--gateway", service.Address);
            Assert.True(await replica.PassesAsync("/livez"));
            startMilliseconds.Add(watch.ElapsedMilliseconds);
            await replica.UntilStatusAsync();
            if (i < Starts) continue;

            output.WriteLine($"Memory before the load: {replica.Sidecar.MemoryPeak >> 20} MiB");
            int requests = 0;
            for (watch.Restart(); watch.Elapsed < LoadTime; requests += 3)
            {
                await Task.WhenAll(
                    replica.PassesAsync("/readyz"), replica.PassesAsync($"{replica.Metrics}"),
                    replica.CallAsync("optimism_syncStatus"));
            }

            peakMebibytes = replica.Sidecar.MemoryPeak >> 20;
            output.WriteLine($"Peak memory after {requests} requests in {LoadTime.TotalSeconds} s: {peakMebibytes} MiB");
        }

        startMilliseconds.Sort();
        output.WriteLine($"Start to first response: {string.Join(", ", startMilliseconds)} ms");
        Assert.InRange(startMilliseconds[Starts / 2], 0, 1_000);
        Assert.InRange(peakMebibytes, 0, 99);
    }
}
