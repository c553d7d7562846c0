using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Grains;

/// <summary>Every log message of the grains; event ids 3000 to 3999.</summary>
internal static partial class Log
{
    [LoggerMessage(3001, LogLevel.Warning, "Peer {PeerId} sent {Sent} at height {Number}; the trusted hash is {Trusted}")]
    public static partial void PeerSentWrongBlock(ILogger logger, string peerId, ulong number, Hash32 sent, Hash32 trusted);

    [LoggerMessage(3002, LogLevel.Warning, "Peer {PeerId} is banned until {Until:u}")]
    public static partial void PeerBanned(ILogger logger, string peerId, DateTimeOffset? until);

    [LoggerMessage(3004, LogLevel.Information, "Peer {PeerId}: {Act} by an operator")]
    public static partial void PeerOperatorAction(ILogger logger, string peerId, string act);

    [LoggerMessage(3005, LogLevel.Information, "{Network} is blocked by an operator until {Until}")]
    public static partial void NetworkBlocked(ILogger logger, string network, string until);

    [LoggerMessage(3006, LogLevel.Information, "{Network} is unblocked by an operator")]
    public static partial void NetworkUnblocked(ILogger logger, string network);

    [LoggerMessage(3007, LogLevel.Warning,
        "The cluster's list is full, with {Max} peers kept out for longer than {PeerId}: only one silo keeps that peer out")]
    public static partial void BanListFull(ILogger logger, int max, string peerId);

    [LoggerMessage(3008, LogLevel.Information,
        "The rules of a chain changed: charges against peer {PeerId} under the old rules are dropped")]
    public static partial void RulesChanged(ILogger logger, string peerId);

    [LoggerMessage(
        EventId = 3010,
        Message = "Range {RangeId} of chain {ChainId} starts: {First} to {Last}, anchor {Anchor}, generation {Generation}")]
    public static partial void RangeStarts(
        ILogger logger, LogLevel level, string rangeId, ulong chainId, ulong first, ulong last, BlockId anchor, long generation);

    [LoggerMessage(3014, LogLevel.Information,
        "The chain has left {Former}, the anchor of range {RangeId}: it goes on below {Anchor}")]
    public static partial void AnchorReplaced(ILogger logger, string rangeId, BlockId former, BlockId anchor);

    [LoggerMessage(EventId = 3011, Message = "Range {RangeId} of chain {ChainId} ended: {Result}")]
    public static partial void RangeEnded(ILogger logger, LogLevel level, string rangeId, ulong chainId, string result);

    [LoggerMessage(
        EventId = 3017,
        Message = "Range {RangeId} of chain {ChainId} is interrupted: "
            + "{Unlinked} unlinked and {InFlight} pending blocks are fetched again")]
    public static partial void RangeInterrupted(
        ILogger logger, LogLevel level, string rangeId, ulong chainId, int unlinked, int inFlight);

    [LoggerMessage(3012, LogLevel.Warning, "Range {RangeId}: height {Number} should be {Expected}, but {Source} has {Found}")]
    public static partial void HashConflictFound(
        ILogger logger, string rangeId, ulong number, Hash32 expected, string source, Hash32 found);

    /// <summary>
    /// While a store is full, every call that needs it fails repeatedly. The store writer logs that once, so these failures are
    /// logged at debug level.
    /// </summary>
    public static void CallFailed(ILogger logger, string grain, Exception exception) => CallFailed(
        logger, exception.GetBaseException() is StoreFullException ? LogLevel.Debug : LogLevel.Warning, grain, exception);

    [LoggerMessage(EventId = 3013, Message = "A call to {Grain} failed; other work goes on")]
    private static partial void CallFailed(ILogger logger, LogLevel level, string grain, Exception exception);

    [LoggerMessage(3014, LogLevel.Warning,
        "The end of range {RangeId} could not be written; the next activation works it out again")]
    public static partial void EndNotWritten(ILogger logger, string rangeId, Exception exception);

    [LoggerMessage(3030, LogLevel.Warning, "Chain {ChainId}: node {Node} ({Client}) calls block {Block} invalid")]
    public static partial void ClientReportedInvalid(ILogger logger, ulong chainId, string node, string client, BlockId block);

    [LoggerMessage(3018, LogLevel.Information, "Chain {ChainId} is {State}, stored up to block {Number}")]
    public static partial void FollowStateChanged(ILogger logger, ulong chainId, FollowState state, ulong number);

    [LoggerMessage(3039, LogLevel.Information, "Chain {ChainId} is {State}; nothing is stored yet")]
    public static partial void FollowStateChangedWithoutBlocks(ILogger logger, ulong chainId, FollowState state);

    [LoggerMessage(3019, LogLevel.Warning, "Chain {ChainId} left {Left} for {Taken}: other blocks from height {First} on")]
    public static partial void ChainReorged(ILogger logger, ulong chainId, ulong first, BlockId left, BlockId taken);

    [LoggerMessage(3020, LogLevel.Warning, "The gap {First} to {Last} of chain {ChainId} cannot be filled: {Reason}")]
    public static partial void BackfillRejected(ILogger logger, ulong chainId, ulong first, ulong last, string reason);

    [LoggerMessage(3021, LogLevel.Information, "Blocks of chain {ChainId} are signed by {Signer} now")]
    public static partial void SignerChanged(ILogger logger, ulong chainId, string signer);

    [LoggerMessage(
        3022, LogLevel.Information, "The sync to block {Hash} of chain {ChainId} has ended: {State}; {Asked} sources were asked")]
    public static partial void TargetEnded(ILogger logger, Hash32 hash, ulong chainId, TargetState state, int asked);

    [LoggerMessage(3023, LogLevel.Information, "The fetch of the state {Root} of chain {ChainId} has ended: {State}. {Text}")]
    public static partial void StateEnded(ILogger logger, Hash32 root, ulong chainId, StateSyncState state, string text);

    [LoggerMessage(3031, LogLevel.Information, "Chain {ChainId}: {Blocks} blocks below height {Below} were deleted")]
    public static partial void Pruned(ILogger logger, ulong chainId, long blocks, ulong below);

    [LoggerMessage(3032, LogLevel.Warning, "Chain {ChainId}: the blocks below height {Below} could not all be deleted")]
    public static partial void PruneFailed(ILogger logger, ulong chainId, ulong below, Exception exception);

    [LoggerMessage(3042, LogLevel.Warning, "Chain {ChainId}: the blocks below height {Below} could not all be deleted. {Reason}")]
    public static partial void PruneOutOfSpace(ILogger logger, ulong chainId, ulong below, string reason);

    [LoggerMessage(
        3043, LogLevel.Warning, "Receipts of chain {ChainId} could not be read or kept; this is tried again with the next ones")]
    public static partial void ReceiptsFailed(ILogger logger, ulong chainId, Exception exception);

    [LoggerMessage(3024, LogLevel.Information, "{Deleted} items that no state of chain {ChainId} needs were deleted")]
    public static partial void StatesPruned(ILogger logger, long deleted, ulong chainId);

    [LoggerMessage(3044, LogLevel.Information, "Node {Node} is at the tip, at block {Number}")]
    public static partial void AtTip(ILogger logger, string node, ulong number);

    [LoggerMessage(3040, LogLevel.Warning, "Not well, {Subject}: {Text} {Advice}")]
    public static partial void IncidentOpened(ILogger logger, string subject, string text, string advice);

    [LoggerMessage(3041, LogLevel.Information, "Over, {Subject}: {Code} lasted {Duration}")]
    public static partial void IncidentResolved(ILogger logger, string subject, string code, TimeSpan duration);
}
