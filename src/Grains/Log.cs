using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;

namespace OpSync.Grains;

/// <summary>Log messages of the core's grains, with event IDs from 3000 to 3999.</summary>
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

    [LoggerMessage(3014, LogLevel.Warning, "Failed to persist the end of range {RangeId}; the next activation will recompute it")]
    public static partial void EndNotWritten(ILogger logger, string rangeId, Exception exception);

    [LoggerMessage(3022, LogLevel.Information,
        "Sync to block {Hash} of chain {ChainId} ended: {State}; {Asked} data sources were queried")]
    public static partial void TargetEnded(ILogger logger, Hash32 hash, ulong chainId, TargetState state, int asked);

    [LoggerMessage(3031, LogLevel.Information, "Pruned {Blocks} blocks of chain {ChainId} below height {Below}")]
    public static partial void Pruned(ILogger logger, ulong chainId, long blocks, ulong below);

    [LoggerMessage(3032, LogLevel.Warning, "Failed to prune all blocks of chain {ChainId} below height {Below}")]
    public static partial void PruneFailed(ILogger logger, ulong chainId, ulong below, Exception exception);

    [LoggerMessage(3042, LogLevel.Warning, "Failed to prune all blocks of chain {ChainId} below height {Below}. {Reason}")]
    public static partial void PruneOutOfSpace(ILogger logger, ulong chainId, ulong below, string reason);
}
