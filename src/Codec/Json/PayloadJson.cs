using System.Buffers;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Trie;

namespace OpSync.Codec.Json;

/// <summary>
/// Reads and writes payloads as JSON: the Engine API envelope that op-node accepts in <c>admin_postUnsafePayload</c>, and the
/// <c>eth_getBlockByNumber</c> block with full transactions.
/// </summary>
/// <remarks>
/// Reading verifies the block hash, and that the payload version matches the block's timestamp. It does not establish that the
/// block is canonical.
/// </remarks>
public static class PayloadJson
{
    /// <summary>op-node's error for a block hash mismatch. Other tools match this text.</summary>
    public const string BadHash = "payload has bad block hash";

    /// <summary>
    /// Fields of unsupported hardforks: the first is from the Engine API, the second from blocks, and the third from both.
    /// </summary>
    private static readonly string[] LaterFields = ["blockAccessList", "blockAccessListHash", "slotNumber"];

    /// <summary>Writes <c>{executionPayload, parentBeaconBlockRoot}</c>, the latter from Ecotone on.</summary>
    public static void WriteEnvelope(Utf8JsonWriter writer, ExecutionPayloadView payload)
    {
        writer.WriteStartObject();
        if (payload.Version.HasEnvelope()) writer.WriteData("parentBeaconBlockRoot"u8, payload.ParentBeaconBlockRoot);
        writer.WritePropertyName("executionPayload"u8);
        WritePayload(writer, payload);
        writer.WriteEndObject();
    }

    /// <summary>Writes the payload alone, as the Engine API has it.</summary>
    public static void WritePayload(Utf8JsonWriter writer, ExecutionPayloadView payload)
    {
        writer.WriteStartObject();
        writer.WriteData("parentHash"u8, payload.ParentHash);
        writer.WriteData("feeRecipient"u8, payload.FeeRecipient);
        writer.WriteData("stateRoot"u8, payload.StateRoot);
        writer.WriteData("receiptsRoot"u8, payload.ReceiptsRoot);
        writer.WriteData("logsBloom"u8, payload.LogsBloom);
        writer.WriteData("prevRandao"u8, payload.PrevRandao);
        writer.WriteQuantity("blockNumber"u8, payload.BlockNumber);
        writer.WriteQuantity("gasLimit"u8, payload.GasLimit);
        writer.WriteQuantity("gasUsed"u8, payload.GasUsed);
        writer.WriteQuantity("timestamp"u8, payload.Timestamp);
        writer.WriteData("extraData"u8, payload.ExtraData);
        writer.WriteQuantity("baseFeePerGas"u8, payload.BaseFeePerGas);
        writer.WriteData("blockHash"u8, payload.BlockHash);
        writer.WriteStartArray("transactions"u8);
        for (int i = 0; i < payload.Transactions.Count; i++) writer.WriteDataValue(payload.Transactions[i]);
        writer.WriteEndArray();
        if (payload.Version >= PayloadVersion.V2)
        {
            writer.WriteStartArray("withdrawals"u8);
            writer.WriteEndArray();
        }

        if (payload.Version >= PayloadVersion.V3)
        {
            writer.WriteQuantity("blobGasUsed"u8, payload.BlobGasUsed);
            writer.WriteQuantity("excessBlobGas"u8, payload.ExcessBlobGas);
        }

        if (payload.Version >= PayloadVersion.V4) writer.WriteData("withdrawalsRoot"u8, payload.WithdrawalsRoot);
        writer.WriteEndObject();
    }

    /// <summary>Reads an envelope, or a bare pre-Ecotone payload.</summary>
    /// <param name="payload">The verified payload; unusable after an error.</param>
    /// <returns>An error message, or null.</returns>
    public static string? ReadEnvelope(
        JsonElement json, ChainSpec chain, out ExecutionPayload payload, out PayloadVersion version)
    {
        bool isBare = json.ValueKind == JsonValueKind.Object && !json.TryGetProperty("executionPayload", out _);
        HexFields outer = new(json);
        HexFields fields = isBare || outer.Error is not null
            ? outer
            : new HexFields(json.GetProperty("executionPayload"), "executionPayload.");
        payload = ReadCommon(fields, "blockNumber", "blockHash", "feeRecipient", "prevRandao");
        version = chain.VersionAt(payload.Timestamp);
        ReadLaterFields(fields, payload, version);
        if (version.HasEnvelope()) payload.ParentBeaconBlockRoot = outer.Hash("parentBeaconBlockRoot");
        long bytesLeft = PayloadByNumber.SizeMax;
        foreach (JsonElement item in fields.Items("transactions", TransactionList.CountMax))
        {
            byte[] transaction = fields.Data(item, "transactions", (int)bytesLeft);
            bytesLeft -= transaction.Length;
            payload.Transactions.Add(transaction);
            if (fields.Error is not null) break;
        }

        return fields.Error ?? outer.Error ?? CheckFields(fields) ?? Check(payload, chain, version);
    }

