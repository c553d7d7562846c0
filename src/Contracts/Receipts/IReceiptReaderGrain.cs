using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Receipts;

/// <summary>
/// Reads the receipts of one chain's stored blocks. Receipts are stored alongside the blocks; missing ones are requested from
/// execution clients and RPC endpoints and verified against the headers. Stateless; keyed by chain id.
/// </summary>
[Alias("opsync.IReceiptReaderGrain"), Version(3)]
public interface IReceiptReaderGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Returns the receipts of as many of the given blocks as fit in one response, and at least those of the first. Call again
    /// for the rest.
    /// </summary>
    /// <param name="blocks">At most <see cref="GetReceiptsRequest.BlocksMax"/>.</param>
    [Alias("read-part"), ResponseTimeout("00:00:30")]
    Task<ReceiptsPage> ReadPart([Immutable] ReceiptsBlockRef[] blocks);

    /// <summary>
    /// Like <see cref="ReadPart"/>, for a stream: the blocks may have any height and trust rank, their download counts
    /// against the caller's share, and even the first list is returned only if it is within the request's limit.
    /// </summary>
    [Alias("read-for-stream"), ResponseTimeout("00:00:30")]
    Task<ReceiptsPage> ReadForStream(StreamReceiptsRequest request);

    /// <summary>
    /// Returns false if the chain has no execution client, RPC endpoint or devp2p peer that could supply receipts, whether
    /// reachable or not. Sends no request to any of them.
    /// </summary>
    [Alias("has-sources")]
    Task<bool> HasSources();

    /// <summary>Scans the bloom filters of stored headers for blocks that may contain matching logs.</summary>
    [Alias("find"), ResponseTimeout("00:00:30")]
    Task<LogCandidateBlocks> Find(LogQuery query);

    /// <summary>Queries the RPC endpoints for the hash of the block that contains a transaction.</summary>
    [Alias("locate"), ResponseTimeout("00:00:30")]
    Task<LocateResult> Locate(Hash32 transaction);

    /// <summary>
    /// Returns the hash of the canonical block that contains a transaction, among blocks with stored receipts; null if there is
    /// none. In rare cases the block contains a different transaction with the same hash prefix.
    /// </summary>
    [Alias("locate-stored")]
    Task<Hash32?> LocateStored(Hash32 transaction);
}

/// <summary>A stream's request for receipts.</summary>
/// <param name="Blocks">In ascending order, at most <see cref="GetReceiptsRequest.BlocksMax"/>.</param>
/// <param name="Caller">Name of the stream's token. Callers have equal shares of each data source.</param>
/// <param name="IsHistory">
/// False if the stream has caught up with its head. It then does not queue behind the same caller's other streams.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.stream-receipts-request")]
public sealed record StreamReceiptsRequest(
    [property: Id(0)] ReceiptsBlockRef[] Blocks, [property: Id(1)] string Caller, [property: Id(2)] bool IsHistory)
{
    /// <summary>The size of the lists that the stream can keep; 0 for the limit of any page.</summary>
    [Id(3)] public int BytesMax { get; init; }
}

/// <summary>Result of <see cref="IReceiptReaderGrain.Locate"/>. Both members are null if the transaction is absent.</summary>
/// <param name="Block">Hash of the block that contains the transaction, or null.</param>
/// <param name="Problem">Human-readable reason why it is unknown whether the transaction exists, or null.</param>
[GenerateSerializer, Immutable, Alias("opsync.locate-result")]
public sealed record LocateResult([property: Id(0)] Hash32? Block, [property: Id(1)] string? Problem);

/// <summary>Builds references to readers: the key is the chain id.</summary>
public static class ReceiptReaderKey
{
    /// <summary>A reader of a chain's receipts.</summary>
    public static IReceiptReaderGrain GetReceipts(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IReceiptReaderGrain>(unchecked((long)chainId));
}

/// <summary>Query for blocks that may contain matching logs.</summary>
/// <param name="First">Lowest height.</param>
/// <param name="Last">Highest height.</param>
/// <param name="Wanted">
/// Groups of alternatives, as computed by <see cref="OpSync.Codec.Receipts.LogsBloom.BitsOf"/>. A log must match one entry of
/// each group.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.log-query")]
public sealed record LogQuery([property: Id(0)] ulong First, [property: Id(1)] ulong Last, [property: Id(2)] ulong[][] Wanted);

/// <summary>Blocks that may contain matching logs.</summary>
/// <param name="Blocks">In ascending order.</param>
/// <param name="Next">Height at which to continue; above the last height if the scan is complete.</param>
/// <param name="IsMissing">True if the block at <paramref name="Next"/> is not stored.</param>
[GenerateSerializer, Immutable, Alias("opsync.log-places")]
public sealed record LogCandidateBlocks(
    [property: Id(0)] ReceiptsBlockRef[] Blocks, [property: Id(1)] ulong Next, [property: Id(2)] bool IsMissing);
