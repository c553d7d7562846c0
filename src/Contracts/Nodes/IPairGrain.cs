using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Nodes;

/// <summary>
/// Synchronizes with the other instance of the HA pair, if one is configured. A singleton, accessed through
/// <see cref="PairGrainKey"/>.
/// </summary>
[Alias("opsync.IPairGrain"), Version(2)]
public interface IPairGrain : IGrainWithIntegerKey
{
    /// <summary>Handles a sync message from the other instance.</summary>
    /// <returns>This instance's response; null if no pair is configured.</returns>
    [Alias("hear")]
    Task<PairSyncMessage?> Exchange(PairSyncMessage message);

    /// <summary>Records this instance's status and returns the other instance's; null if no pair is configured.</summary>
    /// <param name="healthText">This instance's human-readable health status.</param>
    /// <param name="alertedKeys">Keys of the fleet incidents for which this instance has sent alerts.</param>
    [Alias("look"), AlwaysInterleave]
    Task<PairReport?> ExchangeStatus(string healthText, string[] alertedKeys);

    /// <summary>
    /// Stores the decisions of the commands so far with the current time, which a restart would otherwise advance. Call it only
    /// if <see cref="NodeReport.IsPaired"/>.
    /// </summary>
    [Alias("recordChanges")]
    Task RecordChanges();

    /// <summary>
    /// Like <see cref="RecordChanges"/>, and also records a command that changed nothing here. The other instance may have had
    /// the opposite command while the two had no contact.
    /// </summary>
    /// <param name="isDrain">True for a drain or undrain; false for the node's settings.</param>
    [Alias("recordCommand")]
    Task RecordCommand(string node, bool isDrain);
}

/// <summary>Builds the reference to the HA pair grain.</summary>
public static class PairGrainKey
{
    /// <summary>Returns the singleton grain.</summary>
    public static IPairGrain GetPair(this IGrainFactory grains) => grains.GetGrain<IPairGrain>(0);
}
