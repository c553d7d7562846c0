namespace OpSync.Devp2p.Rlpx;

/// <summary>Why a connection ended or could not be established.</summary>
public enum EndCause : byte
{
    /// <summary>Closed locally.</summary>
    Closed,

    /// <summary>The peer sent Disconnect.</summary>
    Disconnected,

    /// <summary>The peer or the network closed the connection without Disconnect.</summary>
    HungUp,

    /// <summary>The address is unreachable.</summary>
    Unreachable,

    /// <summary>The peer does not support RLPx or has an unexpected key.</summary>
    BadHandshake,

    /// <summary>The handshake timed out.</summary>
    TooSlow,

    /// <summary>A frame with a wrong authentication code.</summary>
    BadFrame,

    /// <summary>A message larger than any may be.</summary>
    TooLarge,

    /// <summary>A malformed or unexpected message.</summary>
    BadMessage,

    /// <summary>The peer sent nothing for too long, not even a pong.</summary>
    Silent,

    /// <summary>The peer does not read what is sent to it.</summary>
    Stalled,

    /// <summary>The peer does not support eth/69.</summary>
    NoCommonProtocol,

    /// <summary>The peer is of another network or chain.</summary>
    OtherChain,

    /// <summary>The peer is on the same chain, but one side is missing a hardfork.</summary>
    OtherForks,

    /// <summary>The peer requested pruned blocks.</summary>
    AskedTooFarBack,

    /// <summary>No slot was free, or the peer was evicted.</summary>
    NoPlace,

    /// <summary>There is a connection with this node already, or the node is this one.</summary>
    Duplicate,
}
