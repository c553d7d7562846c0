namespace OpSync.SimulationKit.Outages;

/// <summary>A failure of the control path.</summary>
public enum OutageKind
{
    StoreDown,
    StoreHung,

    /// <summary>Reads succeed and writes fail.</summary>
    DiskFull,

    /// <summary>Fork choice does not run, and then restarts from its persisted state.</summary>
    HeadGrainDown,

    /// <summary>The clients' silo loses the store and the other silos, one of which replaces it.</summary>
    SiloIsolated,
}

/// <summary>The events that occur before, during or after an outage.</summary>
[Flags]
public enum OutageEvents
{
    None = 0,
    Reorg = 1,
    InvalidBlock = 2,
    InteropReplacement = 4,
    Pause = 8,
    FrozenSilo = 16,
    ClientRestart = 32,
    LostGossip = 64,
}

/// <summary>Parameters of an <see cref="OutageWorld"/>. The seed determines the timing.</summary>
public sealed record OutagePlan(int Seed, OutageKind Outage, OutageEvents Events)
{
    /// <summary>Number of consecutive seeds that combine each outage with each single event, and with none.</summary>
    public const int Combinations = 40;

    public bool HasTipPath { get; init; } = true;

    public bool IsSoleDriver { get; init; } = true;

    /// <summary>Seeds above the first <see cref="Combinations"/> add further events.</summary>
    public static OutagePlan FromSeed(int seed)
    {
        OutageKind[] outages = Enum.GetValues<OutageKind>();
        OutageEvents[] events = Enum.GetValues<OutageEvents>();
        OutagePlan plan = new(seed, outages[seed % outages.Length], events[seed / outages.Length % events.Length]);
        if (seed < Combinations) return plan;
        Random random = new(seed);
        OutageEvents more = events.Where(_ => random.Next(3) == 0).Aggregate(plan.Events, static (all, one) => all | one);
        return plan with { Events = more, IsSoleDriver = random.Next(3) != 0 };
    }
}
