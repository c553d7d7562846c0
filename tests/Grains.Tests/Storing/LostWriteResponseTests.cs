using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Grains.Tests.Modules.Fleet;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Orleans.Storage;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>A command's write commits, but its response is lost. The operator then reverses the command.</summary>
public sealed class LostWriteResponseTests
{
    private const string Name = "replica";

    /// <summary>Name of the state whose next write loses its response.</summary>
    private volatile string? _losing;

    [Fact]
    public async Task Resume_after_a_pause_with_an_unknown_outcome_survives_a_restart()
    {
        await using SiloWorld world = await StartAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        DateTimeOffset until = TimeProvider.System.GetUtcNow().AddHours(1);

        _losing = "node";
        await Assert.ThrowsAsync<OrleansException>(() => world.Grains.GetNode(Name).PauseWithFleet(until, "maintenance"));
        await RepeatAndRestartAsync(world, () => world.Grains.GetNode(Name).ResumeWithFleet());

        INodeGrain node = await NodeFixture.FeedAsync(world, engine, "http", Name);
        Assert.NotEqual(NodeState.Paused, (await node.GetReport())!.State);
    }

    [Fact]
    public async Task Removal_after_an_addition_with_an_unknown_outcome_survives_a_restart()
    {
        await using SiloWorld world = await StartAsync();

        _losing = "nodebook";
        await Assert.ThrowsAsync<OrleansException>(() => world.Grains.GetNodeRegistry().Add(Name));
        await RepeatAndRestartAsync(world, () => world.Grains.GetNodeRegistry().Remove(Name));

        Assert.Empty(await world.Grains.GetNodeRegistry().List());
    }

    private static async Task RepeatAndRestartAsync(SiloWorld world, Func<Task> command)
    {
        await SiloWorld.UntilAsync(async () => await Record.ExceptionAsync(command) is null, "The command keeps failing.");
        await world.KillAsync();
        await world.StartSiloAsync();
    }

    private async Task<SiloWorld> StartAsync()
    {
        SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Services = WrapStorage });
        world.ExpectFaults();
        return world;
    }

    private void WrapStorage(IServiceCollection services)
    {
        ServiceDescriptor registered = services.Last(
            static d => d.ServiceType == typeof(IGrainStorage) && GrainStorageNames.OpSync.Equals(d.ServiceKey));
        var storage = (IGrainStorage)registered.KeyedImplementationInstance!;
        services.AddKeyedSingleton(GrainStorageNames.OpSync, StubProxy.Over(
            storage,
            (method, arguments) => method.Name == nameof(IGrainStorage.WriteStateAsync) && arguments[0]!.Equals(_losing)
                ? CommitAndFailAsync((string)arguments[0]!, (GrainId)arguments[1]!, (IGrainState<StateBlob>)arguments[2]!)
                : null));

        async Task CommitAndFailAsync(string name, GrainId grain, IGrainState<StateBlob> state)
        {
            _losing = null;

            // The copy receives the new ETag, so the grain keeps its old one.
            await storage.WriteStateAsync(name, grain, new GrainState<StateBlob>(state.State!, state.ETag));
            throw new IOException("The connection was lost.");
        }
    }
}
