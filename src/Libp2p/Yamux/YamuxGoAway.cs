namespace OpSync.Libp2p.Yamux;

/// <summary>
/// Codes of a go-away: three of the yamux spec, and from 0x1000 on those of libp2p (go-libp2p core/network/conn.go).
/// </summary>
internal static class YamuxGoAway
{
    /// <summary>Returns a human-readable reason, to follow "closed by the peer:".</summary>
    public static string Explain(uint code) => code switch
    {
        0 => "normal termination",
        1 => "protocol error",
        2 => "internal error",
        0x1000 => "protocol negotiation failed",
        0x1001 => "resource limit exceeded",
        0x1002 => "rate limited",
        0x1003 => "protocol violation",
        0x1004 => "replaced by another connection",
        0x1005 => "too many connections",
        0x1006 => "shutting down",
        0x1007 => "this node is blocked",
        _ => $"code 0x{code:x}",
    };
}
