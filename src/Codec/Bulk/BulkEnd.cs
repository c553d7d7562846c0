namespace OpSync.Codec.Bulk;

/// <summary>Why a successful response ends. A partial response is always valid.</summary>
public enum BulkEnd : byte
{
    /// <summary>Everything asked for was sent.</summary>
    Complete = 0,

    /// <summary>A limit in bytes, items or time was reached: ask for the rest.</summary>
    Capped = 1,

    /// <summary>The server does not have the next item.</summary>
    NotFound = 2,

    /// <summary>The requester is rate-limited and should request the rest after the given delay.</summary>
    RateLimited = 3,

    /// <summary>The server failed in the middle.</summary>
    Failed = 4,
}
