namespace OpSync.Codec.Bulk;

/// <summary>Why a bulk response is invalid.</summary>
public enum BulkFault
{
    /// <summary>No fault.</summary>
    None = 0,

    /// <summary>The response is truncated, which indicates a lost connection rather than misbehavior.</summary>
    Truncated,

    /// <summary>A code, an end code or a flag that does not exist.</summary>
    BadCode,

    /// <summary>An item is longer than its format allows.</summary>
    TooLarge,

    /// <summary>More items than were asked for.</summary>
    TooMany,

    /// <summary>Bytes follow the end.</summary>
    TrailingBytes,

    /// <summary>An item is no block header.</summary>
    BadHeader,

    /// <summary>An item's number does not match its position.</summary>
    WrongNumber,

    /// <summary>A header's hash does not match the request or its child's parent hash.</summary>
    WrongHash,

    /// <summary>A success without items, or a list that is out of order.</summary>
    Senseless,

    /// <summary>An item is not a valid block under the local chain rules.</summary>
    BadBlock,

    /// <summary>An item has a hash that was not asked for.</summary>
    NotAsked,
}

/// <summary>Classifies bulk faults.</summary>
public static class BulkFaults
{
    /// <summary>True if only the sender can have caused the fault: any fault except truncation.</summary>
    public static bool IsMalformed(this BulkFault fault) => fault is not (BulkFault.None or BulkFault.Truncated);
}
