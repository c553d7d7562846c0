using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;

namespace OpSync.Modules.Heads;

/// <summary>This module's log messages. Event IDs are unique across all projects.</summary>
internal static partial class Log
{
    [LoggerMessage(3030, LogLevel.Warning, "Node {Node} ({Client}) returned INVALID for block {Block} of chain {ChainId}")]
    public static partial void ClientReportedInvalid(ILogger logger, ulong chainId, string node, string client, BlockId block);

    [LoggerMessage(3018, LogLevel.Information, "Chain {ChainId} is {State}, stored up to block {Number}")]
    public static partial void FollowStateChanged(ILogger logger, ulong chainId, FollowState state, ulong number);

    [LoggerMessage(3039, LogLevel.Information, "Chain {ChainId} is {State}; nothing is stored yet")]
    public static partial void FollowStateChangedWithoutBlocks(ILogger logger, ulong chainId, FollowState state);

    [LoggerMessage(3019, LogLevel.Warning, "Reorg on chain {ChainId} from height {First}: old head {Left}, new head {Taken}")]
    public static partial void ChainReorged(ILogger logger, ulong chainId, ulong first, BlockId left, BlockId taken);

    [LoggerMessage(3021, LogLevel.Information, "The signer of chain {ChainId} changed to {Signer}")]
    public static partial void SignerChanged(ILogger logger, ulong chainId, string signer);

    [LoggerMessage(3158, LogLevel.Warning,
        "Suspended the built-in signer {Signer} of chain {ChainId}, because another key signs the blocks of the trusted source. "
            + "Set chains[].l1 or chains[].signer")]
    public static partial void SignerSuspended(ILogger logger, ulong chainId, string? signer);

    [LoggerMessage(3159, LogLevel.Information,
        "Restored the built-in signer {Signer} of chain {ChainId}, because only that key signs the blocks of the trusted source")]
    public static partial void SignerRestored(ILogger logger, ulong chainId, string? signer);

    [LoggerMessage(5015, LogLevel.Warning, "Trusted source {Source} of chain {ChainId} is not responding: {Reason}")]
    public static partial void SourceFailed(ILogger logger, string source, ulong chainId, string reason);

    [LoggerMessage(5016, LogLevel.Information,
        "Trusted source {Source} of chain {ChainId} is responding: safe {Safe}, finalized {Finalized}")]
    public static partial void SourceResponding(ILogger logger, string source, ulong chainId, ulong? safe, ulong? finalized);

    [LoggerMessage(5046, LogLevel.Warning,
        "Trusted source {Source} is not an op-supernode. Interop can invalidate blocks of chain {ChainId} that it reports "
            + "as safe. Configure an op-supernode, or make the node follow one with --l2.follow.source")]
    public static partial void NoSupernode(ILogger logger, string source, ulong chainId);

    [LoggerMessage(5170, LogLevel.Warning,
        "Ignoring a proof of finality from trusted source {Source} of chain {ChainId}: its L1 block {L1Block} is not canonical "
            + "at chains[].l1. Check that both use the same L1, and that the source's L1 endpoint is synced")]
    public static partial void ProofNotOnL1(ILogger logger, string source, ulong chainId, BlockId l1Block);

    [LoggerMessage(5017, LogLevel.Warning, "Failed to read the signer of chain {ChainId} from {Endpoint}: {Reason}")]
    public static partial void SignerNotRead(ILogger logger, string endpoint, ulong chainId, string reason);

    [LoggerMessage(5018, LogLevel.Debug, "Rejected a gossiped block of chain {ChainId} from peer {PeerId}: {Rule}")]
    public static partial void GossipRejected(ILogger logger, string peerId, ulong chainId, GossipRule rule);

    [LoggerMessage(5024, LogLevel.Debug, "Subscription to new heads at {Endpoint} failed; polling continues: {Reason}")]
    public static partial void SubscriptionFailed(ILogger logger, string endpoint, string reason);

    [LoggerMessage(5084, LogLevel.Debug, "Failed to connect to {PeerId} for gossip: {Outcome}")]
    public static partial void GossipDialFailed(ILogger logger, PeerId peerId, DialOutcome outcome);
}