    /// <summary>
    /// Reads a block with full transactions. They are re-encoded, so a wrong transaction field causes a hash mismatch.
    /// </summary>
    /// <param name="payload">The verified payload; unusable after an error.</param>
    /// <returns>An error message, or null.</returns>
    public static string? ReadBlock(JsonElement json, ChainSpec chain, out ExecutionPayload payload, out PayloadVersion version)
    {
        HexFields fields = new(json);
        payload = ReadCommon(fields, "number", "hash", "miner", "mixHash");
        version = chain.VersionAt(payload.Timestamp);
        using EncodingBuffer buffer = new(json);
        string? error = ReadRest(fields, payload, version, raw: null, buffer);
        for (int i = 0; i < payload.Transactions.Count; i++) payload.Transactions[i] = payload.Transactions[i].ToArray();
        return error ?? CheckFields(fields) ?? Check(payload, chain, version);
    }

    /// <summary>
    /// Reads a block from a data source that may use different chain rules. Infers the payload version from its fields and
    /// verifies nothing, so that later verification can attribute the fault.
    /// </summary>
    /// <param name="json">The block object, with full transactions.</param>
    /// <param name="response">The block as a payload_by_number success response; null after an error.</param>
    /// <param name="raw">
    /// Replaces transactions that cannot be re-encoded. If it is specified, any other such transaction is an error, because
    /// verification would attribute the wrong block hash to the data source.
    /// </param>
    /// <returns>An error message, or null.</returns>
    public static string? ReadUnchecked(JsonElement json, ChainSpec chain, out byte[]? response, RawTransactionSet? raw = null)
    {
        byte[]? allocated = null;
        string? error = ReadUnchecked(json, chain, length => allocated = new byte[length], raw);
        response = allocated;
        return error;
    }

    /// <summary>As the other overload, into the caller's memory.</summary>
    /// <param name="allocate">Returns the memory for a response of the given length. It is not called after an error.</param>
    public static string? ReadUnchecked(
        JsonElement json, ChainSpec chain, Func<int, Memory<byte>> allocate, RawTransactionSet? raw)
    {
        HexFields fields = new(json);
        ExecutionPayload payload = ReadCommon(fields, "number", "hash", "miner", "mixHash");
        PayloadVersion version = LayoutOf(fields, chain.VersionAt(payload.Timestamp));
        using EncodingBuffer buffer = new(json);
        if ((ReadRest(fields, payload, version, raw, buffer) ?? CheckSize(payload, version)) is { } error) return error;

        int size = payload.GetSszSize(version);
        byte[] scratch = ArrayPool<byte>.Shared.Rent(size + PayloadResponse.EncodedSizeMax(size));
        try
        {
            ReadOnlySpan<byte> ssz = scratch.AsSpan(0, payload.WriteSsz(version, scratch));
            if (raw is not null && !HasStatedHash(ssz, version) && FindMismatch(json, payload) is { } mismatch) return mismatch;
            Span<byte> response = scratch.AsSpan(size, PayloadResponse.Encode(ssz, version, scratch.AsSpan(size)));
            if (FindLaterField(fields) is not null) PayloadResponse.MarkLaterFork(response);
            response.CopyTo(allocate(response.Length).Span);
            return null;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(scratch);
        }
    }

    /// <summary>True if a block has no transactions although its header commits to some, as reth sent pruned ones.</summary>
    public static bool IsPruned(JsonElement block) => !block.Member("transactions").Items().Any()
        && Hash32.TryParse(block.Member("transactionsRoot").Text(), out Hash32 root) && root != OrderedTrie.EmptyRoot;

