namespace OpSync.Sync.Peers;

/// <summary>The commands that a peer's grain executes after a step, in this order.</summary>
/// <param name="Block">First, so that a failing store never keeps a banned peer connected.</param>
/// <param name="Write">Before the dial, because the link needs the stored epoch.</param>
/// <param name="Dial">True to dial if <see cref="PeerSupervisor.TryDial"/> accepts the outcome of the write.</param>
/// <param name="Publish">Last, because the status describes the result.</param>
public readonly record struct PeerCommands(PeerBlockChange Block, PeerWrite Write, bool Dial, PeerPublication Publish)
{
    /// <summary>Time for which the grain must stay active to observe the end of a ban; null to leave that unchanged.</summary>
    public TimeSpan? StayActiveFor { get; init; }

    /// <summary>True if this step has banned the peer for misbehavior.</summary>
    public bool IsNewlyBanned { get; init; }

    /// <summary>True if this step has cleared penalties because a chain's rules have changed.</summary>
    public bool IsPardoned { get; init; }
}

/// <summary>A change to the silo's blocklist.</summary>
public enum PeerBlockChange : byte
{
    None,

    /// <summary>Block the peer until <see cref="PeerSupervisor.BannedUntil"/>.</summary>
    Block,

    Unblock,

    /// <summary>Close the connection and stop dialing, without leaving the peer blocked.</summary>
    Disconnect,
}

/// <summary>Whether to write the peer's state.</summary>
public enum PeerWrite : byte
{
    None,

    /// <summary>A failure is tolerated.</summary>
    Attempt,

    /// <summary>A failure fails the call, and nothing is published.</summary>
    Required,
}

/// <summary>Whether to send the peer's status to its chains.</summary>
public enum PeerPublication : byte
{
    None,
    IfChanged,
    Always,
}
