using Microsoft.OpenApi;
using static OpSync.Gateway.Hosting.OpenApiSchemas;

namespace OpSync.Gateway.Hosting;

/// <summary>Describes the transactions, receipts and logs in a stream's records, which have the shapes of JSON-RPC.</summary>
internal static class ReceiptOpenApi
{
    private const string MillisecondsText = "Unix time in milliseconds, on chains that have it.";

    public static OpenApiSchema ArrayOf(IOpenApiSchema items, string? description = null) =>
        new() { Type = JsonSchemaType.Array, Items = items, Description = description };

    public static OpenApiSchema Boolean(string description) => new() { Type = JsonSchemaType.Boolean, Description = description };

    public static IOpenApiSchema Log(OpenApiDocument document) => document.Define("Log", ObjectOf(
        "A log, as in eth_getLogs.",
        new()
        {
            ["address"] = Bytes(),
            ["topics"] = ArrayOf(Hash()),
            ["data"] = Bytes(),
            ["blockNumber"] = Quantity(),
            ["transactionHash"] = Hash(),
            ["transactionIndex"] = Quantity(),
            ["blockHash"] = Hash(),
            ["blockTimestamp"] = Quantity("Unix time in seconds."),
            ["blockTimestampMs"] = Quantity(MillisecondsText),
            ["logIndex"] = Quantity("The position among all logs of the block, regardless of the filter."),
            ["removed"] = Boolean("Always false. A reorg record announces removed blocks."),
        },
        "blockTimestampMs"));

    public static IOpenApiSchema Receipt(OpenApiDocument document) => document.Define("Receipt", WithOptional(
        "A receipt, as in eth_getBlockReceipts.",
        new()
        {
            ["blockHash"] = Hash(),
            ["blockNumber"] = Quantity(),
            ["transactionHash"] = Hash(),
            ["transactionIndex"] = Quantity(),
            ["type"] = Quantity(),
            ["status"] = Quantity("0x1 for success, and 0x0 if the transaction reverted."),
            ["cumulativeGasUsed"] = Quantity(),
            ["gasUsed"] = Quantity(),
            ["logsBloom"] = Bytes(),
            ["logs"] = ArrayOf(Log(document)),
        },
        new()
        {
            ["from"] = Bytes("Null if the signature is invalid.").OrNull(),
            ["to"] = Bytes("Null for a contract creation.").OrNull(),
            ["contractAddress"] = Bytes("Null unless a contract is created, and for a deposit before Canyon.").OrNull(),
            ["effectiveGasPrice"] = Quantity(),
            ["baseFee"] = Quantity("On Celo, the base fee in the fee currency."),
            ["depositNonce"] = Quantity("Of a deposit, from Canyon on."),
            ["depositReceiptVersion"] = Quantity("Of a deposit, from Canyon on."),
            ["l1GasPrice"] = Quantity(),
            ["l1GasUsed"] = Quantity(),
            ["l1Fee"] = Quantity(),
            ["l1FeeScalar"] = new OpenApiSchema { Type = JsonSchemaType.String, Description = "A decimal, before Ecotone." },
            ["l1BlobBaseFee"] = Quantity("From Ecotone on."),
            ["l1BaseFeeScalar"] = Quantity("From Ecotone on."),
            ["l1BlobBaseFeeScalar"] = Quantity("From Ecotone on."),
            ["operatorFeeScalar"] = Quantity("From Isthmus on, if the chain charges an operator fee."),
            ["operatorFeeConstant"] = Quantity("From Isthmus on, if the chain charges an operator fee."),
            ["daFootprintGasScalar"] = Quantity("From Jovian on."),
            ["blobGasUsed"] = Quantity("From Jovian on, the data availability footprint."),
            ["committedPhases"] = Quantity("On Base, for type 0x79: the number of call phases that committed."),
            ["opGasRefund"] = Quantity("From Lagoon on, if the sequencer has refunded gas."),
        }));

    public static IOpenApiSchema Transaction(OpenApiDocument document) => document.Define("Transaction", WithOptional(
        "A transaction, as in eth_getBlockByNumber. Its type determines the optional members. An unknown type has none.",
        new()
        {
            ["blockHash"] = Hash(),
            ["blockNumber"] = Quantity(),
            ["blockTimestamp"] = Quantity("Unix time in seconds."),
            ["transactionIndex"] = Quantity(),
            ["type"] = Quantity(),
            ["hash"] = Hash(),
            ["input"] = Bytes("For an unknown type, everything after the type byte."),
        },
        new()
        {
            ["blockTimestampMs"] = Quantity(MillisecondsText),
            ["from"] = Bytes("Null if the signature is invalid.").OrNull(),
            ["to"] = Bytes("Null for a contract creation.").OrNull(),
            ["value"] = Quantity(),
            ["nonce"] = Quantity("A deposit has it only with include=receipts, and from Canyon on."),
            ["gas"] = Quantity(),
            ["gasPrice"] = Quantity("With a fee currency, only with include=receipts."),
            ["maxFeePerGas"] = Quantity(),
            ["maxPriorityFeePerGas"] = Quantity(),
            ["feeCurrency"] = Bytes("On Celo."),
            ["chainId"] = Quantity(),
            ["accessList"] = ArrayOf(AccessListEntry(document)),
            ["authorizationList"] = ArrayOf(Authorization(document)),
            ["sourceHash"] = Hash("Of a deposit."),
            ["mint"] = Quantity("Of a deposit."),
            ["isSystemTx"] = Boolean("Of a deposit, if it is true."),
            ["depositReceiptVersion"] = Quantity("Of a deposit, from Canyon on."),
            ["v"] = Quantity(),
            ["r"] = Quantity(),
            ["s"] = Quantity(),
            ["yParity"] = Quantity(),
        }));

    private static IOpenApiSchema AccessListEntry(OpenApiDocument document) => document.Define("AccessListEntry", ObjectOf(
        "An entry of an access list (EIP-2930).", new() { ["address"] = Bytes(), ["storageKeys"] = ArrayOf(Hash()) }));

    private static IOpenApiSchema Authorization(OpenApiDocument document) => document.Define("SetCodeAuthorization", ObjectOf(
        "An authorization (EIP-7702).",
        new()
        {
            ["chainId"] = Quantity(),
            ["address"] = Bytes(),
            ["nonce"] = Quantity(),
            ["yParity"] = Quantity(),
            ["r"] = Quantity(),
            ["s"] = Quantity(),
        }));

    private static OpenApiSchema WithOptional(
        string description, Dictionary<string, IOpenApiSchema> required, Dictionary<string, IOpenApiSchema> optional) =>
        ObjectOf(description, required.Concat(optional).ToDictionary(), [.. optional.Keys]);
}
