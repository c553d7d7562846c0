using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Connection to the other instance of the HA pair.</summary>
internal interface IPairLink
{
    /// <summary>Scheme, host and port of the other instance; null if none is configured.</summary>
    string? Address { get; }

    /// <summary>Sends a sync message and returns the response, or the reason for the failure.</summary>
    Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message);

    /// <summary>Sends a heartbeat, and returns the other instance's.</summary>
    Task<HeartbeatResult> SendHeartbeatAsync(PairHeartbeat heartbeat) => Task.FromResult(default(HeartbeatResult));

    /// <summary>Returns the other instance's node reports; null if they are unavailable.</summary>
    Task<NodeReport[]?> GetNodesAsync() => Task.FromResult<NodeReport[]?>(null);

    /// <summary>Announces that this instance has stopped driving. Returns the reason for a failure, or null.</summary>
    Task<string?> HandOverAsync();
}

/// <summary>The result of sending a heartbeat. The default value is a failure that proves nothing.</summary>
/// <param name="Response">Null if the request failed.</param>
/// <param name="IsRefused">True if the other instance's host refused the connection.</param>
/// <param name="IsUnsupported">True if that instance responded that it cannot take this heartbeat.</param>
internal readonly record struct HeartbeatResult(PairHeartbeat? Response, bool IsRefused = false, bool IsUnsupported = false);
