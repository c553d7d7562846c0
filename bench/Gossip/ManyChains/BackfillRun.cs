using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Demo;
using OpSync.Demo.Samples;
using OpSync.Storage;
using OpSync.TestKit;
using static OpSync.Bench.Gossip.Measurement;

namespace OpSync.Bench.Gossip.ManyChains;

/// <summary>Measures an unlimited backfill from one peer: its CPU time, and another chain's delay.</summary>
/// <remarks>
/// <code>
/// backfilled chain   range 1, as a warm-up               range 2   range 3: CPU time
/// other chain                                idle delay  delay     halted
/// </code>
/// </remarks>
internal static class BackfillRun
{
    /// <summary>First argument of the peer's process.</summary>
    public const string PeerCommand = "backfill-peer";

    private const int Ranges = 3;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(5);

    public static Task ServeAsync(string directory, DemoRole role, SampleProfile profile) =>
        DemoPeer.RunAsync(SpecOf(profile), directory, role, default);

    /// <param name="blocks">Length of each range.</param>
    public static async Task RunAsync(int blocks, int[] clusterSizes, DemoRole role, SampleProfile profile, string[] programs)
    {
        using TempDirectory directory = new();
        await DemoChain.WriteAsync(directory["rollup.json"], directory["peer"], Ranges * blocks, profile, default);
        using ChildProcess peer = new(
            "dotnet", ["exec", ChildProcess.Benchmark, PeerCommand, directory["peer"], $"{role}", $"{profile}"]);
        JsonObject chain = new()
        {
            ["name"] = "old",
            ["rollup"] = directory["rollup.json"],
            ["anchors"] = await ReadAnchorsAsync(directory["peer"], SpecOf(profile), blocks),
            ["peers"] = new JsonArray(await peer.Output.ReadLineAsync()),
        };
        Console.WriteLine("| Program | Silos | Median delay: idle, backfill, ms | Blocks/s: beside the tip, alone "
            + "| CPU per block: silos, PostgreSQL, ms |");
        Console.WriteLine("|---|---|---|---|---|");
        foreach (string program in programs)
        {
            foreach (int silos in clusterSizes)
            {
                await using BenchCluster cluster = new(program, await PostgresServer.StartAsync(isDurable: true));
                DrivenChain other = await cluster.AddChainAsync(index: 3, blockMilliseconds: 250);
                await cluster.StartSilosAsync(
                    silos, [other.ToChainSettings(), chain.DeepClone()], containerMib: 0, "--p2p-peer-rate", "1000000");
                PrintLine($"| {program} | {silos} | {await MeasureAsync(cluster, other, blocks)} |");
            }
        }
    }

    private static ChainSpec SpecOf(SampleProfile profile) => new SampleChain(new SampleChainOptions { Profile = profile }).Spec;

    private static async Task<JsonArray> ReadAnchorsAsync(string directory, ChainSpec chain, int blocks)
    {
        await using DataDirectory store = DataDirectory.OpenReader(directory, ChainIdentity.Of(chain));
        JsonArray anchors = [];
        for (int last = blocks; last <= Ranges * blocks; last += blocks)
        {
            anchors.Add((JsonNode)$"{last}:{(await store.Blocks.GetCanonicalAsync((ulong)last, default))?.Hash}");
        }

        return anchors;
    }

    private static async Task<string> MeasureAsync(BenchCluster cluster, DrivenChain other, int blocks)
    {
        using HttpClient gateway = new() { BaseAddress = await cluster.StartGatewayAsync() };
        await FetchAsync(range: 1);
        await cluster.WaitForChainsAsync(static c => c.IsAtTip);
        other.Delays.Clear();
        await Task.Delay(IdleTime);
        double idleDelay = Median(other.Delays);

        other.Delays.Clear();
        double sharedRate = await FetchAsync(range: 2);
        await cluster.WaitForChainsAsync(static c => c.IsAtTip);
        double delay = Median(other.Delays);

        await other.HaltAsync();
        double silosBefore = SiloMilliseconds();
        TimeSpan postgresBefore = cluster.PostgresTime;
        double rate = await FetchAsync(range: 3);
        double siloCpu = (SiloMilliseconds() - silosBefore) / blocks;
        double postgresCpu = (cluster.PostgresTime - postgresBefore).TotalMilliseconds / blocks;
        return FormattableString.Invariant(
            $"{idleDelay:0.0}, {delay:0.0} | {sharedRate:0}, {rate:0} | {siloCpu:0.00}, {postgresCpu:0.00}");

        double SiloMilliseconds() => cluster.Silos.Sum(static s => s.ProcessorTime.TotalMilliseconds);

        // Returns the blocks per second.
        async Task<double> FetchAsync(int range)
        {
            Stopwatch time = Stopwatch.StartNew();
            using HttpResponseMessage posted = await gateway.PostAsJsonAsync(
                "/v1/ranges", new { chain = "old", first = ((range - 1) * blocks) + 1, last = range * blocks });
            JsonNode status = (await posted.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>())!;
            while ($"{status["state"]}" != "complete")
            {
                if (time.Elapsed > MeasuredProcess.PhaseTimeout) throw new IOException($"The range timed out: {status}");
                await cluster.PollAsync();
                status = (await gateway.GetFromJsonAsync<JsonNode>($"/v1/ranges/{status["id"]}"))!;
            }

            return blocks / time.Elapsed.TotalSeconds;
        }
    }
}
