namespace OpSync.Libp2p.Yamux;

/// <summary>Bits that open, confirm and close streams (yamux spec, "Flag Field"). Unknown bits are ignored.</summary>
[Flags]
public enum YamuxFlags : ushort
{
    None = 0,

    /// <summary>First frame of a stream, or a ping request.</summary>
    Syn = 1,

    /// <summary>First frame from the accepting side, or a ping response.</summary>
    Ack = 2,

    /// <summary>Half-close: the sender writes nothing more.</summary>
    Fin = 4,

    /// <summary>The stream ends in both directions at once.</summary>
    Rst = 8,
}
