namespace OpSync.Libp2p.Yamux;

/// <summary>
/// Codes of a go-away: three of the yamux spec, and from 0x1000 on those of libp2p (go-libp2p core/network/conn.go).
/// </summary>
internal static class YamuxGoAway
{
    /// <summary>Returns a human-readable reason, to follow "closed by the peer:".</summary>
    public static string Explain(uint code) => code switch
    {
        0 => "it is done",
        1 => "it saw an error in the protocol",
        2 => "it had an internal error",
        0x1000 => "no protocol was agreed on",
        0x1001 => "it has reached a limit of its resources",
        0x1002 => "it was asked too often",
        0x1003 => "it saw the protocol violated",
        0x1004 => "another connection has taken the place of this one",
        0x1005 => "it has too many connections and let go of this one",
        0x1006 => "it is shutting down",
        0x1007 => "it does not let this node in",
        _ => $"code 0x{code:x}",
    };
}
