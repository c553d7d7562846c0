namespace OpSync.Demo;

/// <summary>Behavior of a demo peer.</summary>
public enum DemoRole
{
    /// <summary>Serves what it has.</summary>
    Honest,

    /// <summary>Serves what it has, each read a quarter of a second late.</summary>
    Slow,

    /// <summary>Serves what it has over payload_by_number alone, as an op-node does.</summary>
    OpNode,

    /// <summary>Serves well-formed blocks with correct hashes that belong to a different chain.</summary>
    Lying,

    /// <summary>Serves blocks whose contents do not match their hashes.</summary>
    Corrupt,

    /// <summary>Serves blocks and receipts over JSON-RPC instead of libp2p. The chain must have receipts.</summary>
    Endpoint,
}
