using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;
using OpSync.Codec.Trie;

namespace OpSync.Codec.Receipts;

/// <summary>The receipts of a block in the eth/69 wire format (EIP-7642).</summary>
/// <remarks>
/// <code>
/// [[type, status, cumulative gas, [log, ...]], ...]      a deposit also has its nonce, and from Canyon on a version; on Celo one
///                                                        of type 0x7b has a base fee
/// </code>
/// The receipts root uses a different encoding: with a type prefix, each receipt's bloom filter, and the deposit nonce and
/// version only from Canyon on (op-geth core/types/receipt.go). Clients sent that encoding before eth/69, and some still do, so
/// it is also accepted. A received bloom filter is ignored, because it derives from the logs.
/// </remarks>
public static class ReceiptList
{
    /// <summary>Maximum number of receipts per block, the same as for transactions.</summary>
    private const int CountMax = OrderedTrie.CountMax;

    private const int TypeMax = 0x7f;

    private const int WordMax = 1 + sizeof(ulong);
    private const int FeeMax = 1 + UInt256.Size;

    /// <summary>Reads a list.</summary>
    /// <param name="rlp">The encoded list. The receipts reference this memory.</param>
    /// <returns>False for an invalid encoding or an unknown receipt format.</returns>
    public static bool TryRead(ReadOnlyMemory<byte> rlp, [NotNullWhen(true)] out Receipt[]? receipts)
    {
        receipts = null;
        RlpReader reader = new(rlp.Span);
        if (!reader.TryReadList(out RlpReader list) || !reader.IsEnd) return false;
        List<Receipt> found = [];
        while (!list.IsEnd)
        {
            if (found.Count == CountMax) return false;
            if (ReadNext(rlp, ref list) is not { } receipt) return false;
            found.Add(receipt);
        }

        receipts = [.. found];
        return true;
    }

    /// <summary>Reads the next receipt of the list that <paramref name="rlp"/> encodes. Returns null if it is invalid.</summary>
    private static Receipt? ReadNext(ReadOnlyMemory<byte> rlp, ref RlpReader list)
    {
        if (!TryBegin(ref list, out ulong type, out bool isOld, out RlpReader fields)) return null;
        int end = rlp.Length - list.Rest.Length;   // offset of this receipt's end; the outer list ends the input
        if (!fields.TryReadUInt64(out ulong status) || status > 1 || !fields.TryReadUInt64(out ulong gas)
            || (isOld && !fields.TryReadString(out _)) || !fields.TryReadList(out RlpReader logs)
            || !LogReader.IsWellFormed(logs.Rest))
        {
            return null;
        }

        int logsEnd = end - fields.Rest.Length;
        ulong nonce = 0;
        ulong version = 0;
        UInt256 baseFee = default;
        bool hasFee = type == (ulong)TransactionType.FeeCurrency && !fields.IsEnd && fields.TryReadUInt256(out baseFee);
        bool hasNonce = !fields.IsEnd && fields.TryReadUInt64(out nonce);
        bool hasVersion = !fields.IsEnd && fields.TryReadUInt64(out version);
        if (!fields.IsEnd) return null;
        return new Receipt(
            (byte)type, status == 1, gas, rlp[(logsEnd - logs.Rest.Length)..logsEnd], hasNonce ? nonce : null,
            hasVersion ? version : null, hasFee ? baseFee : null);
    }

    /// <summary>Reads a receipt's type and detects its encoding.</summary>
    /// <param name="isOld">True if a bloom filter precedes the logs.</param>
    /// <param name="fields">The fields after the type.</param>
    private static bool TryBegin(ref RlpReader list, out ulong type, out bool isOld, out RlpReader fields)
    {
        type = 0;
        isOld = true;
        if (list.TryReadList(out fields))
        {
            // A legacy receipt in the old encoding has no type: its third item is the bloom filter.
            RlpReader ahead = fields;
            isOld = ahead.TryReadString(out _) && ahead.TryReadString(out _)
                && ahead.TryReadString(out ReadOnlySpan<byte> third) && third.Length == LogsBloom.Size;
            return isOld || (fields.TryReadUInt64(out type) && type <= TypeMax);
        }

        if (!list.TryReadString(out ReadOnlySpan<byte> typed) || typed is not [<= TypeMax, ..]) return false;
        type = typed[0];
        RlpReader receipt = new(typed[1..]);
        return receipt.TryReadList(out fields) && receipt.IsEnd;
    }

