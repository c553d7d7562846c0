using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>Decodes an OP Stack block header from RLP.</summary>
public static class HeaderRlp
{
    private const int LogsBloomSize = 256;

    /// <summary>False for what no OP Stack block has, such as ommers, a difficulty or requests.</summary>
    /// <param name="rlp">The bytes, which must outlive the view.</param>
    /// <param name="header">Written again, it gives the same bytes, so it has the same hash.</param>
    public static bool TryRead(ReadOnlySpan<byte> rlp, out BlockHeaderView header)
    {
        header = default;
        if (rlp.Length > BlockHeaderView.SizeMax) return false;
        RlpReader reader = new(rlp);
        if (!reader.TryReadList(out RlpReader fields) || !reader.IsEnd) return false;

        // A wrong constant or field length is detected by the re-encoding comparison at the end.
        Hash32 parent = Hash(ref fields);
        Hash(ref fields);                    // ommers
        Address feeRecipient = fields.TryReadString(out ReadOnlySpan<byte> address) && address.Length == Address.Size
            ? new Address(address) : default;
        Hash32 stateRoot = Hash(ref fields);
        Hash32 transactionsRoot = Hash(ref fields);
        Hash32 receiptsRoot = Hash(ref fields);
        if (!fields.TryReadString(out ReadOnlySpan<byte> logsBloom) || logsBloom.Length != LogsBloomSize) return false;
        fields.TryReadUInt64(out _);         // difficulty
        fields.TryReadUInt64(out ulong number);
        fields.TryReadUInt64(out ulong gasLimit);
        fields.TryReadUInt64(out ulong gasUsed);
        fields.TryReadUInt64(out ulong timestamp);
        if (!fields.TryReadString(out ReadOnlySpan<byte> extraData, ExecutionPayloadView.ExtraDataMax)) return false;
        Hash32 prevRandao = Hash(ref fields);
        fields.TryReadString(out _);         // nonce
        if (!fields.TryReadUInt256(out UInt256 baseFee)) return false;

        PayloadVersion version = PayloadVersion.V1;
        Hash32 withdrawalsRoot = default;
        Hash32 beaconRoot = default;
        ulong blobGasUsed = 0;
        ulong excessBlobGas = 0;
        if (!fields.IsEnd)
        {
            version = PayloadVersion.V2;
            withdrawalsRoot = Hash(ref fields);
        }

        if (!fields.IsEnd)
        {
            version = PayloadVersion.V3;
            fields.TryReadUInt64(out blobGasUsed);
            fields.TryReadUInt64(out excessBlobGas);
            beaconRoot = Hash(ref fields);
        }

        if (!fields.IsEnd) version = PayloadVersion.V4;

        BlockHeaderView read = new()
        {
            Version = version,
            ParentHash = parent,
            FeeRecipient = feeRecipient,
            StateRoot = stateRoot,
            TransactionsRoot = transactionsRoot,
            ReceiptsRoot = receiptsRoot,
            LogsBloom = logsBloom,
            Number = number,
            GasLimit = gasLimit,
            GasUsed = gasUsed,
            Timestamp = timestamp,
            ExtraData = extraData,
            PrevRandao = prevRandao,
            BaseFeePerGas = baseFee,
            WithdrawalsRoot = withdrawalsRoot,
            BlobGasUsed = blobGasUsed,
            ExcessBlobGas = excessBlobGas,
            ParentBeaconBlockRoot = beaconRoot,
        };
        Span<byte> again = stackalloc byte[BlockHeaderView.SizeMax];
        if (!rlp.SequenceEqual(again[..read.Write(again)])) return false;
        header = read;
        return true;
    }

    private static Hash32 Hash(ref RlpReader fields) =>
        fields.TryReadString(out ReadOnlySpan<byte> hash) && hash.Length == Hash32.Size ? new Hash32(hash) : default;
}
