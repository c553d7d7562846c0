using System.Buffers;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Bulk;

/// <summary>Builds the header of a stored block from its payload, replacing the lists with their roots.</summary>
public static class HeaderExtractor
{
    /// <summary>Writes the header of a block.</summary>
    /// <param name="wire">The block as a success response of payload_by_number.</param>
    /// <param name="id">Its number and hash.</param>
    /// <param name="target">Room for <see cref="BlockHeaderView.SizeMax"/> bytes.</param>
    /// <returns>Bytes written; 0 if the bytes are not the block that they should be.</returns>
    public static int Extract(ChainSpec chain, ReadOnlySpan<byte> wire, BlockId id, Span<byte> target)
    {
        PayloadVersion version = chain.VersionAt(chain.TimestampOf(id.Number));
        bool isUnpacked = PayloadResponse.TryUnpack(wire, version, out ExecutionPayloadView payload, out byte[] ssz);
        int written = !isUnpacked ? 0
            : BlockHeaderView.From(payload, payload.Transactions.ComputeRoot(KeccakBackend.Auto)).Write(target);
        if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        return isUnpacked && Keccak256.Hash(target[..written]) == id.Hash ? written : 0;
    }
}
