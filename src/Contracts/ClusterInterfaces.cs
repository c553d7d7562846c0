using Orleans.Metadata;

namespace OpSync.Contracts;

/// <summary>Determines whether a grain interface can be called during a rolling upgrade.</summary>
/// <remarks>An older silo logs an error for each call that it does not know, even if it only has to forward it.</remarks>
public sealed class ClusterInterfaces(IClusterManifestProvider manifests, GrainInterfaceTypeResolver resolver)
{
    /// <summary>True if every active silo has the interface. A gateway learns of a change within about a minute.</summary>
    public bool IsOnAllSilos<T>()
        where T : IGrain
    {
        GrainInterfaceType type = resolver.GetGrainInterfaceType(typeof(T));
        return manifests.Current.Silos.Values.All(silo => silo.Interfaces.ContainsKey(type));
    }
}
