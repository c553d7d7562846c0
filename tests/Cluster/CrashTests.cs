using System.Text.Json.Nodes;
using OpSync.Cluster.Kit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// Kills a single process on PostgreSQL during a sync. Acknowledged blocks must survive and must not be fetched again.
/// </summary>
[Full(Part.Cluster)]
public sealed class CrashTests(ClusterFixture fixture)
{
    [Fact]
    public async Task Repeatedly_killed_process_loses_no_acknowledged_block_and_refetches_no_durable_one()
    {
        const int step = 270;
        int kills = Rounds.Of(3, 10), blocks = 600 * (kills + 1);   // enough blocks even if the kills come late
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, new SampleBlocks(blocks), peers: 3);
        Member process = deployment.Silos[0];
        Assert.Equal([deployment.HttpPort], process.Ports);   // a single process needs no Orleans ports
        RecordingPeer blocked = deployment.Peers[2];
        await deployment.SendAsync($"/v1/peers/{blocked.PeerId}/block");
        string range = await deployment.PostAsync();
        List<(int[] AskedBefore, HashSet<ulong> Durable)> lives = [];
        for (int kill = 1; kill <= kills; kill++)
        {
            await deployment.StoredAsync((long)kill * step);
            long acknowledged = (long)(await deployment.GetAsync($"/v1/ranges/{range}"))["stored"]!;
            await process.KillAsync();
            HashSet<ulong> durable = await deployment.DurableAsync();
            // nothing acknowledged is lost, and the kill was not too late
            Assert.InRange(durable.Count, acknowledged, blocks - 1);
            lives.Add(([.. deployment.Asked().Select(a => a.Length)], durable));
            await process.StartAsync();
            JsonNode after = await deployment.GetAsync($"/v1/ranges/{range}");
            Assert.Equal("running", (string?)after["state"]);
            Assert.Equal("blocked", (string?)(await deployment.GetAsync($"/v1/peers/{blocked.PeerId}"))["state"]);
        }

        deployment.Hurry();
        JsonNode done = await deployment.EndAsync(range);
        Assert.Equal(("complete", (long)blocks), ((string?)done["state"], (long)done["stored"]!));
        await deployment.AssertCompleteAsync();
        Assert.Empty(blocked.Asked);
        foreach ((int[] before, HashSet<ulong> durable) in lives)
        {
            ulong[] later = [.. deployment.Asked().Zip(before, (asked, count) => asked.Skip(count)).SelectMany(a => a)];
            Assert.DoesNotContain(later, durable.Contains);
        }

        int asked = deployment.Asked().Sum(a => a.Length);
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{kills} kills, {blocks} blocks, {asked} requests: "
            + $"{asked - blocks} blocks were in flight, quarantined or not yet durable.");
    }
}