    /// <summary>Writes a list.</summary>
    public static byte[] Write(IReadOnlyList<Receipt> receipts)
    {
        int size = receipts.Sum(static r => SizeOf(FieldsSize(r)));
        byte[] bytes = new byte[SizeOf(size)];
        RlpWriter writer = new(bytes);
        writer.WriteListHeader(size);
        foreach (Receipt receipt in receipts)
        {
            writer.WriteListHeader(FieldsSize(receipt));
            writer.WriteUInt64(receipt.Type);
            writer.WriteUInt64(receipt.IsSuccess ? 1UL : 0);
            writer.WriteUInt64(receipt.CumulativeGasUsed);
            writer.WriteListHeader(receipt.Logs.Length);
            writer.WriteRaw(receipt.Logs.Span);
            if (receipt.DepositNonce is { } nonce) writer.WriteUInt64(nonce);
            if (receipt.DepositVersion is { } version) writer.WriteUInt64(version);
            if (receipt.BaseFee is { } fee) writer.WriteUInt256(fee);
        }

        return bytes;
    }

    /// <summary>The receipts root of a header.</summary>
    /// <param name="hasNonces">False to leave nonce and version of deposits out, as before Canyon, also where they are
    /// given.</param>
    public static Hash32 ComputeRoot(IReadOnlyList<Receipt> receipts, bool hasNonces)
    {
        int sizeMax = receipts.Sum(
            static r => 1 + (3 * RlpWriter.HeaderSizeMax) + LogsBloom.Size + r.Logs.Length + (4 * WordMax) + FeeMax);
        byte[] values = ArrayPool<byte>.Shared.Rent(sizeMax);
        uint[] offsets = ArrayPool<uint>.Shared.Rent(receipts.Count);
        try
        {
            int at = 0;
            Span<byte> bloom = stackalloc byte[LogsBloom.Size];
            for (int i = 0; i < receipts.Count; i++)
            {
                offsets[i] = (uint)at;
                bloom.Clear();
                LogsBloom.Add(bloom, receipts[i].ReadLogs());
                at += WriteHashed(receipts[i], bloom, hasNonces && receipts[i].DepositVersion is not null, values.AsSpan(at));
            }

            return OrderedTrie.Root(values.AsSpan(0, at), offsets.AsSpan(0, receipts.Count));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(values);
            ArrayPool<uint>.Shared.Return(offsets);
        }
    }

    /// <summary>Writes a receipt in the encoding used for the receipts root.</summary>
    private static int WriteHashed(in Receipt receipt, ReadOnlySpan<byte> bloom, bool hasNonce, Span<byte> target)
    {
        int size = 1 + RlpWriter.UInt64Size(receipt.CumulativeGasUsed) + RlpWriter.StringSize(bloom)
            + SizeOf(receipt.Logs.Length) + FeeSize(receipt);
        if (hasNonce)
            size += RlpWriter.UInt64Size(receipt.DepositNonce ?? 0) + RlpWriter.UInt64Size(receipt.DepositVersion!.Value);
        int typeSize = receipt.Type == 0 ? 0 : 1;
        if (typeSize > 0) target[0] = receipt.Type;
        RlpWriter writer = new(target[typeSize..]);
        writer.WriteListHeader(size);
        writer.WriteUInt64(receipt.IsSuccess ? 1UL : 0);
        writer.WriteUInt64(receipt.CumulativeGasUsed);
        writer.WriteString(bloom);
        writer.WriteListHeader(receipt.Logs.Length);
        writer.WriteRaw(receipt.Logs.Span);
        if (hasNonce)
        {
            writer.WriteUInt64(receipt.DepositNonce ?? 0);
            writer.WriteUInt64(receipt.DepositVersion!.Value);
        }

        if (receipt.BaseFee is { } fee) writer.WriteUInt256(fee);
        return typeSize + writer.Written;
    }

    private static int FieldsSize(Receipt receipt) =>
        RlpWriter.UInt64Size(receipt.Type) + 1 + RlpWriter.UInt64Size(receipt.CumulativeGasUsed) + SizeOf(receipt.Logs.Length)
            + (receipt.DepositNonce is { } nonce ? RlpWriter.UInt64Size(nonce) : 0)
            + (receipt.DepositVersion is { } version ? RlpWriter.UInt64Size(version) : 0) + FeeSize(receipt);

    private static int FeeSize(in Receipt receipt)
    {
        if (receipt.BaseFee is not { } fee) return 0;
        RlpWriter writer = new(stackalloc byte[FeeMax]);
        writer.WriteUInt256(fee);
        return writer.Written;
    }

    /// <summary>Size of a list with its header.</summary>
    private static int SizeOf(int items) => RlpWriter.HeaderSize(items) + items;
}
