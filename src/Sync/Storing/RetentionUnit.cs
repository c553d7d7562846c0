namespace OpSync.Sync.Storing;

/// <summary>The unit of a <see cref="RetentionPolicy"/>.</summary>
public enum RetentionUnit : byte
{
    /// <summary>Heights below the head.</summary>
    Blocks = 1,

    /// <summary>Days since the block was produced.</summary>
    Days = 2,

    /// <summary>Bytes of payloads.</summary>
    Bytes = 3,
}
