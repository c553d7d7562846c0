using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Draws the faults of one replica that recur: lost Engine API responses, and an op-node that keeps crashing.</summary>
/// <remarks>It has its own random numbers, so that it leaves the rest of each seed's plan as it is.</remarks>
internal sealed class RecurringFaultGenerator(int seed)
{
    private const int FirstEventAt = 60;

    /// <summary>The first matching call within this many seconds loses its response.</summary>
    private const int LossSeconds = 15;

    private readonly Random _random = new(seed ^ 0x1005_0000);

    /// <summary>Returns the outages of an op-node in a crash loop.</summary>
    public static IEnumerable<ServiceEvent> CrashLoop(int replica, int from, int until, int downSeconds, int upSeconds)
    {
        for (int at = from; at + downSeconds <= until; at += downSeconds + upSeconds)
            yield return new ServiceEvent(at, DeadOpNode, downSeconds, replica);
    }

    public ServicePlan AddTo(ServicePlan plan)
    {
        // Some plans must show that planned work by itself opens no warning.
        if (!plan.Events.Any(static e => e.IsFault)) return plan;

        int replica = _random.Next(plan.Replicas.Length);
        List<ServiceEvent> added = [];
        if (_random.Next(3) == 0) added.AddRange(DrawLostResponses(plan, replica));
        if (_random.Next(4) == 0 && plan.Replicas[replica].HasOpNode)
        {
            added.AddRange(CrashLoop(
                replica, FirstEventAt + _random.Next(60), plan.QuietAt, _random.Next(5, 60), _random.Next(10, 40)));
        }

        return plan with { Events = [.. plan.Events, .. added.Select(e => e with { Chain = plan.Replicas[replica].Chain })] };
    }

    private IEnumerable<ServiceEvent> DrawLostResponses(ServicePlan plan, int replica)
    {
        for (int at = FirstEventAt + _random.Next(200); at + LossSeconds <= plan.QuietAt; at += _random.Next(45, 240))
            yield return new ServiceEvent(at, LostResponse, LossSeconds, replica, _random.Next(1_000));
    }
}
