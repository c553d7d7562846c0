namespace OpSync.Sync.Storing;

/// <summary>What a <see cref="RetentionPolicy"/> counts.</summary>
public enum RetentionUnit : byte
{
    /// <summary>Heights below the head.</summary>
    Blocks = 1,

    /// <summary>Days since the block was made.</summary>
    Days = 2,

    /// <summary>Bytes of payloads.</summary>
    Bytes = 3,
}
