namespace OpSync.Libp2p.Protocols.Identify;

public enum IdentifyVerdict
{
    Ok,

    /// <summary>No complete part was received.</summary>
    Empty,

    /// <summary>More than <see cref="IdentifyMessage.SizeMax"/> bytes or <see cref="IdentifyMessage.PartsMax"/> parts.</summary>
    TooLarge,

    /// <summary>No valid protobuf.</summary>
    Malformed,

    /// <summary>The key does not match the authenticated peer.</summary>
    WrongKey,
}
