using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery.Sessions;

internal enum CallPurpose : byte
{
    /// <summary>PING: liveness check.</summary>
    Check = 0,

    /// <summary>FINDNODE 0: requests the node's latest record.</summary>
    Record,

    /// <summary>FINDNODE: nodes that a lookup wants.</summary>
    Lookup,
}

/// <summary>An in-flight request.</summary>
internal sealed class Call(NodeContact node, CallPurpose purpose, RequestId id, byte[] message, int[] distances)
{
    public NodeContact Node => node;

    public CallPurpose Purpose => purpose;

    public RequestId Id => id;

    /// <summary>The request, to be sent again with a handshake.</summary>
    public byte[] Message => message;

    /// <summary>Distances that FINDNODE asked for.</summary>
    public IReadOnlyList<int> Distances => distances;

    /// <summary>Nonce of the packet that carried the request: WHOAREYOU repeats it.</summary>
    public byte[] Nonce { get; set; } = [];

    public TimeSpan Deadline { get; set; }

    /// <summary>True once a handshake was sent for this request. At most one is sent.</summary>
    public bool HasHandshake { get; set; }

    /// <summary>Number of NODES packets received.</summary>
    public int Packets { get; set; }

    public List<NodeRecord> Records { get; } = [];
}
