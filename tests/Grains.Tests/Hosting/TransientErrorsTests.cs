using System.Text;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Serving;
using OpSync.SiloKit;
using Orleans.Serialization;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

/// <summary>Which exceptions count as an outage, and are therefore retried without an error in the log.</summary>
public sealed class TransientErrorsTests
{
    [Fact]
    public void Invalid_operation_of_a_bug_is_not_transient() =>
        Assert.False(TransientErrors.IsTransient(Assert.Throws<InvalidOperationException>(static () => new Queue<int>().Peek())));

    [Fact]
    public void Cancellation_is_not_transient() => Assert.False(TransientErrors.IsTransient(new OperationCanceledException()));

    [Fact]
    public void Orleans_still_has_the_message_of_an_expired_placement()
    {
        byte[] runtime = File.ReadAllBytes(typeof(Orleans.Runtime.Silo).Assembly.Location);

        Assert.NotEqual(-1, runtime.AsSpan().IndexOf(Encoding.Unicode.GetBytes(FailedCallFilter.PlacementExpired)));
    }

    [Fact]
    public async Task Invalid_operation_of_Orleans_is_transient_also_when_another_silo_sent_it()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        Serializer serializer = world.Service<Serializer>();
        IGrainRuntime runtime = world.Service<IGrainRuntime>();

        Exception local = Assert.Throws<InvalidOperationException>(() => runtime.TimerRegistry);
        Exception remote = serializer.Deserialize<Exception>(serializer.SerializeToArray(local))!;

        Assert.True(TransientErrors.IsTransient(local));
        Assert.True(TransientErrors.IsTransient((await Record.ExceptionAsync(() => Task.FromException(remote)))!));
    }

    [Fact]
    public async Task Call_to_a_silo_that_lacks_the_chain_is_transient()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        world.ExpectFaults();

        await Assert.ThrowsAsync<OrleansException>(() => world.Grains.GetReader(TestChain.Id + 1).GetHead());
    }

    [Fact]
    public async Task Call_fails_with_an_Orleans_exception_only_if_the_cluster_caused_the_failure()
    {
        FailingNodes nodes = new();
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Services = services => services.AddSingleton<IIncomingGrainCallFilter>(nodes) });
        world.ExpectFaults();
        IGrainRuntime runtime = world.Service<IGrainRuntime>();

        Assert.IsType<OrleansException>(await CallAsync(() => _ = runtime.TimerRegistry));
        Assert.IsType<OrleansException>(
            await CallAsync(static () => throw new OperationCanceledException(FailedCallFilter.PlacementExpired)));
        Assert.IsType<InvalidOperationException>(await CallAsync(static () => new Queue<int>().Peek()));
        Assert.IsType<OperationCanceledException>(await CallAsync(static () => throw new OperationCanceledException()));

        async Task<Exception?> CallAsync(Action fail)
        {
            nodes.Failure = Record.Exception(fail);
            return await Record.ExceptionAsync(world.Grains.GetNode("a").Poke);
        }
    }

    private sealed class FailingNodes : IIncomingGrainCallFilter
    {
        public Exception? Failure { get; set; }

        public Task Invoke(IIncomingGrainCallContext context) =>
            context.Grain is INodeGrain && Failure is { } failure ? Task.FromException(failure) : context.Invoke();
    }
}
