using OpSync.Contracts.Ranges;
using OpSync.Sync.Chains;

namespace OpSync.Grains.Ranges;

/// <summary>Describes what the streams of a chain wait for.</summary>
internal sealed class StreamWaitReporter(ulong chainId, ChainCore core)
{
    private const int WaitsMax = 128;

    public static string DescribeFetching(BlockRange heights, string stall) =>
        $"Blocks {heights.First} to {heights.Last} are being fetched. {stall}".TrimEnd();

    public string Describe(ChunkKey key, StreamWaitCause cause) => cause switch
    {
        StreamWaitCause.Fetching => DescribeFetching(key.Heights, core.Chunks.Find(key)?.Stall ?? ""),
        StreamWaitCause.Limit => "Other streams are using all the chunks that this caller or this chain may fetch at once.",
        StreamWaitCause.Pruning =>
            "Blocks below the retention limit must be pruned before more of them are fetched." + DescribeBlocker(),
        StreamWaitCause.Anchor => $"Block {key.Heights.First} needs an anchor.",
    };

    public StreamWait[] List() =>
    [
        .. core.Streams.All.Where(static s => s.Chunks.Length > 0).GroupBy(FindWait)
            .Where(static g => g.Key.Cause is not null)
            .OrderBy(static g => g.Key.Cause).ThenBy(static g => g.Key.Chunk.Heights).Take(WaitsMax)
            .Select(g => ToWait(g.Key.Chunk, g.Key.Cause!.Value, [.. g])),
    ];

    private string DescribeBlocker()
    {
        if (core.Holds.FindBlocker() is not { } hold) return "";
        string id = hold.RangeId is { } rangeId ? $" ({RangeName.Format(chainId, rangeId)})" : "";
        return $" The blocks from {hold.First} are held by {hold.Holder}{id}.";
    }

    private (ChunkKey Chunk, StreamWaitCause? Cause) FindWait(StreamLease stream) =>
        core.Chunks.Find(stream.Chunks[0]) is { RangeId: not null } chunk
            ? (chunk.Key, StreamWaitCause.Fetching)
            : (stream.Chunks[0], stream.Wait);

    private StreamWait ToWait(ChunkKey key, StreamWaitCause cause, StreamLease[] streams) => new(
        key.Heights, cause, Describe(key, cause), streams.Length,
        [.. streams.Select(static s => s.Caller).Distinct().Order(StringComparer.Ordinal)], core.Chunks.Find(key)?.RangeId);
}
