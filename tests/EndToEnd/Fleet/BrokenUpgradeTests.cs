using System.Net;
using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Rolling restarts whose script succeeds, but breaks the replica.</summary>
[Full(Part.Program)]
[InProcess]
public sealed class BrokenUpgradeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rolling_restart_stops_at_a_closed_RPC_port_a_dead_op_node_or_a_crashing_client()
    {
        await using ReplicaFleet fleet = new();
        await fleet.StartAsync("port", "driver", "crash", "next");
        string[] broken = ["port", "driver", "crash"];
        string[] options = ["--from-start", "--drain", "0s", "--min-available", "0", "--max-unavailable", "3"];
        string marker = fleet.PathOf("$OPSYNC_NODE");

        Task<Opsync.Result> upgrade = fleet.NodesAsync(
            "rolling-restart",
            [
                .. broken, "next", .. options, "--min-ready", "8s", "--progress-timeout", "5s", "--",
                "sh", "-c", $"touch {marker}; while [ -e {marker} ]; do sleep 0.1; done",
            ]);
        await TestTime.UntilAsync(
            () => Task.FromResult(broken.Select(fleet.PathOf).All(File.Exists) || upgrade.IsCompleted), static began => began);
        fleet["port"].Rpc.IsUp = false;
        fleet["driver"].IsOpNodeUp = false;
        while (!upgrade.IsCompleted)
        {
            fleet["crash"].Engine.IsUp = false;
            fleet["crash"].Engine.IsUp = true;
            foreach (string node in broken.Append("next")) File.Delete(fleet.PathOf(node));
            await fleet.UntilBlocksAsync(2);
        }

        JsonNode report = JsonNode.Parse(await fleet.Service.Http.GetStringAsync("/v1/fleet/turn", Token))!;
        Assert.Equal(
            "absent absent absent waiting", string.Join(' ', report["nodes"]!.AsArray().Select(static n => n!["stage"])));
        Assert.Contains("RPC port", (await upgrade).ExpectExit(1).Error, StringComparison.Ordinal);
        await fleet.UntilAsync("/v1/nodes/port/health?failOpen=true", HttpStatusCode.ServiceUnavailable, "RPC port");

        // An intact replica meets the same conditions.
        (await fleet.NodesAsync("rolling-restart", ["next", .. options, "--min-ready", "0s", "--", "true"])).ExpectExit(0);
    }
}
