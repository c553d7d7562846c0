using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>An input of <see cref="PeerSupervisor"/>.</summary>
public closed record PeerEvent
{
    /// <summary>The grain has loaded its state.</summary>
    /// <param name="Rules">The current rules of each chain. Penalties that were incurred under other rules are cleared.</param>
    /// <param name="HasBlockedAddresses">True if IP addresses were blocked together with the peer.</param>
    public sealed record Activated(IReadOnlyList<(ulong ChainId, string Rules)> Rules, bool HasBlockedAddresses) : PeerEvent;

    /// <summary>The peer was given addresses or a chain.</summary>
    public sealed record Configured : PeerEvent;

    /// <summary>A second has passed.</summary>
    /// <param name="IsStatusDue">True if the status must be sent again, even if it is unchanged.</param>
    public sealed record Tick(bool IsStatusDue) : PeerEvent;

    /// <summary>Requests to the peer have ended.</summary>
    public sealed record Completed(IReadOnlyList<RequestResult> Results) : PeerEvent;

    /// <summary>Blocks from the peer were verified and stored.</summary>
    public sealed record Verified(int Blocks) : PeerEvent;

    /// <summary>The peer has sent provably invalid data.</summary>
    public sealed record Misbehaved(FetchOutcome Outcome, ulong ChainId, ulong Number = 0) : PeerEvent;

    /// <summary>The peer has sent a block that only the finalized block at its height can prove wrong.</summary>
    public sealed record Suspected(ulong ChainId, BlockId Sent) : PeerEvent;

    /// <summary>The finalized blocks at the heights of pending penalties were found.</summary>
    public sealed record EvidenceFound(IReadOnlyList<(ulong ChainId, BlockId Block)> Finalized) : PeerEvent;

    /// <summary>The connection has changed.</summary>
    /// <param name="IsDescriptionChanged">True if the status differs in more than the peer's availability.</param>
    public sealed record LinkChanged(PeerCapabilities Capabilities, bool IsDescriptionChanged) : PeerEvent;

    /// <summary>An operator blocks the peer.</summary>
    /// <param name="Until">When the block expires; null for never.</param>
    public sealed record Blocked(DateTimeOffset? Until) : PeerEvent;

    /// <summary>An operator lifts the ban or the block.</summary>
    public sealed record Unblocked : PeerEvent;

    /// <summary>An operator sets or removes the protection against bans.</summary>
    public sealed record Protected(bool On) : PeerEvent;

    /// <summary>The grain must write before it continues: to hold its epoch, or to move to another silo.</summary>
    public sealed record WriteNeeded : PeerEvent;

    /// <summary>The peer was removed from all chains.</summary>
    /// <param name="IsDeleted">True if its stored state is deleted too.</param>
    public sealed record Forgotten(bool IsDeleted) : PeerEvent;

    /// <summary>The activation ends.</summary>
    public sealed record Deactivating : PeerEvent;
}
