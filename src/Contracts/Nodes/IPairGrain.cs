using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Nodes;

/// <summary>Talks with the second service for the same fleet, if the configuration names one. There is one, reached by
/// <see cref="PairGrainKey"/>.</summary>
[Alias("opsync.IPairGrain"), Version(1)]
public interface IPairGrain : IGrainWithIntegerKey
{
    /// <summary>Takes what the other service says.</summary>
    /// <returns>What this one says; null if its configuration names no other.</returns>
    [Alias("hear")]
    Task<PairSyncMessage?> Exchange(PairSyncMessage message);

    /// <summary>How the other service stands; null without one.</summary>
    /// <param name="healthText">How this one stands, in words.</param>
    /// <param name="alertedKeys">Troubles of the fleet of which this one has told somebody.</param>
    [Alias("look"), AlwaysInterleave]
    Task<PairReport?> ExchangeStatus(string healthText, string[] alertedKeys);
}

/// <summary>Builds the reference to the grain of the other service.</summary>
public static class PairGrainKey
{
    /// <summary>The grain.</summary>
    public static IPairGrain GetPair(this IGrainFactory grains) => grains.GetGrain<IPairGrain>(0);
}
