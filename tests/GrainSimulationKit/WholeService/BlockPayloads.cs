using System.Buffers.Binary;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Creates the payloads of a chain's stored blocks, from which the proof of finality reads the L1 origin.</summary>
internal sealed class BlockPayloads(TrueChain chain)
{
    /// <summary>The layout of the call <c>setL1BlockValuesIsthmus</c>.</summary>
    private const int CallSize = 176, SequenceOffset = 12, NumberOffset = 28, HashOffset = 100;

    private const uint Selector = 0x098999be;

    private readonly Dictionary<Hash32, byte[]> _payloads = [];

    /// <summary>Returns a block as a response of <c>payload_by_number</c>; empty for an invalid block.</summary>
    public ReadOnlyMemory<byte> Find(Hash32 hash)
    {
        if (_payloads.TryGetValue(hash, out byte[]? known)) return known;
        if (chain.Rollup.Find(hash) is not { } block) return default;

        byte[] payload = Encode(block.Ref);
        _payloads[hash] = payload;
        return payload;
    }

    private static byte[] EncodeL1Attributes(L2BlockRef block)
    {
        BlockId origin = block.L1Origin!.Value;
        Span<byte> call = stackalloc byte[CallSize];
        call.Clear();
        BinaryPrimitives.WriteUInt32BigEndian(call, Selector);
        BinaryPrimitives.WriteUInt64BigEndian(call[SequenceOffset..], block.SequenceNumber);
        BinaryPrimitives.WriteUInt64BigEndian(call[NumberOffset..], origin.Number);
        origin.Hash.CopyTo(call[HashOffset..]);

        Span<byte> buffer = stackalloc byte[2 * CallSize];
        RlpWriter rlp = new(buffer);
        int fields = rlp.BeginList();
        rlp.WriteString(new byte[Hash32.Size]);    // source hash
        rlp.WriteString(new byte[Address.Size]);   // from
        rlp.WriteString(new byte[Address.Size]);   // to
        rlp.WriteUInt64(0);                        // mint
        rlp.WriteUInt64(0);                        // value
        rlp.WriteUInt64(0);                        // gas
        rlp.WriteUInt64(0);                        // system transaction
        rlp.WriteString(call);
        rlp.EndList(fields);
        return [L1Attributes.DepositType, .. buffer[..rlp.Written]];
    }

    private byte[] Encode(L2BlockRef block)
    {
        ExecutionPayload payload = new()
        {
            BlockNumber = block.Id.Number,
            BlockHash = block.Id.Hash,
            ParentHash = block.ParentHash,
            Timestamp = block.Timestamp,
            Transactions = { EncodeL1Attributes(block) },
        };
        PayloadVersion version = chain.Blocks.Spec.VersionAt(block.Timestamp);
        return PayloadResponse.Encode(payload.ToSsz(version), version);
    }
}
