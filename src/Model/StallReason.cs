namespace OpSync.Model;

/// <summary>The reason why a range is stalled. Codes are part of the public interface.</summary>
public enum StallReason
{
    /// <summary>The range is making progress.</summary>
    None = 0,

    /// <summary>No usable peer is known.</summary>
    NoPeers,

    /// <summary>A height was requested from every usable peer, and none has it.</summary>
    NobodyHasHeight,

    /// <summary>Every usable peer is at its rate limit.</summary>
    RateLimited,

    /// <summary>Peers disagree with the trusted hash at a height.</summary>
    HashMismatch,

    /// <summary>The store does not accept blocks. The message gives the cause, for example a full disk.</summary>
    StoreStalled,

    /// <summary>Another range fetches the heights in question.</summary>
    WaitingForOtherRange,

    /// <summary>Paused by an owner or an administrator.</summary>
    Paused,

    /// <summary>The store writes blocks more slowly than they arrive, and the backlog is at its limit.</summary>
    StoreSlow,

    /// <summary>This process has no memory left for more blocks.</summary>
    MemoryShort,

    /// <summary>It ended because its deadline passed.</summary>
    DeadlinePassed,

    /// <summary>
    /// Blocks from peers do not match the configured chain rules. The message gives the height and the likely setting.
    /// </summary>
    RulesMismatch,

    /// <summary>It does not run, because its heights are about to be pruned.</summary>
    WaitingForPruning,

    /// <summary>It completed, and some or all of its blocks have since been pruned.</summary>
    Pruned,
}
