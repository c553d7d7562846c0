using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Silo;

/// <summary>Every log message of the silo; event ids 5000 to 5999.</summary>
internal static partial class Log
{
    [LoggerMessage(5001, LogLevel.Warning, "Delivering {Items} to a grain failed, attempt {Attempt}")]
    public static partial void DeliveryFailed(ILogger logger, string items, int attempt, Exception exception);

    [LoggerMessage(5003, LogLevel.Debug, "Peer {PeerId} sent a malformed answer for height {Number}: {Fault}")]
    public static partial void Malformed(ILogger logger, string peerId, ulong number, string fault);

    [LoggerMessage(5004, LogLevel.Debug, "Dialling {PeerId} failed: {Problem}")]
    public static partial void DialFailed(ILogger logger, string peerId, string problem);

    [LoggerMessage(5009, LogLevel.Debug, "Peer {PeerId} gave no block {Number}: {Outcome}")]
    public static partial void NoBlock(ILogger logger, string peerId, ulong number, string outcome);

    [LoggerMessage(5010, LogLevel.Error, "Asking {PeerId} for headers failed unexpectedly")]
    public static partial void HeadersFailed(ILogger logger, string peerId, Exception exception);

    [LoggerMessage(5011, LogLevel.Warning, "{Count} {Items} messages never reached their grains; deadlines make up for them")]
    public static partial void ReportsDropped(ILogger logger, string items, long count);

    [LoggerMessage(5012, LogLevel.Warning, "The cluster does not say whom it keeps out; known bans stay: {Problem}")]
    public static partial void ClusterNotReached(ILogger logger, string problem);

    [LoggerMessage(5013, LogLevel.Information, "The cluster says again whom it keeps out")]
    public static partial void ClusterReached(ILogger logger);

    [LoggerMessage(5005, LogLevel.Error, "The store takes no blocks: {Problem}")]
    public static partial void StoreStalled(ILogger logger, string problem);

    [LoggerMessage(5051, LogLevel.Error, "{Problem}")]
    public static partial void StoreFull(ILogger logger, string problem);

    [LoggerMessage(5006, LogLevel.Information, "The store takes blocks again")]
    public static partial void StoreResumed(ILogger logger);

    [LoggerMessage(
        5007, LogLevel.Warning, "Height {Number} is re-pointed from {Replaced} to {Hash}: the new block has the higher rank")]
    public static partial void Repointed(ILogger logger, ulong number, Hash32 replaced, Hash32 hash);

    [LoggerMessage(5008, LogLevel.Error, "Handling a block failed unexpectedly")]
    public static partial void BlockHandlingFailed(ILogger logger, Exception exception);

    [LoggerMessage(5014, LogLevel.Debug, "The cluster gives no tokens for a peer; a small local bucket does: {Problem}")]
    public static partial void LeaseFailed(ILogger logger, string problem);

    [LoggerMessage(5015, LogLevel.Warning, "The trusted source {Source} of chain {ChainId} does not answer: {Problem}")]
    public static partial void SourceFailed(ILogger logger, string source, ulong chainId, string problem);

    [LoggerMessage(
        5016, LogLevel.Information, "The trusted source {Source} of chain {ChainId} answers: safe {Safe}, finalized {Finalized}")]
    public static partial void SourceResponding(ILogger logger, string source, ulong chainId, ulong? safe, ulong? finalized);

    [LoggerMessage(5046, LogLevel.Warning,
        "The trusted source {Source} is no op-supernode. Other chains can make blocks of chain {ChainId} invalid that it calls "
            + "safe: name an op-supernode, or let the node follow one with --l2.follow.source")]
    public static partial void NoSupernode(ILogger logger, string source, ulong chainId);

    [LoggerMessage(5017, LogLevel.Warning, "The signer of chain {ChainId} cannot be read from {Endpoint}: {Problem}")]
    public static partial void SignerNotRead(ILogger logger, string endpoint, ulong chainId, string problem);

    [LoggerMessage(5018, LogLevel.Debug, "Peer {PeerId} sent a block of chain {ChainId} that is not taken: {Rule}")]
    public static partial void GossipRejected(ILogger logger, string peerId, ulong chainId, GossipRule rule);

    [LoggerMessage(5019, LogLevel.Warning, "The endpoint {Endpoint} of chain {ChainId} cannot be asked for blocks: {Problem}")]
    public static partial void EndpointFailed(ILogger logger, string endpoint, ulong chainId, string problem);

    [LoggerMessage(5020, LogLevel.Information, "The endpoint {Endpoint} gives blocks of chain {ChainId}: {Agent}")]
    public static partial void EndpointResponding(ILogger logger, string endpoint, ulong chainId, string agent);

    [LoggerMessage(5021, LogLevel.Debug, "The endpoint {Endpoint} gave no block: {Problem}")]
    public static partial void EndpointReturnedNoBlock(ILogger logger, string endpoint, string problem);

    [LoggerMessage(5022, LogLevel.Warning, "A block of an endpoint cannot be read: number {Number}, {Problem}")]
    public static partial void BlockNotRead(ILogger logger, ulong number, string problem);

    [LoggerMessage(5040, LogLevel.Information, "The endpoint {Endpoint} proves no account: {Problem}")]
    public static partial void EndpointProofFailed(ILogger logger, string endpoint, string problem);

    [LoggerMessage(5041, LogLevel.Information, "Found {Peer} of chain {ChainId}")]
    public static partial void PeerFound(ILogger logger, string peer, ulong chainId);

    [LoggerMessage(5042, LogLevel.Warning,
        "Discovery and execution clients need a secp256k1 identity, not one of another kind: 'opsync key new' makes one")]
    public static partial void NoNodeKey(ILogger logger);

    [LoggerMessage(5043, LogLevel.Warning, "{Receiver} does not take {Notes}: {Problem}")]
    public static partial void WebhookFailed(ILogger logger, string receiver, string notes, string problem);

    [LoggerMessage(5044, LogLevel.Information, "{Receiver} takes {Notes} again")]
    public static partial void WebhookRecovered(ILogger logger, string receiver, string notes);

    [LoggerMessage(5047, LogLevel.Information, "The node {Node} is new: {Host} has its address")]
    public static partial void NodeFound(ILogger logger, string node, string host);

    [LoggerMessage(5048, LogLevel.Information, "The node {Node} is forgotten: {Host} does not have its address any more")]
    public static partial void NodeRemoved(ILogger logger, string node, string host);

    [LoggerMessage(5049, LogLevel.Warning, "The nodes of '{Group}' stay as they are for now: {Problem}")]
    public static partial void NodesNotFound(ILogger logger, string group, string problem);

    [LoggerMessage(5050, LogLevel.Error, "{Part} has failed, and begins again")]
    public static partial void Failed(ILogger logger, string part, Exception exception);

    [LoggerMessage(5045, LogLevel.Warning, "An incident was not told to the webhook at {Receiver}: {Problem}")]
    public static partial void IncidentNotDelivered(ILogger logger, string receiver, string problem);
}
