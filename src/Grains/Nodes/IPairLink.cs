using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>The way to the second service for the same fleet.</summary>
public interface IPairLink
{
    /// <summary>Its scheme, host and port; null if the configuration names none.</summary>
    string? Address { get; }

    /// <summary>Tells it something, and gives its answer, or why there is none.</summary>
    Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message);
}
