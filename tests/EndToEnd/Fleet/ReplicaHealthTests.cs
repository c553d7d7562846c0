using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;
using static System.Net.HttpStatusCode;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Health checks of replicas that are broken in different ways. They share one service to save time.</summary>
[Full(Part.Program)]
[InProcess]
public sealed class ReplicaHealthTests
{
    [Fact]
    public async Task Health_check_matches_what_users_get_also_after_a_restart_of_the_service()
    {
        await using ReplicaFleet fleet = new();
        await fleet.StartAsync("closed", "hidden", "diverged", "locked", "foreign", "paused", "drained");
        await ReplicaFleet.AllAsync(
            ClosedPortFailsAsync(fleet), PortThatNeverRespondedIsIgnoredAsync(fleet), DeadBranchFailsAsync(fleet),
            RejectedCredentialsPassAsync(fleet), PortOfAnotherClientIsIgnoredAsync(fleet), FailoverAfterPauseAsync(fleet));
        (await fleet.NodesAsync("drain", "drained")).ExpectExit(0);

        await fleet.RestartServiceAsync(() => fleet["drained"].IsOpNodeUp = false);

        await fleet.UntilAsync(Health("closed"), ServiceUnavailable, "RPC port");
        await fleet.UntilAsync(Health("drained"), ServiceUnavailable, "drained");
        await fleet.UntilAsync("/v1/nodes/foreign", OK, "\"rpcPort\":\"mismatch\"");
        await fleet.UntilAsync("/v1/nodes/drained", OK, "\"failover\"");
        await fleet.UntilAsync("/v1/status", OK, "nodeDrained");
        Assert.Contains("RPC closed", (await fleet.NodesAsync("list")).Output, StringComparison.Ordinal);
        (await fleet.NodesAsync("undrain", "drained")).ExpectExit(0);
        fleet["closed"].Rpc.IsUp = true;
        await fleet.UntilAsync(Health("drained"), OK, "head is");
        await fleet.UntilAsync(Health("closed"), OK, "head is");
    }

    private static string Health(string node) => $"/v1/nodes/{node}/health?maxLag=5";

    private static async Task ClosedPortFailsAsync(ReplicaFleet fleet)
    {
        await fleet.UntilBlocksAsync(2);
        fleet["closed"].Rpc.IsUp = false;
        await fleet.UntilAsync(Health("closed"), ServiceUnavailable, "RPC port");
    }

    private static async Task PortThatNeverRespondedIsIgnoredAsync(ReplicaFleet fleet)
    {
        await fleet.ConfigureAsync("hidden", new Uri($"http://127.0.0.1:{FreePort.Find()}"));
        await fleet.UntilBlocksAsync(4);
        await fleet.UntilAsync(Health("hidden"), OK, "head is");
    }

    private static async Task DeadBranchFailsAsync(ReplicaFleet fleet)
    {
        fleet["diverged"].FollowsDeadBranch = true;
        await fleet.UntilAsync(Health("diverged"), ServiceUnavailable, "non-canonical");
    }

    private static async Task RejectedCredentialsPassAsync(ReplicaFleet fleet)
    {
        fleet["locked"].Engine.JwtSecret[0]++;
        await fleet.UntilBlocksAsync(8);
        await fleet.UntilAsync(Health("locked"), OK, "head is");
        await fleet.UntilAsync("/v1/nodes/locked", OK, "\"refusing\"");
        fleet["locked"].Engine.IsUp = false;
        await fleet.UntilAsync(Health("locked"), ServiceUnavailable);
    }

    private static async Task PortOfAnotherClientIsIgnoredAsync(ReplicaFleet fleet)
    {
        await fleet.ConfigureAsync("foreign", fleet.Chain.Rpc.Url);
        (await fleet.NodesAsync("pause", "foreign")).ExpectExit(0);
        fleet["foreign"].IsOpNodeUp = false;
        await fleet.UntilAsync("/v1/nodes/foreign", OK, "\"rpcPort\":\"mismatch\"");
        fleet["foreign"].Engine.JwtSecret[0]++;
        await fleet.UntilBlocksAsync(3);
        await fleet.UntilAsync(Health("foreign"), ServiceUnavailable, "s old");
    }

    private static async Task FailoverAfterPauseAsync(ReplicaFleet fleet)
    {
        (await fleet.NodesAsync("pause", "paused")).ExpectExit(0);
        fleet["paused"].IsOpNodeUp = false;
        (await fleet.NodesAsync("resume", "paused")).ExpectExit(0);
        await fleet.UntilAsync("/v1/nodes/paused", OK, "\"failover\"");
    }
}
