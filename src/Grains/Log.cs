using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Grains;

/// <summary>Every log message of the grains; event ids 3000 to 3999.</summary>
internal static partial class Log
{
    [LoggerMessage(3001, LogLevel.Warning,
        "Peer {PeerId} sent wrong block {Sent} at height {Number}; the trusted hash is {Trusted}")]
    public static partial void PeerSentWrongBlock(ILogger logger, string peerId, ulong number, Hash32 sent, Hash32 trusted);

    [LoggerMessage(3002, LogLevel.Warning, "Banned peer {PeerId} until {Until:u}")]
    public static partial void PeerBanned(ILogger logger, string peerId, DateTimeOffset? until);

    [LoggerMessage(3004, LogLevel.Information, "Operator action on peer {PeerId}: {Act}")]
    public static partial void PeerOperatorAction(ILogger logger, string peerId, string act);

    [LoggerMessage(3005, LogLevel.Information, "An operator blocked network {Network} until {Until}")]
    public static partial void NetworkBlocked(ILogger logger, string network, string until);

    [LoggerMessage(3006, LogLevel.Information, "An operator unblocked network {Network}")]
    public static partial void NetworkUnblocked(ILogger logger, string network);

    [LoggerMessage(3007, LogLevel.Warning,
        "The cluster's ban list is full with {Max} longer bans; peer {PeerId} is banned on one silo only")]
    public static partial void BanListFull(ILogger logger, int max, string peerId);

    [LoggerMessage(3008, LogLevel.Information, "Cleared the penalties of peer {PeerId} because a chain's rollup config changed")]
    public static partial void RulesChanged(ILogger logger, string peerId);

    [LoggerMessage(EventId = 3010,
        Message = "Range {RangeId} of chain {ChainId} starts: blocks {First} to {Last}, anchor {Anchor}, generation "
            + "{Generation}")]
    public static partial void RangeStarts(
        ILogger logger, LogLevel level, string rangeId, ulong chainId, ulong first, ulong last, BlockId anchor, long generation);

    [LoggerMessage(3073, LogLevel.Information,
        "Anchor {Former} of range {RangeId} was reorged out; the range continues below {Anchor}")]
    public static partial void AnchorReplaced(ILogger logger, string rangeId, BlockId former, BlockId anchor);

    [LoggerMessage(EventId = 3011, Message = "Range {RangeId} of chain {ChainId} ended: {Result}")]
    public static partial void RangeEnded(ILogger logger, LogLevel level, string rangeId, ulong chainId, string result);

    [LoggerMessage(EventId = 3017,
        Message = "Range {RangeId} of chain {ChainId} was interrupted; {Unlinked} unlinked and {InFlight} in-flight blocks "
            + "will be fetched again")]
    public static partial void RangeInterrupted(
        ILogger logger, LogLevel level, string rangeId, ulong chainId, int unlinked, int inFlight);

    [LoggerMessage(3012, LogLevel.Warning,
        "Hash conflict in range {RangeId} at height {Number}: expected {Expected}, but {Source} has {Found}")]
    public static partial void HashConflictFound(
        ILogger logger, string rangeId, ulong number, Hash32 expected, string source, Hash32 found);

    /// <summary>
    /// While a store is full, every call that needs it fails repeatedly. The store writer logs that once, so these failures are
    /// logged at debug level.
    /// </summary>
    public static void CallFailed(ILogger logger, string grain, Exception exception) => CallFailed(
        logger, exception.GetBaseException() is StoreFullException ? LogLevel.Debug : LogLevel.Warning, grain, exception);

    [LoggerMessage(EventId = 3013, Message = "Call to {Grain} failed; other work continues")]
    private static partial void CallFailed(ILogger logger, LogLevel level, string grain, Exception exception);

    [LoggerMessage(3014, LogLevel.Warning, "Failed to persist the end of range {RangeId}; the next activation will recompute it")]
    public static partial void EndNotWritten(ILogger logger, string rangeId, Exception exception);

    [LoggerMessage(3030, LogLevel.Warning, "Node {Node} ({Client}) returned INVALID for block {Block} of chain {ChainId}")]
    public static partial void ClientReportedInvalid(ILogger logger, ulong chainId, string node, string client, BlockId block);

    [LoggerMessage(3090, LogLevel.Error, "Prevented an inconsistent forkchoice update of node {Node}; report this bug: {Reason}")]
    public static partial void ForkchoiceViolation(ILogger logger, string node, string reason);

    [LoggerMessage(3018, LogLevel.Information, "Chain {ChainId} is {State}, stored up to block {Number}")]
    public static partial void FollowStateChanged(ILogger logger, ulong chainId, FollowState state, ulong number);

