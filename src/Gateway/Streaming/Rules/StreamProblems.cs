using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>The problems with which a stream of records ends.</summary>
internal static class StreamProblems
{
    public static StreamStep.Fail Stopping { get; } = Unavailable("This gateway is stopping. Resume the stream.");

    public static StreamStep.Fail Busy { get; } =
        new(503, "busy", "Other streams are using all memory for blocks. Resume the stream.");

    public static StreamStep.Fail Ended { get; } =
        new(409, "stream-ended", "An administrator has ended this stream. Contact the operator before you open it again.");

    public static StreamStep.Fail NoReceiptSource { get; } = new(
        422, "no-receipts",
        "This chain has no execution client, RPC endpoint or devp2p peer that could supply receipts. Add a JSON-RPC URL to "
            + "chains[].endpoints, or omit receipts and logs from include.");

    public static StreamStep.Fail Unavailable(string detail) => new(503, "unavailable", detail);

    public static StreamStep.Fail UnknownParent(BlockId parent) => new(
        409, "unknown-parent",
        $"Block {parent} is not canonical. Drop it, and request the stream again with from={parent.Number} and the hash of the "
            + "block below it as parent.");

    public static StreamStep.Fail HistoryConflict(string cause) => new(
        409, "history-conflict",
        $"Finalized blocks do not form one chain. {cause} Check chains[].source, chains[].historySource and the stored blocks.");

    public static StreamStep.Fail NoAnchor(ulong number, string? cause) => new(
        422, "no-anchor",
        $"Block {number} cannot be verified, because no trusted hash is known at or shortly above it. {cause} "
            + "Set chains[].historySource to the JSON-RPC URL of an execution client that you trust.");

    public static StreamStep.Fail OverQuota(ulong number, string cause) =>
        new(422, "quota-exceeded", $"Block {number} cannot be fetched. {cause}");

    public static StreamStep.Fail NoReceipts(ulong number, string cause) => new(
        422, "no-receipts",
        $"No data source has the receipts of block {number}: {cause}. Add the JSON-RPC URL of an archive node to "
            + "chains[].endpoints.");

    public static StreamStep.Fail ReceiptsTooLarge(ulong number, string cause) => new(
        422, "receipts-too-large",
        $"The receipts of block {number} cannot be sent: {cause}. Read them from an execution client, and resume the stream "
            + $"with from={number + 1}.");

    public static StreamStep.Fail MayNotFetch(ulong number) => new(
        403, "forbidden", $"Block {number} must be fetched or verified first, which needs a token with the scope stream.");
}
