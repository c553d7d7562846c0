namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>The messages of discv5 v5.1. Those of topic discovery, 07 to 0A, are ignored like any other.</summary>
internal enum MessageType : byte
{
    /// <summary>Liveness check. Carries the sequence number of the sender's record.</summary>
    Ping = 1,

    /// <summary>Response to PING: the sequence number of the sender's record, and the source address of the PING.</summary>
    Pong,

    /// <summary>Asks for nodes at certain distances from the receiver; 0 is the receiver itself.</summary>
    FindNode,

    /// <summary>Response to FINDNODE, in one or more packets.</summary>
    Nodes,

    /// <summary>A request of some other protocol.</summary>
    TalkRequest,

    /// <summary>Response to TALKREQ; empty for an unknown protocol.</summary>
    TalkResponse,
}
