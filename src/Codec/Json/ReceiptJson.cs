using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;

namespace OpSync.Codec.Json;

/// <summary>Writes receipts in op-geth's format for <c>eth_getBlockReceipts</c>.</summary>
/// <remarks>Fields that the block header commits to come from the receipt. All others derive from the transactions.</remarks>
public static class ReceiptJson
{
    /// <summary>Writes one or all receipts of a block.</summary>
    /// <param name="payload">The block.</param>
    /// <param name="receipts">One receipt per transaction.</param>
    /// <param name="only">Index of the transaction whose receipt to write; null for an array of all.</param>
    /// <param name="senders">The block's cached senders, if any.</param>
    public static void Write(
        Utf8JsonWriter writer, ExecutionPayloadView payload, ChainSpec chain, IReadOnlyList<Receipt> receipts, int? only = null,
        BlockSenders? senders = null)
    {
        BlockContext context = BlockContext.Of(payload, chain, senders);
        LogJsonWriter logWriter = new(payload);
        ulong gas = 0;
        int logs = 0;
        if (only is null) writer.WriteStartArray();
        for (int i = 0; i <= (only ?? receipts.Count - 1); i++)
        {
            if (only is null || only == i) Write(writer, payload, receipts[i], i, gas, logs, logWriter, context);
            gas = receipts[i].CumulativeGasUsed;
            logs += CountLogs(receipts[i]);
        }

        if (only is null) writer.WriteEndArray();
    }

    /// <summary>Writes the part of a receipt before its first log. With this, a large receipt can be written in parts.</summary>
    /// <param name="transaction">Hash of the transaction.</param>
    /// <param name="index">Index of the transaction in the block.</param>
    /// <param name="gasBefore">Cumulative gas of the previous receipt.</param>
    public static void WriteStart(
        Utf8JsonWriter writer, BlockId block, in Receipt receipt, Hash32 transaction, int index, ulong gasBefore)
    {
        writer.WriteStartObject();
        writer.WriteData("blockHash"u8, block.Hash);
        writer.WriteQuantity("blockNumber"u8, block.Number);
        writer.WriteData("transactionHash"u8, transaction);
        writer.WriteQuantity("transactionIndex"u8, (ulong)index);
        writer.WriteQuantity("type"u8, (ulong)receipt.Type);
        writer.WriteQuantity("status"u8, receipt.IsSuccess ? 1UL : 0);
        writer.WriteQuantity("cumulativeGasUsed"u8, receipt.CumulativeGasUsed);
        writer.WriteQuantity("gasUsed"u8, receipt.CumulativeGasUsed - gasBefore);
        Span<byte> bloom = stackalloc byte[LogsBloom.Size];
        bloom.Clear();
        LogsBloom.Add(bloom, receipt.ReadLogs());
        writer.WriteData("logsBloom"u8, bloom);
        writer.WriteStartArray("logs"u8);
    }

    /// <summary>Writes the part of a receipt after its last log.</summary>
    /// <param name="index">Index of the transaction in the block.</param>
    public static void WriteEnd(
        Utf8JsonWriter writer, ExecutionPayloadView payload, in Receipt receipt, int index, in BlockContext context)
    {
        writer.WriteEndArray();
        if (TransactionView.TryRead(payload.Transactions[index], out TransactionView transaction))
        {
            Address? sender = BlockSenders.Find(context.Senders, transaction, index);
            WriteOfTransaction(writer, transaction, sender, payload, receipt, context.Fees);
        }

        if (receipt.CommittedPhases is { } phases) writer.WriteQuantity("committedPhases"u8, phases);
        if (context.Refunds.TryGetValue((ulong)index, out ulong refund)) writer.WriteQuantity("opGasRefund"u8, refund);
        writer.WriteEndObject();
    }

    /// <summary>Logs of a receipt.</summary>
    public static int CountLogs(Receipt receipt)
    {
        int count = 0;
        for (LogReader logs = receipt.ReadLogs(); logs.TryRead(out _);) count++;
        return count;
    }

    private static void Write(
        Utf8JsonWriter writer, ExecutionPayloadView payload, in Receipt receipt, int index, ulong gasBefore, int logsBefore,
        LogJsonWriter logWriter, in BlockContext context)
    {
        WriteStart(writer, logWriter.Block, receipt, logWriter.HashOf(payload, index), index, gasBefore);
        for (LogReader logs = receipt.ReadLogs(); logs.TryRead(out LogView log);)
            logWriter.Write(writer, payload, log, index, logsBefore++);
        WriteEnd(writer, payload, receipt, index, context);
    }

