namespace OpSync.Codec.Bulk;

/// <summary>Result of parsing one part of a payloads response.</summary>
public enum PayloadsFrame : byte
{
    /// <summary>More bytes are needed.</summary>
    More,

    /// <summary>The head of a block, whose payload follows.</summary>
    Payload,

    /// <summary>The trailer or an error response; nothing follows.</summary>
    End,

    /// <summary>Malformed.</summary>
    Fault,
}
