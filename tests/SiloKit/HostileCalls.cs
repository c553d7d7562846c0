using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;

namespace OpSync.SiloKit;

/// <summary>
/// Injects the faults that Orleans permits: reordered calls, lost one-way calls, and deactivation between turns. Each grain has
/// its own random stream, so its calls get the same faults regardless of thread scheduling.
/// </summary>
internal sealed class HostileCalls(int seed) : IOutgoingGrainCallFilter, IIncomingGrainCallFilter
{
    private const double LostShare = 0.1, EndedShare = 0.01, LateShare = 0.2;

    private readonly ConcurrentDictionary<GrainId, Random> _streams = new();

    public static void AddTo(IServiceCollection services, int seed)
    {
        HostileCalls calls = new(seed);
        services.AddSingleton<IOutgoingGrainCallFilter>(calls).AddSingleton<IIncomingGrainCallFilter>(calls);
    }

    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        if (IsOurs(context.InterfaceMethod.DeclaringType))
        {
            GrainId sender = context.SourceId ?? default;
            bool isOneWay = context.InterfaceMethod.IsDefined(typeof(OneWayAttribute), inherit: false);
            if (isOneWay && Draw(sender) < LostShare) return;
            if (Draw(sender) < LateShare) await Task.Delay(TimeSpan.FromMilliseconds(5 * Draw(sender)));
        }

        await context.Invoke();
    }

    public async Task Invoke(IIncomingGrainCallContext context)
    {
        await context.Invoke();
        if (IsOurs(context.InterfaceMethod.DeclaringType) && Draw(context.TargetId) < EndedShare)
            context.TargetContext.Deactivate(new DeactivationReason(DeactivationReasonCode.ApplicationRequested, "Seeded."));
    }

    private static bool IsOurs(Type? contract) => contract?.Namespace?.StartsWith("OpSync.", StringComparison.Ordinal) == true;

    private double Draw(GrainId grain)
    {
        Random stream = _streams.GetOrAdd(
            grain, static (id, seed) => new Random(seed ^ unchecked((int)id.GetUniformHashCode())), seed);
        lock (stream) return stream.NextDouble();
    }
}
