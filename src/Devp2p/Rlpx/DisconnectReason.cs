using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Rlpx;

/// <summary>Why a side ends a connection (devp2p rlpx.md, "Disconnect").</summary>
public enum DisconnectReason : byte
{
    /// <summary>Asked for, for no stated reason.</summary>
    Requested = 0x00,

    /// <summary>The connection failed.</summary>
    TcpError = 0x01,

    /// <summary>A message that the protocol does not allow.</summary>
    BreachOfProtocol = 0x02,

    /// <summary>No shared protocol. Clients also send this when they free a slot for another peer.</summary>
    UselessPeer = 0x03,

    /// <summary>No peer slot is free.</summary>
    TooManyPeers = 0x04,

    /// <summary>There is a connection with this node already.</summary>
    AlreadyConnected = 0x05,

    /// <summary>Another version of the base protocol.</summary>
    IncompatibleVersion = 0x06,

    /// <summary>The node sent no public key.</summary>
    NullIdentity = 0x07,

    /// <summary>The client stops.</summary>
    ClientQuitting = 0x08,

    /// <summary>The node has another key than expected.</summary>
    UnexpectedIdentity = 0x09,

    /// <summary>The node is this one.</summary>
    SelfConnection = 0x0a,

    /// <summary>A ping timed out.</summary>
    PingTimeout = 0x0b,

    /// <summary>A subprotocol-specific reason, such as a different chain.</summary>
    SubprotocolError = 0x10,
}

/// <summary>The message Disconnect.</summary>
internal static class DisconnectMessage
{
    /// <summary>Writes <c>[reason]</c>; a 0 is an empty string.</summary>
    public static byte[] Write(DisconnectReason reason) =>
        [0xc1, reason == DisconnectReason.Requested ? (byte)0x80 : (byte)reason];

    /// <summary>Reads a reason in any of the forms that clients use: in a list, bare, or left out.</summary>
    public static DisconnectReason Read(ReadOnlySpan<byte> message)
    {
        RlpReader reader = new(message);
        RlpReader bare = reader;
        if (reader.TryReadList(out RlpReader items)) bare = items;

        // Some write 0 as a byte instead of the empty string.
        bool isThere = bare.TryReadString(out ReadOnlySpan<byte> reason, 1) && reason.Length == 1;
        return isThere ? (DisconnectReason)reason[0] : DisconnectReason.Requested;
    }
}
