using System.Diagnostics.CodeAnalysis;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;

namespace OpSync.Silo.Cluster;

/// <summary>An always empty grain directory for stateless workers, so that a call to one depends on no other silo.</summary>
/// <remarks>
/// Orleans never registers a stateless worker, but still looks it up on the silo that owns its key. During a database outage, a
/// lost silo keeps its keys, so the liveness probes and the reads of all other silos would fail.
/// </remarks>
internal sealed class StatelessWorkerDirectory : IGrainDirectoryResolver, IGrainDirectory
{
    private const string Placement = "StatelessWorkerPlacement";

    public bool TryResolveGrainDirectory(
        GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out IGrainDirectory? grainDirectory)
    {
        string? placement = properties?.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy);
        grainDirectory = placement == Placement ? this : null;
        return grainDirectory is not null;
    }

    public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

    public Task<GrainAddress?> Register(GrainAddress address) => Task.FromResult<GrainAddress?>(address);

    public Task Unregister(GrainAddress address) => Task.CompletedTask;

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
}
