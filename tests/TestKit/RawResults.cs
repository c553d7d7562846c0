using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;

namespace OpSync.TestKit;

/// <summary>Encodes the JSON results of the raw <c>debug</c> methods.</summary>
public static class RawResults
{
    /// <summary>Returns the result of <c>debug_getRawBlock</c>.</summary>
    public static byte[] Block(ExecutionPayloadView block)
    {
        int size = 2 * BlockHeaderView.SizeMax;
        for (int i = 0; i < block.Transactions.Count; i++) size += RlpWriter.HeaderSizeMax + block.Transactions[i].Length;
        byte[] rlp = new byte[size];
        byte[] header = new byte[BlockHeaderView.SizeMax];
        RlpWriter writer = new(rlp);
        int parts = writer.BeginList();
        writer.WriteRaw(header.AsSpan(0, BlockHeaderView.From(block, block.Transactions.ComputeRoot()).Write(header)));
        int transactions = writer.BeginList();
        for (int i = 0; i < block.Transactions.Count; i++)
        {
            bool isLegacy = block.Transactions[i][0] >= 0xc0;
            if (isLegacy) writer.WriteRaw(block.Transactions[i]);
            else writer.WriteString(block.Transactions[i]);
        }

        writer.EndList(transactions);
        writer.WriteListHeader(0);   // ommers
        if (block.Version >= PayloadVersion.V2) writer.WriteListHeader(0);   // withdrawals
        writer.EndList(parts);
        return JsonSerializer.SerializeToUtf8Bytes(ToHex(rlp.AsSpan(0, writer.Written)));
    }

    /// <summary>Returns the result of <c>debug_getRawReceipts</c>.</summary>
    public static byte[] Receipts(IEnumerable<Receipt> receipts) => JsonSerializer.SerializeToUtf8Bytes(receipts.Select(Encode));

    private static string Encode(Receipt receipt)
    {
        byte[] bloom = new byte[LogsBloom.Size];
        LogsBloom.Add(bloom, receipt.ReadLogs());
        byte[] rlp = new byte[(2 * LogsBloom.Size) + receipt.Logs.Length];
        RlpWriter writer = new(rlp);
        if (receipt.Type != 0) writer.WriteRaw([receipt.Type]);
        int fields = writer.BeginList();
        writer.WriteUInt64(receipt.IsSuccess ? 1UL : 0);
        writer.WriteUInt64(receipt.CumulativeGasUsed);
        writer.WriteString(bloom);
        writer.WriteListHeader(receipt.Logs.Length);
        writer.WriteRaw(receipt.Logs.Span);
        if (receipt.DepositNonce is { } nonce) writer.WriteUInt64(nonce);
        if (receipt.DepositVersion is { } version) writer.WriteUInt64(version);
        writer.EndList(fields);
        return ToHex(rlp.AsSpan(0, writer.Written));
    }

    private static string ToHex(ReadOnlySpan<byte> bytes) => $"0x{Convert.ToHexStringLower(bytes)}";
}
