using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;

namespace OpSync.Codec.Json;

/// <summary>The block context of a transaction.</summary>
/// <param name="BlockNumber">Height of the block.</param>
/// <param name="BlockTimestamp">Unix time of the block in seconds.</param>
/// <param name="BaseFeePerGas">Base fee of the block, which determines the effective gas price.</param>
/// <param name="Version">Payload version. From Canyon on, deposit receipts have version 1.</param>
/// <param name="Receipts">The block's receipts, which contain the deposit nonces; null if unknown.</param>
public readonly record struct TransactionPosition(
    Hash32 BlockHash, ulong BlockNumber, ulong BlockTimestamp, UInt256 BaseFeePerGas, PayloadVersion Version,
    IReadOnlyList<Receipt>? Receipts = null)
{
    /// <summary>The same time in milliseconds, on Base from Denim on; else null.</summary>
    public ulong? BlockTimestampMs { get; init; }

    /// <summary>The block's cached senders, if any.</summary>
    public BlockSenders? Senders { get; init; }
}

/// <summary>
/// Reads and writes transactions in the JSON format of execution clients (execution-apis; OP Stack deposits spec).
/// </summary>
/// <remarks>
/// Execution clients have no format for an undecodable transaction. OpSync writes its block position and <c>{type, hash,
/// input}</c>, where <c>input</c> is everything after the type byte, or the whole transaction for the legacy type.
/// </remarks>
public static class TransactionJson
{
    /// <summary>From here on the first byte is no type but the beginning of an RLP list (EIP-2718).</summary>
    private const byte ListMin = 0xc0;

    /// <summary>Writes a transaction object. <c>from</c> is null if the signature is invalid.</summary>
    /// <param name="transaction">The raw transaction bytes, which need not be decodable.</param>
    /// <param name="index">Index in the block.</param>
    public static void Write(Utf8JsonWriter writer, ReadOnlySpan<byte> transaction, in TransactionPosition position, int index)
    {
        writer.WriteStartObject();
        writer.WriteData("blockHash"u8, position.BlockHash);
        writer.WriteQuantity("blockNumber"u8, position.BlockNumber);
        writer.WriteQuantity("blockTimestamp"u8, position.BlockTimestamp);
        if (position.BlockTimestampMs is { } milliseconds) writer.WriteQuantity("blockTimestampMs"u8, milliseconds);
        writer.WriteQuantity("transactionIndex"u8, (ulong)index);
        if (!TransactionView.TryRead(transaction, out TransactionView view)) WriteRaw(writer, transaction);
        else WriteFields(writer, view, position, index);
        writer.WriteEndObject();
    }

    /// <summary>
    /// Converts a transaction object to its block encoding. Derived fields (hash, from, and the redundant one of v and yParity)
    /// are ignored, except that a raw transaction is verified against its hash.
    /// </summary>
    /// <param name="bytes">The encoded transaction; unusable after an error.</param>
    /// <returns>An error message with the field name, or null.</returns>
    public static string? Read(JsonElement json, out byte[] bytes)
    {
        using EncodingBuffer buffer = new(json);
        string? error = Encode(json, buffer.Bytes, out int length);
        bytes = buffer.Bytes[..length];
        return error;
    }

    /// <summary>As <see cref="Read"/>, into the free part of an <see cref="EncodingBuffer"/>.</summary>
    internal static string? Encode(JsonElement json, Span<byte> target, out int length)
    {
        length = 0;
        HexFields fields = new(json);
        if (fields.Error is not null) return fields.Error;
        TransactionMembers members = new(json);
        ulong type = members.Has(TransactionField.Type) ? fields.UInt64(members[TransactionField.Type], "type") : 0;
        if (type > byte.MaxValue) fields.Fail($"type: {type} is not a valid transaction type");
        if (fields.Error is not null) return fields.Error;

        bool hasFields = (TransactionType)type != TransactionType.PostExecution && Enum.IsDefined((TransactionType)type);
        if ((!hasFields || !members.Has(TransactionField.Gas)) && TryReadRaw(json, (byte)type, out byte[] raw))
        {
            raw.CopyTo(target);
            length = raw.Length;
            return null;
        }

        if (!hasFields) return $"type: a transaction of type 0x{type:x} can be read only if its hash is that of type and input";
        length = TransactionFields.Encode(in members, (TransactionType)type, fields, target);
        return fields.Error;
    }

    private static void WriteRaw(Utf8JsonWriter writer, ReadOnlySpan<byte> transaction)
    {
        bool hasType = !transaction.IsEmpty && transaction[0] < ListMin;
        writer.WriteQuantity("type"u8, hasType ? transaction[0] : 0UL);
        writer.WriteData("hash"u8, Keccak256.Hash(transaction));
        writer.WriteData("input"u8, hasType ? transaction[1..] : transaction);
    }

