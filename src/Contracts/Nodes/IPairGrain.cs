using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Nodes;

/// <summary>
/// Synchronizes with the other instance of the HA pair, if one is configured. A singleton, accessed through
/// <see cref="PairGrainKey"/>.
/// </summary>
[Alias("opsync.IPairGrain"), Version(3)]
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
    /// Stores a command as the latest decision, applies it, and starts sending it to the other instance. A stored decision that
    /// fails to apply is retried. Call it only if <see cref="RollingRestartReport.AcceptsPairCommands"/>.
    /// </summary>
    [Alias("decide")]
    Task<NodeChangeOutcome> Decide(PairCommand command);
}

/// <summary>The part of a node that a command sets. The instances of an HA pair replicate each separately.</summary>
public enum DecisionSubject
{
    /// <summary>The node's settings, or its removal.</summary>
    Definition,

    /// <summary>Whether the node is paused.</summary>
    Pause,

    /// <summary>Whether the node is drained.</summary>
    Drain,

    /// <summary>The fleet-wide pause, which all nodes share.</summary>
    FleetPause,
}

/// <summary>Builds the reference to the HA pair grain.</summary>
public static class PairGrainKey
{
    /// <summary>Returns the singleton grain.</summary>
    public static IPairGrain GetPair(this IGrainFactory grains) => grains.GetGrain<IPairGrain>(0);
}
