using System.Text;
using OpSync.Contracts;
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

        Assert.NotEqual(-1, runtime.AsSpan().IndexOf(Encoding.Unicode.GetBytes(TransientErrors.PlacementExpired)));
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

        Exception lacking = await Assert.ThrowsAsync<InvalidOperationException>(
            () => world.Grains.GetReader(TestChain.Id + 1).GetHead());

        Assert.True(TransientErrors.IsTransient(lacking));
    }
}
