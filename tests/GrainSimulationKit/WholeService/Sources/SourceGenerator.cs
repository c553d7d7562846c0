using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Sources;

/// <summary>Draws the sources of a plan and their faults.</summary>
/// <remarks>It has its own random numbers, so that a change to it leaves the rest of each seed's plan as it is.</remarks>
internal sealed class SourceGenerator(int seed)
{
    private const int FirstEventAt = 60;

    /// <summary>Just under 3 minutes, from which a source beside a prompt one has an incident.</summary>
    private const int ConfirmationsMax = 14;

    /// <summary>At a quarter of L1's speed, a source is far behind after 400 s, and has its incident 10 minutes later.</summary>
    private const int LastingSlowSeconds = 1_060;

    private readonly Random _random = new(seed ^ 0x5EED_0000);

    /// <summary>Separate, so that slow derivation leaves the other faults of each seed as they are.</summary>
    private readonly Random _slowness = new(seed ^ 0x510E_0000);

    public ServicePlan AddTo(ServicePlan plan)
    {
        int?[] users = plan.InstanceCount > 1 && !OneIn(3) ? [0, 1] : [null];
        List<SourcePlan> sources = [];
        foreach (int? instance in users)
        {
            for (int count = OneIn(4) ? _random.Next(2, 4) : 1; count > 0; count--)
                sources.Add(DrawSource(plan) with { Instance = instance });
        }

        plan = plan with { Sources = [.. sources] };
        for (int count = OneIn(2) ? 0 : _random.Next(1, 4); count > 0; count--)
        {
            ServiceEvent added = DrawEvent(plan);
            if (!plan.Events.Any(e => Overlap(e, added))) plan = plan with { Events = [.. plan.Events, added] };
        }

        if (_slowness.Next(6) != 0) return plan;
        ServiceEvent slow = DrawSlowDerivation(plan);
        return plan.Events.Any(e => Overlap(e, slow)) ? plan : plan with { Events = [.. plan.Events, slow] };
    }

    /// <remarks>Only a long run has the time for its incident. The fault then outlasts the others.</remarks>
    private ServiceEvent DrawSlowDerivation(ServicePlan plan)
    {
        int at = _slowness.Next(FirstEventAt, 2 * FirstEventAt);
        bool isLasting = plan.Seconds >= at + LastingSlowSeconds + 600;
        int seconds = isLasting ? LastingSlowSeconds : _slowness.Next(Math.Max(1, plan.QuietAt - at));
        return new ServiceEvent(at, SourceSlow, seconds, Size: isLasting ? 2 : _slowness.Next(1_000))
        {
            Chain = _slowness.Next(plan.ChainCount),
            Source = _slowness.Next(plan.Sources.Length),
        };
    }

    /// <summary>A node has one fault at a time.</summary>
    private static bool Overlap(ServiceEvent a, ServiceEvent b) =>
        a.Source == b.Source && a.Chain == b.Chain && a.At <= b.End && b.At <= a.End;

    private SourcePlan DrawSource(ServicePlan plan)
    {
        SourceProgram program = OneIn(3) ? SourceProgram.OpNode : Pick(Enum.GetValues<SourceProgram>());
        bool hasDatabase = program is SourceProgram.OpNode or SourceProgram.LightOpNode && OneIn(2);

        // Without gossip, a kona-node alone finalizes nothing. The simulation of derivation has that case.
        if (program == SourceProgram.KonaNode && !plan.HasGossip) program = SourceProgram.OpNode;

        // Even on a devnet, a healthy node is ahead of finalized L1.
        int confirmations = Math.Min(Pick(0, 0, 4, ConfirmationsMax), (2 * plan.Timing.EpochSlots) - 2);
        return new SourcePlan(program, hasDatabase, confirmations);
    }

    /// <remarks>Half of the faults begin shortly before another event, such as a reorg or a failover.</remarks>
    private ServiceEvent DrawEvent(ServicePlan plan)
    {
        ServiceEventKind kind = Pick(SourceFrozen, SourceLosesL1, SourceRestart, SourceResync);
        int secondsMax = kind switch
        {
            SourceRestart => 40,
            SourceFrozen => 420,
            _ => 200,
        };
        int seconds = Math.Min(_random.Next(2, secondsMax), plan.QuietAt - FirstEventAt);
        int at = _random.Next(FirstEventAt, plan.QuietAt - seconds);
        if (plan.Events is not [] && OneIn(2))
            at = Math.Clamp(Pick(plan.Events).At - _random.Next(60), FirstEventAt, plan.QuietAt - seconds);

        return new ServiceEvent(at, kind, seconds, Size: _random.Next(1_000))
        {
            Chain = _random.Next(plan.ChainCount),
            Source = _random.Next(plan.Sources.Length),
        };
    }

    private bool OneIn(int count) => _random.Next(count) == 0;

    private T Pick<T>(params T[] values) => values[_random.Next(values.Length)];
}
