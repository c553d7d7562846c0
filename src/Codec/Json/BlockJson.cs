using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;
using OpSync.Codec.Trie;

namespace OpSync.Codec.Json;

/// <summary>
/// Writes blocks in the format of <c>eth_getBlockByNumber</c> (execution-apis; per-hardfork fields as in op-geth).
/// </summary>
/// <remarks>
/// All fields derive from the payload, except deposit nonces, which come from the receipts and default to 0. The obsolete
/// totalDifficulty is omitted. A transaction that cannot be decoded is written as raw bytes, so every block can be written.
/// </remarks>
public static class BlockJson
{
    /// <summary>Writes a block with full transaction objects.</summary>
    /// <param name="writer">The output. Its content is unusable if the block was truncated.</param>
    /// <param name="payload">A block whose hash has been verified.</param>
    /// <param name="bytesMax">Stops after the transaction that exceeds this size.</param>
    /// <param name="receipts">The block's receipts, if known.</param>
    /// <param name="senders">The block's cached senders, if any.</param>
    /// <returns>False if the block was truncated.</returns>
    public static bool TryWriteFull(
        Utf8JsonWriter writer, ExecutionPayloadView payload, long bytesMax = long.MaxValue,
        IReadOnlyList<Receipt>? receipts = null, BlockSenders? senders = null)
    {
        writer.WriteStartObject();
        WriteHeaderFields(writer, payload);
        writer.WriteStartArray("transactions"u8);
        TransactionPosition position = PositionOf(payload, receipts, senders);
        long start = Length(writer);
        for (int i = 0; i < payload.Transactions.Count; i++)
        {
            TransactionJson.Write(writer, payload.Transactions[i], position, i);
            if (Length(writer) - start > bytesMax) return false;
        }

        writer.WriteEndArray();
        writer.WriteEndObject();
        return true;
    }

    /// <summary>Writes one transaction of a block as an object.</summary>
    /// <param name="payload">A block whose hash has been verified.</param>
    /// <param name="index">Index of the transaction in the block.</param>
    /// <param name="receipts">The block's receipts, if known.</param>
    /// <param name="senders">The block's cached senders, if any.</param>
    public static void WriteTransaction(
        Utf8JsonWriter writer, ExecutionPayloadView payload, int index, IReadOnlyList<Receipt>? receipts = null,
        BlockSenders? senders = null) =>
        TransactionJson.Write(writer, payload.Transactions[index], PositionOf(payload, receipts, senders), index);

    /// <summary>Writes a block with its transactions as hashes.</summary>
    public static void WriteWithHashes(Utf8JsonWriter writer, ExecutionPayloadView payload)
    {
        writer.WriteStartObject();
        WriteHeaderFields(writer, payload);
        writer.WriteStartArray("transactions"u8);
        foreach (Hash32 hash in payload.Transactions.ComputeHashes()) writer.WriteDataValue(hash.Bytes);
        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    /// <summary>Writes a header in the format of a <c>newHeads</c> notification.</summary>
    public static void WriteHeader(Utf8JsonWriter writer, ExecutionPayloadView payload)
    {
        writer.WriteStartObject();
        WriteHeaderFields(writer, payload, isBlock: false);
        writer.WriteEndObject();
    }

    private static TransactionPosition PositionOf(
        ExecutionPayloadView payload, IReadOnlyList<Receipt>? receipts, BlockSenders? senders) =>
        new(payload.BlockHash, payload.BlockNumber, payload.Timestamp, payload.BaseFeePerGas, payload.Version, receipts)
        {
            BlockTimestampMs = TimeDeposit.TimeOf(payload),
            Senders = senders,
        };

    /// <param name="isBlock">True to include the fields that only a full block has.</param>
    private static void WriteHeaderFields(Utf8JsonWriter writer, ExecutionPayloadView payload, bool isBlock = true)
    {
        Hash32 transactionsRoot = payload.Transactions.ComputeRoot();
        writer.WriteQuantity("number"u8, payload.BlockNumber);
        writer.WriteData("hash"u8, payload.BlockHash);
        writer.WriteData("parentHash"u8, payload.ParentHash);
        writer.WriteData("nonce"u8, [0, 0, 0, 0, 0, 0, 0, 0]);
        writer.WriteData("mixHash"u8, payload.PrevRandao);
        writer.WriteData("sha3Uncles"u8, BlockHeaderView.EmptyOmmersHash);
        writer.WriteData("logsBloom"u8, payload.LogsBloom);
        writer.WriteData("stateRoot"u8, payload.StateRoot);
        writer.WriteData("miner"u8, payload.FeeRecipient);
        writer.WriteQuantity("difficulty"u8, 0UL);
        writer.WriteData("extraData"u8, payload.ExtraData);
        writer.WriteQuantity("gasLimit"u8, payload.GasLimit);
        writer.WriteQuantity("gasUsed"u8, payload.GasUsed);
        writer.WriteQuantity("timestamp"u8, payload.Timestamp);
        if (TimeDeposit.TimeOf(payload) is { } milliseconds) writer.WriteQuantity("timestampMs"u8, milliseconds);
        writer.WriteData("transactionsRoot"u8, transactionsRoot);
        writer.WriteData("receiptsRoot"u8, payload.ReceiptsRoot);
        writer.WriteQuantity("baseFeePerGas"u8, payload.BaseFeePerGas);
        if (payload.Version >= PayloadVersion.V2)
        {
            writer.WriteData(
                "withdrawalsRoot"u8, payload.Version >= PayloadVersion.V4 ? payload.WithdrawalsRoot : OrderedTrie.EmptyRoot);
            if (isBlock)
            {
                writer.WriteStartArray("withdrawals"u8);
                writer.WriteEndArray();
            }
        }

        if (payload.Version >= PayloadVersion.V3)
        {
            writer.WriteQuantity("blobGasUsed"u8, payload.BlobGasUsed);
            writer.WriteQuantity("excessBlobGas"u8, payload.ExcessBlobGas);
            writer.WriteData("parentBeaconBlockRoot"u8, payload.ParentBeaconBlockRoot);
        }

        if (payload.Version >= PayloadVersion.V4) writer.WriteData("requestsHash"u8, BlockHeaderView.EmptyRequestsHash);
        if (!isBlock) return;
        writer.WriteQuantity("size"u8, (ulong)SizeOf(payload, transactionsRoot));
        writer.WriteStartArray("uncles"u8);
        writer.WriteEndArray();
    }

    /// <summary>Bytes of the whole block as RLP: header, transactions, no ommers, and from Canyon on no withdrawals.</summary>
    private static long SizeOf(ExecutionPayloadView payload, Hash32 transactionsRoot)
    {
        Span<byte> header = stackalloc byte[BlockHeaderView.SizeMax];
        int headerSize = BlockHeaderView.From(payload, transactionsRoot).Write(header);

        int transactionsSize = 0;
        for (int i = 0; i < payload.Transactions.Count; i++)
        {
            ReadOnlySpan<byte> transaction = payload.Transactions[i];

            // A typed transaction is encoded as a string, and a legacy transaction as a list.
            transactionsSize += !transaction.IsEmpty && transaction[0] >= 0xc0
                ? transaction.Length
                : RlpWriter.StringSize(transaction);
        }

        int emptyLists = payload.Version >= PayloadVersion.V2 ? 2 : 1;
        int content = headerSize + RlpWriter.HeaderSize(transactionsSize) + transactionsSize + emptyLists;
        return RlpWriter.HeaderSize(content) + content;
    }

    private static long Length(Utf8JsonWriter writer) => writer.BytesCommitted + writer.BytesPending;
}
