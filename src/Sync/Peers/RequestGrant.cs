namespace OpSync.Sync.Peers;

/// <summary>A peer policy's decision on how many requests may be sent.</summary>
/// <param name="Granted">Number of requests that may be sent immediately, in the requested order.</param>
/// <param name="RetryAfter">If not all were granted: the minimum useful delay before trying again.</param>
/// <param name="Reason">Why not all were granted; null if they were.</param>
public readonly record struct RequestGrant(int Granted, TimeSpan RetryAfter, RefusalReason? Reason);
