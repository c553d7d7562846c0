namespace OpSync.Devp2p.Rlpx;

/// <summary>How a connection ended.</summary>
/// <param name="Reason">The disconnect reason sent by either side, or null.</param>
public sealed record ConnectionEnd(EndCause Cause, DisconnectReason? Reason = null);
