using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;

namespace OpSync.Silo;

/// <summary>Every log message of the silo; event ids 5000 to 5999.</summary>
internal static partial class Log
{
    [LoggerMessage(5001, LogLevel.Warning, "Failed to deliver {Items} to a grain, attempt {Attempt}")]
    public static partial void DeliveryFailed(ILogger logger, string items, int attempt, Exception exception);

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

    [LoggerMessage(5008, LogLevel.Error, "Handling a block failed unexpectedly")]
    public static partial void BlockHandlingFailed(ILogger logger, Exception exception);

    [LoggerMessage(5014, LogLevel.Debug,
        "Failed to lease rate limit tokens for a peer from the cluster; using a small local bucket: {Reason}")]
    public static partial void LeaseFailed(ILogger logger, string reason);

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

    [LoggerMessage(5019, LogLevel.Warning, "RPC endpoint {Endpoint} of chain {ChainId} is unusable: {Reason}")]
    public static partial void EndpointFailed(ILogger logger, string endpoint, ulong chainId, string reason);

    [LoggerMessage(5020, LogLevel.Information, "RPC endpoint {Endpoint} serves blocks of chain {ChainId}: {Agent}")]
    public static partial void EndpointResponding(ILogger logger, string endpoint, ulong chainId, string agent);

    [LoggerMessage(5021, LogLevel.Debug, "RPC endpoint {Endpoint} returned no block: {Reason}")]
    public static partial void EndpointReturnedNoBlock(ILogger logger, string endpoint, string reason);

    [LoggerMessage(5022, LogLevel.Warning, "Failed to decode block {Number} from an RPC endpoint: {Reason}")]
    public static partial void BlockNotRead(ILogger logger, ulong number, string reason);

    [LoggerMessage(5023, LogLevel.Debug, "Failed to refresh the nodes that serve blocks: {Reason}")]
    public static partial void NodeSourcesNotRefreshed(ILogger logger, string reason);

    [LoggerMessage(5024, LogLevel.Debug, "Subscription to new heads at {Endpoint} failed; polling continues: {Reason}")]
    public static partial void SubscriptionFailed(ILogger logger, string endpoint, string reason);

    [LoggerMessage(5040, LogLevel.Information, "RPC endpoint {Endpoint} returned no account proof: {Reason}")]
    public static partial void EndpointProofFailed(ILogger logger, string endpoint, string reason);

    [LoggerMessage(5041, LogLevel.Information, "Discovered peer {PeerId} of chain {ChainId}")]
    public static partial void PeerFound(ILogger logger, string peerId, ulong chainId);

    [LoggerMessage(5042, LogLevel.Warning,
        "Discovery and devp2p require a secp256k1 identity. Generate one with 'opsync key new'")]
    public static partial void NoNodeKey(ILogger logger);

    [LoggerMessage(5043, LogLevel.Warning, "Failed to send {Notes} to {Receiver}: {Reason}")]
    public static partial void WebhookFailed(ILogger logger, string receiver, string notes, string reason);

    [LoggerMessage(5044, LogLevel.Information, "{Receiver} accepts {Notes} again")]
    public static partial void WebhookRecovered(ILogger logger, string receiver, string notes);

    [LoggerMessage(5047, LogLevel.Information, "Added node {Node}: {Host} resolves to its address")]
    public static partial void NodeFound(ILogger logger, string node, string host);

    [LoggerMessage(5048, LogLevel.Information, "Removed node {Node}: {Host} no longer resolves to its address")]
    public static partial void NodeRemoved(ILogger logger, string node, string host);

    [LoggerMessage(5049, LogLevel.Warning, "DNS discovery for '{Group}' failed; its nodes are unchanged: {Reason}")]
    public static partial void NodesNotFound(ILogger logger, string group, string reason);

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

    [LoggerMessage(5108, LogLevel.Information, "Handed over to the other instance of the HA pair at {Address}")]
    public static partial void PairHandedOver(ILogger logger, string address);

    [LoggerMessage(
        5109, LogLevel.Warning,
        "Failed to hand over to the other instance of the HA pair at {Address}: {Reason}. If it is running, it takes over the "
            + "clients that stall")]
    public static partial void PairHandoverFailed(ILogger logger, string address, string reason);

    [LoggerMessage(5084, LogLevel.Debug, "Failed to connect to {PeerId} for gossip: {Outcome}")]
    public static partial void GossipDialFailed(ILogger logger, PeerId peerId, DialOutcome outcome);

    [LoggerMessage(5050, LogLevel.Error, "{Part} failed and is restarting")]
    public static partial void Failed(ILogger logger, string part, Exception exception);

    [LoggerMessage(5045, LogLevel.Warning, "The webhook at {Receiver} rejected an incident notification: {Reason}")]
    public static partial void IncidentNotDelivered(ILogger logger, string receiver, string reason);
}
