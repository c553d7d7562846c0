using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>
/// A result of <c>optimism_safeHeadAtL1Block</c>: the last entry of a node's safe head database at or below an L1 height.
/// </summary>
/// <param name="L1Block">The L1 block up to which the node had read when it derived the safe head.</param>
internal readonly record struct SafeHeadRecord(BlockId L1Block, BlockId SafeHead)
{
    /// <summary>Returns the L1 height at which a record proves finality; null if the source cannot have such a record.</summary>
    public static ulong? FindL1Height(SyncStatus status, ChainSpec chain)
    {
        // With Alt-DA, the record is of the commitment's inclusion, which a challenge can still void.
        ulong finalized = status.FinalizedL1.Id.Number;
        if (finalized <= chain.AltDaWindow) return null;

        // Until the source has read past finalized L1, it may have records of a reorged L1, or not have seen such a challenge.
        return status.CurrentL1.Id.Number > finalized ? finalized - chain.AltDaWindow : null;
    }

    /// <summary>Parses the result for an L1 height.</summary>
    /// <returns>Null if it is invalid, or has no L1 block, as that of a light op-node.</returns>
    public static SafeHeadRecord? Read(JsonElement json, ulong l1Height)
    {
        if (ReadBlock(json.Member("l1Block")) is not { } l1Block || l1Block.Number > l1Height) return null;
        return ReadBlock(json.Member("safeHead")) is { } safeHead ? new SafeHeadRecord(l1Block, safeHead) : null;
    }

    private static BlockId? ReadBlock(JsonElement json)
    {
        if (!Hash32.TryParse(json.Member("hash").Text(), out Hash32 hash) || hash.IsZero) return null;
        return json.Member("number").Number() is { } number ? new BlockId(number, hash) : null;
    }
}
