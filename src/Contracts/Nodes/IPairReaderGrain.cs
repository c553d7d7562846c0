using Orleans.CodeGeneration;

namespace OpSync.Contracts.Nodes;

/// <summary>Reads reports from the other instance of the HA pair. Stateless, with the key 0.</summary>
[Alias("opsync.IPairReaderGrain"), Version(1)]
public interface IPairReaderGrain : IGrainWithIntegerKey
{
    /// <summary>Returns the other instance's node reports; null if there is no such instance or it does not respond.</summary>
    [Alias("nodes")]
    Task<NodeReport[]?> GetNodes();
}
