using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>Connection to the other instance of the HA pair.</summary>
public interface IPairLink
{
    /// <summary>Scheme, host and port of the other instance; null if none is configured.</summary>
    string? Address { get; }

    /// <summary>Sends a sync message and returns the response, or the reason for the failure.</summary>
    Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message);

    /// <summary>Returns the other instance's node reports; null if they are unavailable.</summary>
    Task<NodeReport[]?> GetNodesAsync() => Task.FromResult<NodeReport[]?>(null);

    /// <summary>Announces that this instance has stopped driving. Returns the reason for a failure, or null.</summary>
    Task<string?> HandOverAsync();
}
