using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Blocks;

/// <summary>A killed sync resumes where it stopped.</summary>
public sealed class KillTests(SharedChains chains)
{
    [Long]
    [Fact]
    public async Task Repeatedly_killed_sync_completes_and_refetches_no_durable_block()
    {
        int kills = Rounds.Of(3, 8);
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        string[] sync = chain.Sync(temp["target"]);

        long stored = 0;
        for (int kill = 0; kill < kills; kill++)
        {
            // slow enough not to finish even if the kill comes late
            using Process process = Opsync.Start([.. sync, "--peer-rate", "50"]);
            long reached = await StoreWatch.UntilAsync(temp["target"], stored + 60, process);
            process.Kill();
            await process.WaitForExitAsync(TestContext.Current.CancellationToken);
            long after = await StoreWatch.CountAsync(temp["target"]);
            Assert.True(after >= reached, $"{reached} blocks were durable before the kill, {after} after it");
            stored = after;
        }

        JsonObject json = (await Opsync.RunAsync([.. sync, "--peer-rate", "5000"])).ExpectExit(0).Json;
        long blocks = (long)chain.Last;
        Assert.Equal(blocks, (long)json["stored"]!);
        Assert.True(stored < blocks, "the kills came too late to show anything");
        long requests = (long)json["peers"]!.AsArray().Single()!["ok"]!;
        // This run requests no durable block again. Late responses can use the whole budget of HedgingPolicy, 5% plus 25
        // requests, which is less than half the number of durable blocks.
        Assert.InRange(requests, 1, ((blocks - stored) * 1.05) + 25);
        (await Opsync.RunAsync(["blocks", "verify", .. chain.Names, "--data-dir", temp["target"], "--anchor", chain.Anchor]))
            .ExpectExit(0);
    }
}
