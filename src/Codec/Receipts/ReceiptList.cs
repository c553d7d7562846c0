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
/// [[type, status, cumulative gas, [log, ...], extra fields], ...]
///
/// extra fields    a deposit: its nonce, and from Canyon on a version     0x79 on Base: the committed phases
///                 0x7b on Celo: the base fee
/// </code>
/// The receipts root uses a different encoding: with a type prefix, each receipt's bloom filter, and the deposit nonce and
/// version only from Canyon on (op-geth core/types/receipt.go). Clients sent that encoding before eth/69, and
/// <c>debug_getRawReceipts</c> returns it, so it is also accepted.
/// </remarks>
public static class ReceiptList
{
    /// <summary>Maximum number of receipts per block, the same as for transactions.</summary>
    private const int CountMax = OrderedTrie.CountMax;

    internal const int TypeMax = 0x7f;

    /// <summary>Maximum size of <see cref="WriteHead"/>.</summary>
    internal const int HeadMax = 1 + (3 * RlpWriter.HeaderSizeMax) + (2 * WordMax) + LogsBloom.Size;

    /// <summary>Maximum size of <see cref="WriteExtraFields"/>.</summary>
    internal const int ExtraFieldsMax = (3 * WordMax) + 1 + UInt256.Size;

    private const int WordMax = 1 + sizeof(ulong);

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
        if (!fields.TryReadUInt64(out ulong status) || status > 1 || !fields.TryReadUInt64(out ulong gas)) return null;
        scoped ReadOnlySpan<byte> bloom = default;
        if (isOld && !fields.TryReadString(out bloom)) return null;
        int bloomEnd = end - fields.Rest.Length;
        if (!fields.TryReadList(out RlpReader logs) || !LogReader.IsWellFormed(logs.Rest)) return null;
        int logsEnd = end - fields.Rest.Length;

