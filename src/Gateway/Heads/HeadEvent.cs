using System.Globalization;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Live;

namespace OpSync.Gateway.Heads;

/// <summary>A header, as <see cref="HeadFeed"/> tells it.</summary>
/// <param name="ReceiptsRoot">What proves the receipts of the block.</param>
/// <param name="LogsBloom">What logs it may have.</param>
internal readonly record struct HeadEvent(BlockId Block, Hash32 ParentHash, Hash32 ReceiptsRoot, byte[] LogsBloom)
{
    /// <summary>The block below it; null for the lowest there is.</summary>
    public BlockId? Parent => Block.Number == 0 ? null : new BlockId(Block.Number - 1, ParentHash);

    /// <summary>Reads a new head.</summary>
    public static HeadEvent Read(LiveEvent head)
    {
        using JsonDocument header = JsonDocument.Parse(head.Json);
        return Read(header.RootElement);
    }

    /// <summary>Reads the blocks that the chain has left, the lowest first.</summary>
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
            : throw new InvalidDataException("A head was told in another form.");
}

/// <summary>Blocks that were too many to be told one by one.</summary>
/// <param name="First">The lowest height.</param>
/// <param name="Last">The highest block, which all others lead to.</param>
internal readonly record struct SkippedHeadsEvent(ulong First, BlockId Last)
{
    /// <summary>As it is told.</summary>
    public byte[] ToJson() => Encoding.ASCII.GetBytes(
        string.Create(CultureInfo.InvariantCulture, $"[{First},{Last.Number},\"{Last.Hash}\"]"));

    public static SkippedHeadsEvent Read(LiveEvent gap)
    {
        using JsonDocument parts = JsonDocument.Parse(gap.Json);
        JsonElement all = parts.RootElement;
        return new SkippedHeadsEvent(all[0].GetUInt64(), new BlockId(all[1].GetUInt64(), Hash32.Parse(all[2].GetString()!)));
    }
}
