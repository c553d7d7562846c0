using System.Buffers.Binary;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>Writes a payload as SSZ, from its header and the bytes that its transactions came in.</summary>
public static class PayloadSsz
{
    /// <summary>Size of the SSZ in bytes, envelope included.</summary>
    /// <exception cref="OverflowException">The size would not fit an array.</exception>
    public static int SizeOf(in BlockHeaderView header, ReadOnlySpan<Range> transactions)
    {
        int size = PayloadLayout.PrefixSize(header.Version) + PayloadLayout.FixedSize(header.Version) + header.ExtraData.Length;
        foreach (Range transaction in transactions)
            size = checked(size + PayloadLayout.OffsetSize + transaction.End.Value - transaction.Start.Value);
        return size;
    }

    /// <summary>Writes the payload, in its envelope from version 3 on.</summary>
    /// <param name="header">The block header.</param>
    /// <param name="hash">The block hash.</param>
    /// <param name="source">The buffer that contains the transactions.</param>
    /// <param name="transactions">The range of each transaction, from the start of the buffer.</param>
    /// <param name="target">Exactly <see cref="SizeOf"/> bytes.</param>
    public static void Write(
        in BlockHeaderView header, Hash32 hash, ReadOnlySpan<byte> source, ReadOnlySpan<Range> transactions, Span<byte> target)
    {
        Span<byte> list = WriteFields(header, hash, target);
        int at = PayloadLayout.OffsetSize * transactions.Length;
        for (int i = 0; i < transactions.Length; i++)
        {
            WriteOffset(list, PayloadLayout.OffsetSize * i, at);
            ReadOnlySpan<byte> transaction = source[transactions[i]];
            transaction.CopyTo(list[at..]);
            at += transaction.Length;
        }
    }

    /// <summary>Writes everything but the transactions.</summary>
    /// <param name="header">Its header.</param>
    /// <param name="hash">Its hash.</param>
    /// <param name="target">Room for the whole payload, and no more.</param>
    /// <returns>The room for the transactions.</returns>
    internal static Span<byte> WriteFields(in BlockHeaderView header, Hash32 hash, Span<byte> target)
    {
        PayloadVersion version = header.Version;
        int prefix = PayloadLayout.PrefixSize(version);
        if (prefix > 0) header.ParentBeaconBlockRoot.CopyTo(target);

        Span<byte> payload = target[prefix..];
        header.ParentHash.CopyTo(payload[PayloadLayout.ParentHash..]);
        header.FeeRecipient.Bytes.CopyTo(payload[PayloadLayout.FeeRecipient..]);
        header.StateRoot.CopyTo(payload[PayloadLayout.StateRoot..]);
        header.ReceiptsRoot.CopyTo(payload[PayloadLayout.ReceiptsRoot..]);
        header.LogsBloom.CopyTo(payload[PayloadLayout.LogsBloom..]);
        header.PrevRandao.CopyTo(payload[PayloadLayout.PrevRandao..]);
        WriteUInt64(payload, PayloadLayout.BlockNumber, header.Number);
        WriteUInt64(payload, PayloadLayout.GasLimit, header.GasLimit);
        WriteUInt64(payload, PayloadLayout.GasUsed, header.GasUsed);
        WriteUInt64(payload, PayloadLayout.Timestamp, header.Timestamp);
        header.BaseFeePerGas.WriteLittleEndian(payload[PayloadLayout.BaseFeePerGas..]);
        hash.CopyTo(payload[PayloadLayout.BlockHash..]);
        if (version >= PayloadVersion.V3)
        {
            WriteUInt64(payload, PayloadLayout.BlobGasUsed, header.BlobGasUsed);
            WriteUInt64(payload, PayloadLayout.ExcessBlobGas, header.ExcessBlobGas);
        }

        if (version >= PayloadVersion.V4) header.WithdrawalsRoot.CopyTo(payload[PayloadLayout.WithdrawalsRoot..]);

        int extraDataAt = PayloadLayout.FixedSize(version);
        int transactionsAt = extraDataAt + header.ExtraData.Length;
        WriteOffset(payload, PayloadLayout.ExtraDataOffset, extraDataAt);
        WriteOffset(payload, PayloadLayout.TransactionsOffset, transactionsAt);
        if (version >= PayloadVersion.V2) WriteOffset(payload, PayloadLayout.WithdrawalsOffset, payload.Length);
        header.ExtraData.CopyTo(payload[extraDataAt..]);
        return payload[transactionsAt..];
    }

    internal static void WriteOffset(Span<byte> target, int at, int offset) =>
        BinaryPrimitives.WriteUInt32LittleEndian(target[at..], (uint)offset);

    private static void WriteUInt64(Span<byte> target, int at, ulong value) =>
        BinaryPrimitives.WriteUInt64LittleEndian(target[at..], value);
}