        // Some servers send zeros instead of computing the filter.
        bool hasBloom = bloom.Length == LogsBloom.Size && bloom.ContainsAnyExcept((byte)0);
        Receipt receipt = new((byte)type, status == 1, gas, rlp[(logsEnd - logs.Rest.Length)..logsEnd])
        {
            Bloom = hasBloom ? rlp[(bloomEnd - LogsBloom.Size)..bloomEnd] : default,
        };
        receipt = receipt.Type switch
        {
            (byte)TransactionType.FeeCurrency => receipt with { BaseFee = fields.TryReadUInt256(out UInt256 fee) ? fee : null },
            Receipt.PhasedType => receipt with { CommittedPhases = ReadOptional(ref fields) },
            _ => receipt with { DepositNonce = ReadOptional(ref fields), DepositVersion = ReadOptional(ref fields) },
        };
        return fields.IsEnd ? receipt : null;
    }

    private static ulong? ReadOptional(ref RlpReader fields) => fields.TryReadUInt64(out ulong value) ? value : null;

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
        Span<byte> extra = stackalloc byte[ExtraFieldsMax];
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
            writer.WriteRaw(WriteExtraFields(receipt, extra));
        }

        return bytes;
    }

    /// <summary>Enumerates the receipts roots that a block with these receipts can have, the most likely one first.</summary>
    /// <remarks>
    /// The root covers each bloom filter, so a match proves a received filter, which then need not be computed. A wrong filter
    /// says nothing about the logs, so the roots with computed filters follow.
    /// </remarks>
    public static IEnumerable<Hash32> ComputeRoots(Receipt[] receipts)
    {
        yield return ComputeRoot(receipts, hasNonces: true);
        if (Array.Exists(receipts, static r => r.DepositVersion is not null))
            yield return ComputeRoot(receipts, hasNonces: false);
        if (Array.TrueForAll(receipts, static r => r.Bloom.IsEmpty)) yield break;
        foreach (Hash32 root in ComputeRoots([.. receipts.Select(static r => r with { Bloom = default })])) yield return root;
    }

    /// <summary>The receipts root of a header, with the received bloom filter of each receipt that has one.</summary>
    /// <param name="hasNonces">False to leave nonce and version of deposits out, as before Canyon, also where they are
    /// given.</param>
    public static Hash32 ComputeRoot(IReadOnlyList<Receipt> receipts, bool hasNonces)
    {
        byte[] values = BufferPool.Rent(receipts.Sum(static r => HeadMax + r.Logs.Length + ExtraFieldsMax));
        uint[] offsets = ArrayPool<uint>.Shared.Rent(receipts.Count);
        try
        {
            int at = 0;
            for (int i = 0; i < receipts.Count; i++)
            {
                Receipt receipt = receipts[i];
                if (!hasNonces || receipt.DepositVersion is null)
                    receipt = receipt with { DepositNonce = null, DepositVersion = null };
                offsets[i] = (uint)at;
                at += WriteHashed(receipt, values.AsSpan(at));
            }

            return OrderedTrie.Root(values.AsSpan(0, at), offsets.AsSpan(0, receipts.Count));
        }
        finally
        {
            BufferPool.Return(values);
            ArrayPool<uint>.Shared.Return(offsets);
        }
    }

    /// <summary>Writes the part before the logs, in the encoding of the receipts root.</summary>
    /// <returns>The written part of <paramref name="target"/>.</returns>
    internal static Span<byte> WriteHead(
        scoped in Receipt receipt, scoped ReadOnlySpan<byte> bloom, int logsSize, int extraSize, Span<byte> target)
    {
        RlpWriter writer = new(target);
        if (receipt.Type != 0) writer.WriteRaw([receipt.Type]);
        writer.WriteListHeader(
            1 + RlpWriter.UInt64Size(receipt.CumulativeGasUsed) + RlpWriter.StringSize(bloom) + SizeOf(logsSize) + extraSize);
        writer.WriteUInt64(receipt.IsSuccess ? 1UL : 0);
        writer.WriteUInt64(receipt.CumulativeGasUsed);
        writer.WriteString(bloom);
        writer.WriteListHeader(logsSize);
        return target[..writer.Written];
    }

    /// <summary>Writes the fields after the logs, which are the same in both encodings.</summary>
    /// <returns>The written part of <paramref name="target"/>.</returns>
    internal static Span<byte> WriteExtraFields(scoped in Receipt receipt, Span<byte> target)
    {
        RlpWriter writer = new(target);
        if (receipt.DepositNonce is not null || receipt.DepositVersion is not null) writer.WriteUInt64(receipt.DepositNonce ?? 0);
        if (receipt.DepositVersion is { } version) writer.WriteUInt64(version);
        if (receipt.BaseFee is { } fee) writer.WriteUInt256(fee);
        if (receipt.CommittedPhases is { } phases) writer.WriteUInt64(phases);
        return target[..writer.Written];
    }

    /// <summary>Writes a receipt in the encoding of the receipts root.</summary>
    private static int WriteHashed(in Receipt receipt, Span<byte> target)
    {
        Span<byte> bloom = stackalloc byte[LogsBloom.Size];
        bloom.Clear();
        if (receipt.Bloom.IsEmpty) LogsBloom.Add(bloom, receipt.ReadLogs());
        else receipt.Bloom.Span.CopyTo(bloom);
        Span<byte> extra = WriteExtraFields(receipt, stackalloc byte[ExtraFieldsMax]);
        int headSize = WriteHead(receipt, bloom, receipt.Logs.Length, extra.Length, target).Length;
        RlpWriter writer = new(target[headSize..]);
        writer.WriteRaw(receipt.Logs.Span);
        writer.WriteRaw(extra);
        return headSize + writer.Written;
    }

    private static int FieldsSize(Receipt receipt) =>
        RlpWriter.UInt64Size(receipt.Type) + 1 + RlpWriter.UInt64Size(receipt.CumulativeGasUsed) + SizeOf(receipt.Logs.Length)
            + WriteExtraFields(receipt, stackalloc byte[ExtraFieldsMax]).Length;

    /// <summary>Size of a list with its header.</summary>
    private static int SizeOf(int items) => RlpWriter.HeaderSize(items) + items;
}