    private static bool HasStatedHash(ReadOnlySpan<byte> ssz, PayloadVersion version) =>
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view) == PayloadFault.None
        && view.ComputeBlockHash() == view.BlockHash;

    /// <summary>
    /// Finds the transaction that explains a wrong block hash. This hashes them one by one, which is several times slower than
    /// the block's trie, whose leaves share the lanes of a vector.
    /// </summary>
    private static string? FindMismatch(JsonElement block, ExecutionPayload payload)
    {
        foreach ((int index, JsonElement item) in block.Member("transactions").Items().Index())
        {
            if (RawTransactionSet.FindMismatch(item, payload.Transactions[index].Span) is { } mismatch)
                return $"transactions[{index}]: {mismatch}";
        }

        return null;
    }

    /// <summary>Finds a field of Ethereum's Amsterdam hardfork, which no supported payload version can represent.</summary>
    private static string? FindLaterField(HexFields fields) => Array.Find(LaterFields, fields.Has);

    private static string? CheckFields(HexFields fields)
    {
        if (FindLaterField(fields) is { } later)
            fields.Fail($"{later}: a field of an upgrade that this OpSync does not know. Is there a newer version?");
        return fields.Error;
    }

    /// <summary>Infers the payload version from a block's fields.</summary>
    /// <param name="expected">The version for its timestamp, needed because some responses omit the newest field.</param>
    internal static PayloadVersion LayoutOf(HexFields fields, PayloadVersion expected)
    {
        return PayloadVersions.All.Last(version => version switch
        {
            PayloadVersion.V1 => true,
            PayloadVersion.V2 => fields.Has("withdrawals"),
            PayloadVersion.V3 => fields.Has("parentBeaconBlockRoot"),
            PayloadVersion.V4 => fields.Has("requestsHash") || (expected == version && fields.Has("parentBeaconBlockRoot")),
        });
    }

    /// <param name="buffer">Holds the payload's transactions, which are valid only until it is disposed.</param>
    private static string? ReadRest(
        HexFields fields, ExecutionPayload payload, PayloadVersion version, RawTransactionSet? raw, EncodingBuffer buffer)
    {
        ReadLaterFields(fields, payload, version);
        if (version.HasEnvelope()) payload.ParentBeaconBlockRoot = fields.Hash("parentBeaconBlockRoot");
        Memory<byte> free = buffer.Bytes;
        foreach (JsonElement item in fields.Items("transactions", TransactionList.CountMax))
        {
            if (raw?.Find(item) is { } replacement)
            {
                payload.Transactions.Add(replacement);
                continue;
            }

            if (TransactionJson.Encode(item, free.Span, out int length) is { } problem)
            {
                fields.Fail($"transactions[{payload.Transactions.Count}]: {problem}");
                break;
            }

            payload.Transactions.Add(free[..length]);
            free = free[length..];
        }

        return fields.Error;
    }

    internal static ExecutionPayload ReadCommon(
        HexFields fields, string number, string hash, string feeRecipient, string prevRandao)
    {
        ExecutionPayload payload = new()
        {
            ParentHash = fields.Hash("parentHash"),
            FeeRecipient = fields.Address(feeRecipient),
            StateRoot = fields.Hash("stateRoot"),
            ReceiptsRoot = fields.Hash("receiptsRoot"),
            LogsBloom = fields.Data("logsBloom", PayloadLayout.LogsBloomSize),
            PrevRandao = fields.Hash(prevRandao),
            BlockNumber = fields.UInt64(number),
            GasLimit = fields.UInt64("gasLimit"),
            GasUsed = fields.UInt64("gasUsed"),
            Timestamp = fields.UInt64("timestamp"),
            ExtraData = fields.Data("extraData", ExecutionPayloadView.ExtraDataMax),
            BaseFeePerGas = fields.UInt256("baseFeePerGas"),
            BlockHash = fields.Hash(hash),
        };
        if (payload.LogsBloom.Length != PayloadLayout.LogsBloomSize)
            fields.Fail($"logsBloom: not {PayloadLayout.LogsBloomSize} bytes");
        return payload;
    }

    private static void ReadLaterFields(HexFields fields, ExecutionPayload payload, PayloadVersion version)
    {
        // From Isthmus on the hash does not cover the list, so a non-empty list is rejected in every version.
        if (fields.Has("withdrawals"))
        {
            foreach (JsonElement _ in fields.Items("withdrawals", 0)) fields.Fail("withdrawals: not empty");
        }
        else if (version >= PayloadVersion.V2)
        {
            fields.Fail("withdrawals: missing");
        }

        ReadBlobFields(fields, payload, version);

        // op-node leaves the root out where it is that of an empty trie.
        if (version >= PayloadVersion.V4)
            payload.WithdrawalsRoot = fields.Has("withdrawalsRoot") ? fields.Hash("withdrawalsRoot") : OrderedTrie.EmptyRoot;
    }

    internal static void ReadBlobFields(HexFields fields, ExecutionPayload payload, PayloadVersion version)
    {
        if (version < PayloadVersion.V3) return;
        payload.BlobGasUsed = fields.UInt64("blobGasUsed");
        payload.ExcessBlobGas = fields.UInt64("excessBlobGas");
    }

    private static string? Check(ExecutionPayload payload, ChainSpec chain, PayloadVersion version)
    {
        // The payload version derives from the block number, and the timestamp must agree.
        if (chain.VersionAt(chain.TimestampOf(payload.BlockNumber)) != version)
            return $"the timestamp {payload.Timestamp} belongs to a different fork than block {payload.BlockNumber}";
        foreach (ReadOnlyMemory<byte> transaction in payload.Transactions)
        {
            if (transaction.IsEmpty) return "a transaction has no bytes";
        }

        return CheckSize(payload, version) ?? (payload.ComputeBlockHash(version) == payload.BlockHash ? null : BadHash);
    }

    private static string? CheckSize(ExecutionPayload payload, PayloadVersion version)
    {
        // The table of offsets counts too.
        long size = PayloadLayout.PrefixSize(version) + PayloadLayout.FixedSize(version) + payload.ExtraData.Length;
        foreach (ReadOnlyMemory<byte> transaction in payload.Transactions) size += PayloadLayout.OffsetSize + transaction.Length;
        return size <= PayloadByNumber.SizeMax
            ? null : $"{size} bytes are more than the {PayloadByNumber.SizeMax} that a payload may have";
    }
}
