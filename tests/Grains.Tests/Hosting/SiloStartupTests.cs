using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Ranges;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

/// <summary>A silo starts although its first grain calls fail.</summary>
public sealed class SiloStartupTests
{
    [Fact]
    public async Task Silo_starts_if_Orleans_cancels_its_registration_with_a_call_that_expired_in_an_outage()
    {
        ExpiredPlacement filter = new();

        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Services = services => services.AddSingleton<IOutgoingGrainCallFilter>(filter) });

        Assert.True(filter.HasFailedCall);
    }

    private sealed class ExpiredPlacement : IOutgoingGrainCallFilter
    {
        public bool HasFailedCall { get; private set; }

        public Task Invoke(IOutgoingGrainCallContext context)
        {
            if (context.MethodName != nameof(IChainGrain.JoinSilo)) return context.Invoke();
            HasFailedCall = true;
            throw new OperationCanceledException("Message expired before placement could complete for grain chain/1.");
        }
    }
}