    /// <summary>Writes what follows from the transaction.</summary>
    private static void WriteOfTransaction(
        Utf8JsonWriter writer, TransactionView transaction, Address? sender, ExecutionPayloadView payload, in Receipt receipt,
        L1Fees? fees)
    {
        if (sender is not null) writer.WriteData("from"u8, sender.Value);
        else writer.WriteNull("from"u8);

        // op-reth reports a post-execution transaction as a call of the zero address that pays no fees.
        bool isPostExecution = transaction.Type == TransactionType.PostExecution;
        if (isPostExecution) writer.WriteData("to"u8, default(Address));
        else if (transaction.To.IsEmpty) writer.WriteNull("to"u8);
        else writer.WriteData("to"u8, transaction.To);

        // A deposit has no nonce of its own, so without its receipt's, the address is unknown.
        ulong? senderNonce = transaction.Type == TransactionType.Deposit ? receipt.DepositNonce : transaction.Nonce;
        if (transaction.To.IsEmpty && sender is not null && !isPostExecution && senderNonce is not null)
            writer.WriteData("contractAddress"u8, CreatedBy(sender.Value, senderNonce.Value));
        else writer.WriteNull("contractAddress"u8);
        writer.WriteQuantity("effectiveGasPrice"u8, transaction.PriceAt(receipt.BaseFee ?? payload.BaseFeePerGas));
        if (receipt.BaseFee is { } baseFee) writer.WriteQuantity("baseFee"u8, baseFee);
        if (transaction.Type == TransactionType.Deposit)
        {
            if (receipt.DepositNonce is { } nonce) writer.WriteQuantity("depositNonce"u8, nonce);
            if (receipt.DepositVersion is { } version) writer.WriteQuantity("depositReceiptVersion"u8, version);
        }
        else if (fees is not null)
        {
            WriteFees(writer, fees, isPostExecution ? default : fees.ComputeFee(transaction.Bytes));
        }
    }

    private static void WriteFees(Utf8JsonWriter writer, L1Fees fees, (UInt256 Fee, UInt256 Gas, ulong Footprint) cost)
    {
        writer.WriteQuantity("l1GasPrice"u8, fees.BaseFee);
        writer.WriteQuantity("l1GasUsed"u8, cost.Gas);
        writer.WriteQuantity("l1Fee"u8, cost.Fee);
        if (fees.Scalar is { } scalar) writer.WriteString("l1FeeScalar"u8, scalar);
        if (fees.BlobBaseFee is { } blobFee) writer.WriteQuantity("l1BlobBaseFee"u8, blobFee);
        if (fees.BaseFeeScalar is { } baseScalar) writer.WriteQuantity("l1BaseFeeScalar"u8, (ulong)baseScalar);
        if (fees.BlobBaseFeeScalar is { } blobScalar) writer.WriteQuantity("l1BlobBaseFeeScalar"u8, (ulong)blobScalar);
        if (fees is { OperatorFeeScalar: { } operatorScalar, OperatorFeeConstant: { } constant }
            && (operatorScalar > 0 || constant > 0))
        {
            writer.WriteQuantity("operatorFeeScalar"u8, (ulong)operatorScalar);
            writer.WriteQuantity("operatorFeeConstant"u8, constant);
        }

        if (fees.DaFootprintScalar is not { } perByte) return;
        writer.WriteQuantity("daFootprintGasScalar"u8, (ulong)perByte);
        writer.WriteQuantity("blobGasUsed"u8, cost.Footprint);
    }

    /// <summary>The address of a contract that a transaction creates (yellow paper, section 7).</summary>
    private static Address CreatedBy(Address sender, ulong nonce)
    {
        Span<byte> rlp = stackalloc byte[1 + 1 + Address.Size + 1 + sizeof(ulong)];
        RlpWriter writer = new(rlp);
        writer.WriteListHeader(1 + Address.Size + RlpWriter.UInt64Size(nonce));
        writer.WriteString(sender.Bytes);
        writer.WriteUInt64(nonce);
        return new Address(Keccak256.Hash(rlp[..writer.Written]).Bytes[^Address.Size..]);
    }

    /// <summary>Block-level values shared by all of its receipts.</summary>
    public readonly record struct BlockContext(L1Fees? Fees, IReadOnlyDictionary<ulong, ulong> Refunds, BlockSenders? Senders)
    {
        /// <summary>Reads the values from a block's transactions.</summary>
        public static BlockContext Of(ExecutionPayloadView payload, ChainSpec chain, BlockSenders? senders) =>
            new(L1Fees.From(payload, chain), GasRefunds.Read(payload), senders);
    }
}
