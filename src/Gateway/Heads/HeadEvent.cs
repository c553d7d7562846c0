using System.Globalization;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Live;

namespace OpSync.Gateway.Heads;

/// <summary>A header as published by <see cref="HeadFeed"/>.</summary>
/// <param name="ReceiptsRoot">Used to verify the block's receipts.</param>
/// <param name="LogsBloom">Bloom filter of the block's logs.</param>
internal readonly record struct HeadEvent(BlockId Block, Hash32 ParentHash, Hash32 ReceiptsRoot, byte[] LogsBloom)
{
    /// <summary>The parent block, or null at height 0.</summary>
    public BlockId? Parent => Block.Number == 0 ? null : new BlockId(Block.Number - 1, ParentHash);

    /// <summary>Reads a new head.</summary>
    public static HeadEvent Read(LiveEvent head)
    {
        using JsonDocument header = JsonDocument.Parse(head.Json);
        return Read(header.RootElement);
    }

    /// <summary>Reads the reorged-out blocks, lowest first.</summary>
    public static HeadEvent[] ReadReorged(LiveEvent reorged)
    {
        using JsonDocument headers = JsonDocument.Parse(reorged.Json);
        return [.. headers.RootElement.EnumerateArray().Select(Read)];
    }

    private static HeadEvent Read(JsonElement root) =>
        HexJson.TryReadBlockId(root, out BlockId block)
        && Hash32.TryParse(root.GetProperty("parentHash"u8).GetString(), out Hash32 parent)
        && Hash32.TryParse(root.GetProperty("receiptsRoot"u8).GetString(), out Hash32 receiptsRoot)
        && Hex.TryDecode(root.GetProperty("logsBloom"u8).GetString(), out byte[]? bloom)
        && bloom.Length == Codec.Receipts.LogsBloom.Size
            ? new HeadEvent(block, parent, receiptsRoot, bloom)
            : throw new InvalidDataException("A head event has an unexpected format.");
}

/// <summary>A range of blocks that is too long to publish individually.</summary>
/// <param name="First">The lowest height.</param>
/// <param name="Last">The highest block, which descends from all the others.</param>
internal readonly record struct SkippedHeadsEvent(ulong First, BlockId Last)
{
    /// <summary>Serializes the event's payload.</summary>
    public byte[] ToJson() => Encoding.ASCII.GetBytes(
        string.Create(CultureInfo.InvariantCulture, $"[{First},{Last.Number},\"{Last.Hash}\"]"));

    public static SkippedHeadsEvent Read(LiveEvent gap)
    {
        using JsonDocument parts = JsonDocument.Parse(gap.Json);
        JsonElement all = parts.RootElement;
        return new SkippedHeadsEvent(all[0].GetUInt64(), new BlockId(all[1].GetUInt64(), Hash32.Parse(all[2].GetString()!)));
    }
}
