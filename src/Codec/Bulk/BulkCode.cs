namespace OpSync.Codec.Bulk;

/// <summary>First byte of a bulk response. The first four values match payload_by_number.</summary>
public enum BulkCode : byte
{
    /// <summary>Items and an end code follow.</summary>
    Success = 0,

    /// <summary>The server does not have the first requested item, or has a different hash for it.</summary>
    NotFound = 1,

    /// <summary>The request is invalid: a zero count, a reversed range, or a height out of bounds.</summary>
    InvalidRequest = 2,

    /// <summary>The server failed or is busy.</summary>
    Failed = 3,

    /// <summary>The requester is rate-limited; the milliseconds give the retry delay.</summary>
    RateLimited = 4,
}
