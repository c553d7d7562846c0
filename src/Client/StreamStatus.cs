namespace OpSync.Client;

/// <summary>The position of a stream, and the reason why it delivers no block.</summary>
/// <param name="Next">The height of the next block; null until the gateway has resolved a head or a time.</param>
/// <param name="To">The height of the last block; null if there is none, or until the gateway has resolved it.</param>
/// <param name="WaitsFor">What the gateway is waiting for, if it reported that.</param>
/// <param name="Error">The temporary error after which the client reconnects; null while it is connected.</param>
public sealed record StreamStatus(ulong? Next, ulong? To, string? WaitsFor, OpSyncException? Error)
{
    /// <summary>The stream's head, to be passed with <see cref="To"/> in a later run; null until it is selected.</summary>
    public ChainHead? Head { get; init; }
}