    /// <summary>Reconstructs a raw transaction from <c>{type, hash, input}</c>, if the hash matches.</summary>
    private static bool TryReadRaw(JsonElement json, byte type, out byte[] bytes)
    {
        HexFields fields = new(json);
        byte[] input = fields.Data("input", PayloadByNumber.SizeMax);
        Hash32 hash = fields.Hash("hash");
        bytes = type == 0 && input is [>= ListMin, ..] ? input : [type, .. input];
        return fields.Error is null && Keccak256.Hash(bytes) == hash;
    }

    private static void WriteFields(
        Utf8JsonWriter writer, TransactionView transaction, in TransactionPosition position, int index)
    {
        if (BlockSenders.Find(position.Senders, transaction, index) is { } sender) writer.WriteData("from"u8, sender);
        else writer.WriteNull("from"u8);
        writer.WriteQuantity("gas"u8, transaction.Gas);
        writer.WriteData("hash"u8, transaction.ComputeHash());
        writer.WriteData("input"u8, transaction.Input);
        writer.WriteQuantity("value"u8, transaction.Value);
        writer.WriteQuantity("type"u8, (ulong)transaction.Type);
        if (transaction.Type == TransactionType.PostExecution) return;
        WriteFees(writer, transaction, position, index);
        if (transaction.To.IsEmpty) writer.WriteNull("to"u8);
        else writer.WriteData("to"u8, transaction.To);
        if (transaction.Type == TransactionType.Deposit)
        {
            WriteDeposit(writer, transaction, position, index);
        }
        else
        {
            writer.WriteQuantity("nonce"u8, transaction.Nonce);
            if (transaction.ChainId is { } chainId) writer.WriteQuantity("chainId"u8, chainId);
            if (transaction.Type != TransactionType.Legacy) WriteAccessList(writer, transaction.AccessList);
            if (transaction.Type == TransactionType.SetCode) WriteAuthorizations(writer, transaction.Authorizations);
        }

        writer.WriteQuantity("v"u8, transaction.V);
        writer.WriteQuantity("r"u8, transaction.R);
        writer.WriteQuantity("s"u8, transaction.S);
        if (transaction.Type is not (TransactionType.Legacy or TransactionType.Deposit))
            writer.WriteQuantity("yParity"u8, (ulong)transaction.YParity);
    }

    private static void WriteFees(Utf8JsonWriter writer, TransactionView transaction, in TransactionPosition position, int index)
    {
        // With a fee currency, the base fee differs and is available only in the receipt.
        UInt256? baseFee = position.Receipts?.ElementAtOrDefault(index).BaseFee;
        if (baseFee is not null || transaction.FeeCurrency.IsEmpty)
            writer.WriteQuantity("gasPrice"u8, transaction.PriceAt(baseFee ?? position.BaseFeePerGas));
        if (!transaction.FeeCurrency.IsEmpty) writer.WriteData("feeCurrency"u8, transaction.FeeCurrency);
        if (transaction.Type is not (TransactionType.DynamicFee or TransactionType.SetCode or TransactionType.FeeCurrency))
            return;
        writer.WriteQuantity("maxFeePerGas"u8, transaction.MaxFeePerGas);
        writer.WriteQuantity("maxPriorityFeePerGas"u8, transaction.MaxPriorityFeePerGas);
    }

    private static void WriteDeposit(
        Utf8JsonWriter writer, TransactionView transaction, in TransactionPosition position, int index)
    {
        // Only the receipt has the nonce. A substitute such as 0 would be indistinguishable from a real one.
        if (position.Receipts?.ElementAtOrDefault(index).DepositNonce is { } nonce) writer.WriteQuantity("nonce"u8, nonce);
        writer.WriteData("sourceHash"u8, transaction.SourceHash);
        writer.WriteQuantity("mint"u8, transaction.Mint ?? 0);
        if (transaction.IsSystemTransaction) writer.WriteBoolean("isSystemTx"u8, true);
        if (position.Version >= PayloadVersion.V2) writer.WriteQuantity("depositReceiptVersion"u8, 1UL);
    }

    private static void WriteAccessList(Utf8JsonWriter writer, AccessListReader entries)
    {
        writer.WriteStartArray("accessList"u8);
        while (entries.TryReadEntry(out Address address))
        {
            writer.WriteStartObject();
            writer.WriteData("address"u8, address);
            writer.WriteStartArray("storageKeys"u8);
            while (entries.TryReadKey(out Hash32 key)) writer.WriteDataValue(key.Bytes);
            writer.WriteEndArray();
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    private static void WriteAuthorizations(Utf8JsonWriter writer, AuthorizationReader authorizations)
    {
        writer.WriteStartArray("authorizationList"u8);
        while (authorizations.TryRead(out Authorization authorization))
        {
            writer.WriteStartObject();
            writer.WriteQuantity("chainId"u8, authorization.ChainId);
            writer.WriteData("address"u8, authorization.Address);
            writer.WriteQuantity("nonce"u8, authorization.Nonce);
            writer.WriteQuantity("yParity"u8, (ulong)authorization.YParity);
            writer.WriteQuantity("r"u8, authorization.R);
            writer.WriteQuantity("s"u8, authorization.S);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }
}
