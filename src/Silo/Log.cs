using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;

namespace OpSync.Silo;

/// <summary>Log messages of the core's I/O, with event IDs from 5000 to 5999.</summary>
internal static partial class Log
{
    [LoggerMessage(5003, LogLevel.Debug, "Peer {PeerId} sent a malformed response for height {Number}: {Reason}")]
    public static partial void Malformed(ILogger logger, string peerId, ulong number, string reason);

    [LoggerMessage(5004, LogLevel.Debug, "Failed to dial peer {PeerId}: {Reason}")]
    public static partial void DialFailed(ILogger logger, string peerId, string reason);

    [LoggerMessage(5009, LogLevel.Debug, "Peer {PeerId} did not return block {Number}: {Outcome}")]
    public static partial void NoBlock(ILogger logger, string peerId, ulong number, string outcome);

    [LoggerMessage(5011, LogLevel.Warning, "Dropped {Count} {Items} messages to grains; timeouts will recover the affected work")]
    public static partial void ReportsDropped(ILogger logger, string items, long count);

    [LoggerMessage(5012, LogLevel.Warning, "Failed to read the cluster's ban list; known bans stay in effect: {Reason}")]
    public static partial void ClusterNotReached(ILogger logger, string reason);

    [LoggerMessage(5013, LogLevel.Information, "The cluster's ban list is available again")]
    public static partial void ClusterReached(ILogger logger);

    [LoggerMessage(5005, LogLevel.Error, "The block store is not accepting blocks: {Reason}")]
    public static partial void StoreStalled(ILogger logger, string reason);

    [LoggerMessage(5051, LogLevel.Error, "{Reason}")]
    public static partial void StoreFull(ILogger logger, string reason);

    [LoggerMessage(5006, LogLevel.Information, "The block store is accepting blocks again")]
    public static partial void StoreResumed(ILogger logger);

    [LoggerMessage(5007, LogLevel.Warning,
        "Replaced canonical block {Replaced} at height {Number} with {Hash}, which has a higher trust rank")]
    public static partial void Repointed(ILogger logger, ulong number, Hash32 replaced, Hash32 hash);

    [LoggerMessage(5014, LogLevel.Debug,
        "Failed to lease rate limit tokens for a peer from the cluster; using a small local bucket: {Reason}")]
    public static partial void LeaseFailed(ILogger logger, string reason);

    [LoggerMessage(5019, LogLevel.Warning, "RPC endpoint {Endpoint} of chain {ChainId} is unusable: {Reason}")]
    public static partial void EndpointFailed(ILogger logger, string endpoint, ulong chainId, string reason);

    [LoggerMessage(5020, LogLevel.Information, "RPC endpoint {Endpoint} serves blocks of chain {ChainId}: {Agent}")]
    public static partial void EndpointResponding(ILogger logger, string endpoint, ulong chainId, string agent);

    [LoggerMessage(5021, LogLevel.Debug, "RPC endpoint {Endpoint} returned no block: {Reason}")]
    public static partial void EndpointReturnedNoBlock(ILogger logger, string endpoint, string reason);

    [LoggerMessage(5022, LogLevel.Warning, "Failed to decode block {Number} from an RPC endpoint: {Reason}")]
    public static partial void BlockNotRead(ILogger logger, ulong number, string reason);

    [LoggerMessage(5040, LogLevel.Information, "RPC endpoint {Endpoint} returned no account proof: {Reason}")]
    public static partial void EndpointProofFailed(ILogger logger, string endpoint, string reason);

    [LoggerMessage(5041, LogLevel.Information, "Discovered peer {PeerId} of chain {ChainId}")]
    public static partial void PeerFound(ILogger logger, string peerId, ulong chainId);

    [LoggerMessage(5042, LogLevel.Warning,
        "Discovery and devp2p require a secp256k1 identity. Generate one with 'opsync key new'")]
    public static partial void NoNodeKey(ILogger logger);

    [LoggerMessage(5080, LogLevel.Warning, "Lost the database and all other silos; this silo's nodes are on standby")]
    public static partial void SiloIsolated(ILogger logger);

    [LoggerMessage(5081, LogLevel.Information, "Reconnected to the database or to another silo")]
    public static partial void SiloReconnected(ILogger logger);

    [LoggerMessage(5082, LogLevel.Warning, "Lost the database; moving this silo's work to silos that still reach it")]
    public static partial void SiloEvacuating(ILogger logger);

    [LoggerMessage(5083, LogLevel.Warning, "Moving node {Node} to silo {Silo}: the node is unreachable from this silo")]
    public static partial void NodeRerouted(ILogger logger, string node, string silo);

    [LoggerMessage(5085, LogLevel.Warning,
        "Moving fork choice of chain {ChainId} to silo {Silo}: its trusted sources are unreachable from this silo")]
    public static partial void ForkChoiceRerouted(ILogger logger, ulong chainId, string silo);

    [LoggerMessage(5089, LogLevel.Information, "Moving peer {PeerId} to silo {Silo}, which has fewer peers")]
    public static partial void PeerRebalanced(ILogger logger, string peerId, string silo);

    [LoggerMessage(5090, LogLevel.Information, "Moved peer {PeerId} to silo {Silo}: it is connected there, and unreachable here")]
    public static partial void UnreachablePeerMoved(ILogger logger, string peerId, string silo);

    [LoggerMessage(5086, LogLevel.Warning,
        "Handover of {Grain} timed out: it is waiting for the database or another silo. If it does not move before this silo "
            + "exits, it resumes once another silo can read its state from the database")]
    public static partial void HandoverTimedOut(ILogger logger, GrainId grain);

    [LoggerMessage(5087, LogLevel.Warning,
        "Stopping without the database: this silo cannot leave the cluster, and may exit with an error. Nodes that fail to "
            + "move to another silo receive no blocks until the database returns")]
    public static partial void StoppingWithoutDatabase(ILogger logger);

    [LoggerMessage(5088, LogLevel.Information, "Discarded a vote to evict silo {Silo}, because it responds again")]
    public static partial void StaleVoteDiscarded(ILogger logger, string silo);

    [LoggerMessage(5160, LogLevel.Warning,
        "Waiting to join the cluster: silo {Silo} is unreachable, but its heartbeat is current. Check the network between silos")]
    public static partial void JoinWaitsForSilo(ILogger logger, string silo);
}
