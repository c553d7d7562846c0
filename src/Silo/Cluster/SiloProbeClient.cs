using OpSync.Contracts.Peers;
using Orleans.Metadata;
using Orleans.Runtime.Services;

namespace OpSync.Silo.Cluster;

/// <summary>Finds the <see cref="ISiloProbeService"/> of other silos.</summary>
internal sealed class SiloProbeClient(
    IServiceProvider services, IClusterManifestProvider manifests, GrainInterfaceTypeResolver interfaces)
    : GrainServiceClient<ISiloProbeService>(services)
{
    private readonly GrainInterfaceType _interface = interfaces.GetGrainInterfaceType(typeof(ISiloProbeService));

    /// <summary>Returns null for a silo whose manifest is not known yet.</summary>
    public ISiloProbeService? Find(SiloAddress silo) =>
        manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest) && manifest.Interfaces.ContainsKey(_interface)
            ? GetGrainService(silo)
            : null;
}
