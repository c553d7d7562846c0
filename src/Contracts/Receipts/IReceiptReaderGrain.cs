using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Receipts;

/// <summary>Receipts of one chain's stored blocks. They are stored beside these; for those that are not, execution clients and
/// RPC endpoints are asked, and the headers prove them. Stateless; keyed by chain id.</summary>
[Alias("opsync.IReceiptReaderGrain"), Version(2)]
public interface IReceiptReaderGrain : IGrainWithIntegerKey
{
    /// <summary>The receipts of some blocks, whatever their size. Gateways of the last release ask so.</summary>
    /// <param name="blocks">At most <see cref="GetReceiptsRequest.BlocksMax"/>.</param>
    [Alias("read"), ResponseTimeout("00:00:30")]
    Task<ReceiptsPage> Read([Immutable] ReceiptsBlockRef[] blocks);

    /// <summary>The receipts of some blocks, as many as one answer has room for: the first of them at least. The rest comes with
    /// the next call.</summary>
    /// <param name="blocks">At most <see cref="GetReceiptsRequest.BlocksMax"/>.</param>
    [Alias("read-part"), ResponseTimeout("00:00:30")]
    Task<ReceiptsPage> ReadPart([Immutable] ReceiptsBlockRef[] blocks);

    /// <summary>Looks through the headers of stored blocks for those that may have certain logs.</summary>
    [Alias("find"), ResponseTimeout("00:00:30")]
    Task<LogCandidateBlocks> Find(LogQuery query);

    /// <summary>The hash of the block that has a transaction, as some client says; null if none knows it.</summary>
    [Alias("locate"), ResponseTimeout("00:00:30")]
    Task<Hash32?> Locate(Hash32 transaction);

    /// <summary>The hash of the canonical block that has a transaction, among the blocks whose receipts are stored; null if none
    /// has it. Rarely, it has another one whose hash begins alike.</summary>
    [Alias("locate-stored")]
    Task<Hash32?> LocateStored(Hash32 transaction);
}

/// <summary>Builds references to readers: the key is the chain id.</summary>
public static class ReceiptReaderKey
{
    /// <summary>A reader of a chain's receipts.</summary>
    public static IReceiptReaderGrain GetReceipts(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IReceiptReaderGrain>(unchecked((long)chainId));
}

/// <summary>Receipts of blocks.</summary>
/// <param name="Lists">Those of each block, as <see cref="OpSync.Codec.Receipts.ReceiptList"/> reads them; null where nobody gave
/// them, or where one answer had no room for them.</param>
/// <param name="Problem">Why some are missing, in words for a person; empty if they come with the next call.</param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-page")]
public sealed record ReceiptsPage([property: Id(0)] byte[]?[] Lists, [property: Id(1)] string Problem = "");

/// <summary>Which blocks may have certain logs.</summary>
/// <param name="First">Lowest height.</param>
/// <param name="Last">Highest height.</param>
/// <param name="Wanted">Alternatives of which a log has one each, as <see cref="OpSync.Codec.Receipts.LogsBloom.BitsOf"/> gives
/// them.</param>
[GenerateSerializer, Immutable, Alias("opsync.log-query")]
public sealed record LogQuery([property: Id(0)] ulong First, [property: Id(1)] ulong Last, [property: Id(2)] ulong[][] Wanted);

/// <summary>Blocks that may have the logs.</summary>
/// <param name="Blocks">In ascending order.</param>
/// <param name="Next">The height to go on from: above the last one, if all were looked through.</param>
/// <param name="IsMissing">True if the block at <paramref name="Next"/> is not stored.</param>
[GenerateSerializer, Immutable, Alias("opsync.log-places")]
public sealed record LogCandidateBlocks(
    [property: Id(0)] ReceiptsBlockRef[] Blocks, [property: Id(1)] ulong Next, [property: Id(2)] bool IsMissing);
