using Orleans.CodeGeneration;

namespace OpSync.Contracts.Nodes;

/// <summary>Receives the handover from the other instance of the HA pair. Stateless, with the key 0.</summary>
[Alias("opsync.IPairHandoverGrain"), Version(1)]
public interface IPairHandoverGrain : IGrainWithIntegerKey
{
    /// <summary>Records that the other instance is stopping, so that this one drives its clients immediately.</summary>
    /// <returns>False if no pair is configured.</returns>
    [Alias("accept")]
    Task<bool> Accept();
}
