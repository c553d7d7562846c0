using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;

namespace OpSync.Codec.Json;

/// <summary>Where a transaction stands.</summary>
/// <param name="BlockNumber">Height of the block.</param>
/// <param name="BlockTimestamp">Time of the block, seconds since 1970.</param>
/// <param name="BaseFeePerGas">Base fee of the block, from which the price paid follows.</param>
/// <param name="Version">Layout of the payload: from Canyon on deposits have receipts of version 1.</param>
/// <param name="Receipts">Those of the block, which have the nonces of its deposits; null where they are not known.</param>
public readonly record struct TransactionPosition(
    Hash32 BlockHash, ulong BlockNumber, ulong BlockTimestamp, UInt256 BaseFeePerGas, PayloadVersion Version,
    IReadOnlyList<Receipt>? Receipts = null)
{
    /// <summary>The same time in milliseconds, on Base from Denim on; else null.</summary>
    public ulong? BlockTimestampMs { get; init; }
}

/// <summary>Writes transactions as execution clients do, and reads them back (execution-apis; OP Stack deposits spec).</summary>
/// <remarks>Execution clients have no form for a transaction that they cannot read. Here it has its place in the block and
/// <c>{type, hash, input}</c>: <c>input</c> is all that stands behind the type byte, or all of it for the oldest type, which has no such
/// byte.</remarks>
public static class TransactionJson
{
    /// <summary>From here on the first byte is no type but the beginning of an RLP list (EIP-2718).</summary>
    private const byte ListMin = 0xc0;

    /// <summary>Writes a transaction object. <c>from</c> is null where no account can have made the signature.</summary>
    /// <param name="transaction">The bytes that the block carries, whatever they are.</param>
    /// <param name="index">Place within the block.</param>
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

    /// <summary>Reads a transaction object to the bytes that a block carries. What follows from other fields (hash, from, yParity beside v)
    /// is not looked at, except where the hash is all that vouches for the bytes.</summary>
    /// <param name="bytes">The transaction; of no use after an error.</param>
    /// <returns>What is wrong, with the field's name; or null.</returns>
    public static string? Read(JsonElement json, out byte[] bytes)
    {
        bytes = [];
        HexFields fields = new(json);
        ulong type = fields.Has("type") ? fields.UInt64("type") : 0;
        if (type > byte.MaxValue) fields.Fail($"type: {type} is no type of a transaction");
        if (fields.Error is not null) return fields.Error;

        bool hasFields = (TransactionType)type != TransactionType.PostExecution && Enum.IsDefined((TransactionType)type);
        if ((!hasFields || !fields.Has("gas")) && TryReadRaw(json, (byte)type, out bytes)) return null;
        if (!hasFields) return $"type: a transaction of type 0x{type:x} can be read only if its hash is that of type and input";
        return TransactionFields.Read(json, (TransactionType)type, out bytes);
    }

    private static void WriteRaw(Utf8JsonWriter writer, ReadOnlySpan<byte> transaction)
    {
        bool hasType = !transaction.IsEmpty && transaction[0] < ListMin;
        writer.WriteQuantity("type"u8, hasType ? transaction[0] : 0UL);
        writer.WriteData("hash"u8, Keccak256.Hash(transaction));
        writer.WriteData("input"u8, hasType ? transaction[1..] : transaction);
    }

    /// <summary>Takes <c>{type, hash, input}</c> for the bytes it was made of, if their hash says so.</summary>
    private static bool TryReadRaw(JsonElement json, byte type, out byte[] bytes)
    {
        HexFields fields = new(json);
        byte[] input = fields.Data("input", PayloadByNumber.SizeMax);
        Hash32 hash = fields.Hash("hash");
        bytes = type == 0 && input is [>= ListMin, ..] ? input : [type, .. input];
        return fields.Error is null && Keccak256.Hash(bytes) == hash;
    }

    private static void WriteFields(Utf8JsonWriter writer, TransactionView transaction, in TransactionPosition position, int index)
    {
        if (transaction.TryGetSender(out Address sender)) writer.WriteData("from"u8, sender);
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
        // In another currency the base fee is another, and only the receipt has it.
        UInt256 baseFee = position.Receipts?.ElementAtOrDefault(index).BaseFee ?? position.BaseFeePerGas;
        writer.WriteQuantity("gasPrice"u8, transaction.PriceAt(baseFee));
        if (!transaction.FeeCurrency.IsEmpty) writer.WriteData("feeCurrency"u8, transaction.FeeCurrency);
        if (transaction.Type is not (TransactionType.DynamicFee or TransactionType.SetCode or TransactionType.FeeCurrency))
            return;
        writer.WriteQuantity("maxFeePerGas"u8, transaction.MaxFeePerGas);
        writer.WriteQuantity("maxPriorityFeePerGas"u8, transaction.MaxPriorityFeePerGas);
    }

    private static void WriteDeposit(Utf8JsonWriter writer, TransactionView transaction, in TransactionPosition position, int index)
    {
        // As execution clients do: 0 where the receipt has none. Without a number ethers throws.
        writer.WriteQuantity("nonce"u8, position.Receipts?.ElementAtOrDefault(index).DepositNonce ?? 0);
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
