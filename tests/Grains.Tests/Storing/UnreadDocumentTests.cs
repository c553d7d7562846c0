using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Restarts;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>A service runs with a wrong identity key, which is then restored.</summary>
public sealed class UnreadDocumentTests
{
    private readonly NodeSetup _setup = new()
    {
        ChainId = TestChain.Id,
        Kind = NodeKind.Engine,
        Url = $"http://127.0.0.1:{FreePort.Find()}/",
        JwtSecret = [.. Enumerable.Repeat((byte)3, 32)],
    };

    [Fact]
    public async Task Reminder_with_a_wrong_key_keeps_the_node_listed_and_its_settings_stored()
    {
        NodeOverrides? restored = await RunWithWrongKeyAsync(static async node =>
        {
            await node.AsReference<IRemindable>().ReceiveReminder("node", default);
            Assert.Equal(NodeState.Stopped, (await node.GetReport())?.State);
        });

        Assert.Equal(_setup.JwtSecret, restored?.Setup.JwtSecret);
    }

    [Fact]
    public async Task Node_that_the_configuration_sets_up_with_a_wrong_key_is_paused_again_with_the_right_key()
    {
        NodeOverrides? restored = await RunWithWrongKeyAsync(node => node.Configure(_setup with { IsConfigured = true }));

        Assert.True(restored?.IsPaused);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Node_that_the_configuration_sets_up_with_a_wrong_key_is_paused_only_if_it_was(bool isPaused) =>
        RunWithWrongKeyAsync(
            async node => Assert.Equal(
                isPaused, (await node.Configure(_setup with { IsConfigured = true })).State == NodeState.Paused),
            isPaused);

    [Fact]
    public async Task Node_that_is_paused_with_a_wrong_key_stays_paused_with_the_right_key()
    {
        NodeOverrides? restored = await RunWithWrongKeyAsync(
            async node =>
            {
                await node.Configure(_setup with { IsConfigured = true });
                await node.Pause(true);
            },
            isPaused: false);

        Assert.True(restored?.IsPaused);
    }

    [Fact]
    public Task Pause_follows_its_client_to_another_name_with_a_wrong_key() => RunWithWrongKeyAsync(async node =>
    {
        NodeAssignment locked = await node.GetAssignment();
        ClientAssignmentPlanner planner = new(
            new FleetDocument(), new Dictionary<string, string?> { ["replica"] = null, ["renamed"] = _setup.GetClientKey() },
            new Dictionary<string, NodeAssignment>
            {
                ["replica"] = locked,
                ["renamed"] = new(new ClientDecisions(), IsPending: false, IsRemovable: false),
            });

        // The locked node may be a command's, so it is left as it is.
        PendingAssignment assignment = Assert.Single(planner.Plan()!.Assignments!);
        Assert.Equal(("renamed", true), (assignment.Name, assignment.Decisions.IsPaused));
    });

    [Fact]
    public void Client_key_does_not_depend_on_the_credentials_of_the_URL() => Assert.Equal(
        (_setup with { Url = "http://node:8551/" }).GetClientKey(),
        (_setup with { Url = "http://user:password@node:8551/" }).GetClientKey());

    [Fact]
    public async Task Node_that_is_removed_with_a_wrong_key_does_not_return() =>
        Assert.Null(await RunWithWrongKeyAsync(static node => node.Remove()));

    private async Task<NodeOverrides?> RunWithWrongKeyAsync(Func<INodeGrain, Task> action, bool isPaused = true)
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        INodeGrain node = world.Grains.GetNode("replica");
        await node.Configure(_setup);
        await node.Pause(isPaused);
        await world.Silos.DeactivateAsync(node);

        WorldOptions wrongKey = new() { SecretKey = [.. Enumerable.Repeat((byte)7, 32)] };
        await using (SiloWorld locked = await world.StartBesideAsync(wrongKey))
        {
            await action(locked.Grains.GetNode("replica"));
        }

        return await node.GetOverrides();
    }
}