    [LoggerMessage(3039, LogLevel.Information, "Chain {ChainId} is {State}; nothing is stored yet")]
    public static partial void FollowStateChangedWithoutBlocks(ILogger logger, ulong chainId, FollowState state);

    [LoggerMessage(3019, LogLevel.Warning, "Reorg on chain {ChainId} from height {First}: old head {Left}, new head {Taken}")]
    public static partial void ChainReorged(ILogger logger, ulong chainId, ulong first, BlockId left, BlockId taken);

    [LoggerMessage(3020, LogLevel.Warning, "Cannot backfill blocks {First} to {Last} of chain {ChainId}: {Reason}")]
    public static partial void BackfillRejected(ILogger logger, ulong chainId, ulong first, ulong last, string reason);

    [LoggerMessage(3021, LogLevel.Information, "The signer of chain {ChainId} changed to {Signer}")]
    public static partial void SignerChanged(ILogger logger, ulong chainId, string signer);

    [LoggerMessage(3022, LogLevel.Information,
        "Sync to block {Hash} of chain {ChainId} ended: {State}; {Asked} data sources were queried")]
    public static partial void TargetEnded(ILogger logger, Hash32 hash, ulong chainId, TargetState state, int asked);

    [LoggerMessage(3023, LogLevel.Information, "State sync of root {Root} on chain {ChainId} ended: {State}. {Text}")]
    public static partial void StateEnded(ILogger logger, Hash32 root, ulong chainId, StateSyncState state, string text);

    [LoggerMessage(3031, LogLevel.Information, "Pruned {Blocks} blocks of chain {ChainId} below height {Below}")]
    public static partial void Pruned(ILogger logger, ulong chainId, long blocks, ulong below);

    [LoggerMessage(3032, LogLevel.Warning, "Failed to prune all blocks of chain {ChainId} below height {Below}")]
    public static partial void PruneFailed(ILogger logger, ulong chainId, ulong below, Exception exception);

    [LoggerMessage(3042, LogLevel.Warning, "Failed to prune all blocks of chain {ChainId} below height {Below}. {Reason}")]
    public static partial void PruneOutOfSpace(ILogger logger, ulong chainId, ulong below, string reason);

    [LoggerMessage(3043, LogLevel.Warning, "Failed to read or store receipts of chain {ChainId}; retrying with the next batch")]
    public static partial void ReceiptsFailed(ILogger logger, ulong chainId, Exception exception);

    [LoggerMessage(3024, LogLevel.Information, "Pruned {Deleted} unreferenced state items of chain {ChainId}")]
    public static partial void StatesPruned(ILogger logger, long deleted, ulong chainId);

    [LoggerMessage(3044, LogLevel.Information, "Node {Node} is at the tip, at block {Number}")]
    public static partial void AtTip(ILogger logger, string node, ulong number);

    [LoggerMessage(3144, LogLevel.Warning,
        "Node {Node} has an unencrypted secret in the database. Set the same cluster.secret on all silos to encrypt it")]
    public static partial void UnencryptedSecret(ILogger logger, string node);

    [LoggerMessage(3070, LogLevel.Warning,
        "Failover: OpSync took over node {Node} of chain {ChainId}; its driver ({Driver}) stopped at block {Number}")]
    public static partial void Failover(ILogger logger, string node, ulong chainId, string driver, ulong number);

    [LoggerMessage(3071, LogLevel.Information,
        "Failback: OpSync is on standby for node {Node} of chain {ChainId}; its driver ({Driver}) is back at block {Number}")]
    public static partial void Failback(ILogger logger, string node, ulong chainId, string driver, ulong number);

#pragma warning disable SYSLIB1015 // The identifiers appear only as JSON fields; {Subject} has them in the text.
    [LoggerMessage(3040, LogLevel.Warning, "Incident {Code} ({Severity}) opened for {Subject}: {Text} {Advice}")]
    public static partial void IncidentOpened(
        ILogger logger, string subject, string code, string severity, string text, string advice,
        string? Node, ulong? ChainId, string? PeerId);

    [LoggerMessage(3072, LogLevel.Warning, "Incident {Code} for {Subject} changed to {Severity}: {Text}")]
    public static partial void IncidentSeverityChanged(
        ILogger logger, string subject, string code, string severity, string text, string? Node, ulong? ChainId, string? PeerId);

    [LoggerMessage(3041, LogLevel.Information, "Incident {Code} resolved for {Subject} after {Duration}")]
    public static partial void IncidentResolved(
        ILogger logger, string subject, string code, TimeSpan duration, string? Node, ulong? ChainId, string? PeerId);
#pragma warning restore SYSLIB1015
}
