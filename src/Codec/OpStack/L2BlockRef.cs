using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>An L2 block reference with its L1 origin, as in op-node's RPC responses.</summary>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
/// <param name="L1Origin">The L1 origin; null if the block has no L1 attributes.</param>
/// <param name="SequenceNumber">Offset from the first L2 block with that origin; 0 without an origin.</param>
public readonly record struct L2BlockRef(BlockId Id, Hash32 ParentHash, ulong Timestamp, BlockId? L1Origin, ulong SequenceNumber)
{
    /// <summary>Reads the reference of a block whose stated hash was checked.</summary>
    /// <param name="chain">Its chain: genesis takes its origin from there, as it has no transactions.</param>
    /// <returns>False for a block at the genesis number that is not the genesis of the chain.</returns>
    public static bool TryRead(ExecutionPayloadView payload, ChainSpec chain, out L2BlockRef reference)
    {
        BlockId id = new(payload.BlockNumber, payload.BlockHash);
        BlockId? origin = null;
        ulong sequenceNumber = 0;
        if (id.Number == chain.Genesis.Number)
        {
            origin = chain.L1Genesis;
        }
        else if (payload.Transactions.Count > 0 && L1Attributes.TryRead(payload.Transactions[0], out L1Attributes attributes))
        {
            origin = attributes.Origin;
            sequenceNumber = attributes.SequenceNumber;
        }

        reference = new L2BlockRef(id, payload.ParentHash, payload.Timestamp, origin, sequenceNumber);
        return id.Number != chain.Genesis.Number || id == chain.Genesis;
    }

    /// <summary>Reads a result of <c>eth_getBlockByNumber</c>, which has no L1 origin.</summary>
    /// <param name="chain">Supplies a missing timestamp.</param>
    /// <returns>Null if the number or the hash is missing.</returns>
    public static L2BlockRef? FromRpcBlock(JsonElement block, ChainSpec chain)
    {
        if (!HexJson.TryReadBlockId(block, out BlockId id)) return null;
        Hash32 parentHash = Hash32.TryParse(block.Member("parentHash").Text(), out Hash32 parent) ? parent : default;
        ulong timestamp = block.Member("timestamp").Number() ?? 0;
        return new L2BlockRef(id, parentHash, timestamp, null, 0).WithTimestamp(chain);
    }

    /// <summary>
    /// Replaces a timestamp of zero with the block's scheduled time. Zero would make the block look older than any finalized one.
    /// </summary>
    public L2BlockRef WithTimestamp(ChainSpec chain) =>
        Timestamp == 0 ? this with { Timestamp = chain.TimestampOf(Id.Number) } : this;
}
