using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;

namespace OpSync.Codec.Json;

/// <summary>Reads the header out of a block of <c>eth_getBlockByNumber</c>.</summary>
public static class BlockHeaderJson
{
    /// <summary>Writes the header as RLP.</summary>
    /// <param name="json">The block object. Its transactions are ignored.</param>
    /// <param name="target">At least <see cref="BlockHeaderView.SizeMax"/> bytes.</param>
    /// <returns>Bytes written; 0 if a field is missing or the header does not match the block's hash.</returns>
    public static int Read(JsonElement json, ChainSpec chain, Span<byte> target)
    {
        HexFields fields = new(json);
        ExecutionPayload block = PayloadJson.ReadCommon(fields, "number", "hash", "miner", "mixHash");
        PayloadVersion version = PayloadJson.LayoutOf(fields, chain.VersionAt(block.Timestamp));
        PayloadJson.ReadBlobFields(fields, block, version);
        if (version.HasEnvelope()) block.ParentBeaconBlockRoot = fields.Hash("parentBeaconBlockRoot");
        if (version >= PayloadVersion.V4) block.WithdrawalsRoot = fields.Hash("withdrawalsRoot");
        BlockHeaderView header = block.ToHeader(version, fields.Hash("transactionsRoot"));
        if (fields.Error is not null) return 0;
        int written = header.Write(target);
        return Keccak256.Hash(target[..written]) == block.BlockHash ? written : 0;
    }
}
