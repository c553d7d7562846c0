using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Receipts;

/// <summary>What the transactions of a block pay for their data on L1. It follows from the first deposit of the block, so a
/// receipt need not state it (OP Stack specs, "L1-Cost fees" of Bedrock, Ecotone, Fjord, Isthmus and Jovian).</summary>
public sealed class L1Fees
{
    private const int WordSize = 32;
    private const int ZeroGas = 4;
    private const int ByteGas = 16;

    /// <summary>Before Regolith 68 bytes were added for the signature.</summary>
    private const int SignatureBytes = 68;

    private const long SizeMin = 100_000_000;
    private const long SizeBase = -42_585_600;
    private const long SizeFactor = 836_500;   // millionths of a byte

    private readonly Fork _fork;
    private readonly BigInteger _overhead;
    private readonly BigInteger _scalar;

    private L1Fees(ReadOnlySpan<byte> call, Fork fork)
    {
        _fork = fork;
        switch (BinaryPrimitives.ReadUInt32BigEndian(call))
        {
            case L1Attributes.BedrockSelector:
                // number, timestamp, base fee, hash, sequence number, batcher, overhead, scalar: a word each
                BaseFee = UInt256.ReadBigEndian(call.Slice(4 + (2 * WordSize), WordSize));
                _overhead = Number(call.Slice(4 + (6 * WordSize), WordSize));
                _scalar = Number(call.Slice(4 + (7 * WordSize), WordSize));
                Scalar = ((double)_scalar / 1e6).ToString("G10", CultureInfo.InvariantCulture).Replace('E', 'e');
                return;
            case L1Attributes.JovianSelector:
                DaFootprintScalar = BinaryPrimitives.ReadUInt16BigEndian(call[176..]);
                goto case L1Attributes.IsthmusSelector;
            case L1Attributes.IsthmusSelector:
                OperatorFeeScalar = BinaryPrimitives.ReadUInt32BigEndian(call[164..]);
                OperatorFeeConstant = BinaryPrimitives.ReadUInt64BigEndian(call[168..]);
                goto default;
            default:
                BaseFeeScalar = BinaryPrimitives.ReadUInt32BigEndian(call[4..]);
                BlobBaseFeeScalar = BinaryPrimitives.ReadUInt32BigEndian(call[8..]);
                BaseFee = UInt256.ReadBigEndian(call.Slice(36, WordSize));
                BlobBaseFee = UInt256.ReadBigEndian(call.Slice(68, WordSize));
                return;
        }
    }

    /// <summary>Base fee of L1 in wei.</summary>
    public UInt256 BaseFee { get; }

    /// <summary>Base fee of blobs on L1; null before Ecotone, as are the next two.</summary>
    public UInt256? BlobBaseFee { get; }

    /// <summary>Weight of the base fee.</summary>
    public uint? BaseFeeScalar { get; }

    /// <summary>Weight of the base fee of blobs.</summary>
    public uint? BlobBaseFeeScalar { get; }

    /// <summary>The factor of the time before Ecotone, as a decimal; null from then on.</summary>
    public string? Scalar { get; }

    /// <summary>Null before Isthmus.</summary>
    public uint? OperatorFeeScalar { get; }

    /// <summary>Null before Isthmus.</summary>
    public ulong? OperatorFeeConstant { get; }

    /// <summary>Gas of the block's data footprint that a byte takes; null before Jovian.</summary>
    public ushort? DaFootprintScalar { get; }

    /// <summary>Reads a block's L1 fee parameters; null if its first transaction has none.</summary>
    /// <remarks>The first block of a hardfork still has the previous attributes, and its fees use them.</remarks>
    public static L1Fees? From(ExecutionPayloadView payload, ChainSpec chain)
    {
        return payload.Transactions.Count > 0 && L1Attributes.TryRead(payload.Transactions[0], out _)
            && L1Attributes.TryReadDeposit(payload.Transactions[0], out _, out ReadOnlySpan<byte> call)
            ? new L1Fees(call, chain.ForkAt(payload.Timestamp)) : null;
    }

    /// <summary>Returns a transaction's L1 fee in wei, its L1 gas, and its data availability footprint.</summary>
    public (UInt256 Fee, UInt256 Gas, ulong Footprint) ComputeFee(ReadOnlySpan<byte> transaction)
    {
        int zeros = transaction.Count((byte)0);
        long gas = (zeros * ZeroGas) + ((transaction.Length - zeros) * (long)ByteGas);
        if (Scalar is not null)
        {
            if (_fork < Fork.Regolith) gas += SignatureBytes * ByteGas;
            BigInteger used = gas + _overhead;
            return (Word(used * Number(BaseFee) * _scalar / 1_000_000), Word(used), 0);
        }

        BigInteger price = (ByteGas * Number(BaseFee) * BaseFeeScalar!.Value)
            + (Number(BlobBaseFee!.Value) * BlobBaseFeeScalar!.Value);
        if (_fork < Fork.Fjord) return (Word(gas * price / (ByteGas * 1_000_000)), (ulong)gas, 0);
        long size = Math.Max(SizeMin, SizeBase + (SizeFactor * FastLz.CompressedLength(transaction)));
        return (
            Word(size * price / 1_000_000_000_000), (ulong)(size * ByteGas / 1_000_000),
            (ulong)(size / 1_000_000) * (DaFootprintScalar ?? 0));
    }

    private static BigInteger Number(ReadOnlySpan<byte> word) => new(word, isUnsigned: true, isBigEndian: true);

    private static BigInteger Number(in UInt256 value)
    {
        Span<byte> bytes = stackalloc byte[UInt256.Size];
        value.WriteBigEndian(bytes);
        return Number(bytes);
    }

    /// <summary>Converts with saturation. No real fee exceeds 256 bits, but a malformed block's inputs might.</summary>
    private static UInt256 Word(BigInteger value)
    {
        byte[] bytes = value.ToByteArray(isUnsigned: true, isBigEndian: true);
        return bytes.Length <= UInt256.Size
            ? UInt256.ReadBigEndian(bytes)
            : new UInt256(ulong.MaxValue, ulong.MaxValue, ulong.MaxValue, ulong.MaxValue);
    }
}
