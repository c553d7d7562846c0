using OpSync.Demo.Samples;
using OpSync.ProcessKit.Deployments;

namespace OpSync.Cluster.Availability;

/// <summary>Size and topology of a <see cref="FleetDeployment"/>.</summary>
internal sealed record FleetOptions
{
    /// <summary>Number of silos beside one gateway; 0 for a single instance on a small disk, without PostgreSQL.</summary>
    public int Silos { get; init; } = 3;

    /// <summary>True to add a second instance to the single one, as an HA pair.</summary>
    public bool IsPair { get; init; }

    public int Clients { get; init; } = 9;

    public ulong BlockMilliseconds { get; init; } = 1_000;

    public SampleProfile Profile { get; init; } = SampleProfile.Small;

    /// <summary>True to give each silo a network namespace, which network faults require. Needs root.</summary>
    public bool HasNetworks { get; init; }

    /// <summary>The version that members run until they are upgraded; null for the current build.</summary>
    public ReleasedProgram? Release { get; init; }
}
