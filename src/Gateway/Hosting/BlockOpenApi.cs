using System.Text.Json.Nodes;
using Microsoft.OpenApi;
using OpSync.Gateway.Json;
using OpSync.Gateway.Streaming;
using static OpSync.Gateway.Hosting.OpenApiSchemas;

namespace OpSync.Gateway.Hosting;

/// <summary>Describes the formats that <see cref="BlockFormatWriter"/> writes.</summary>
internal static class BlockOpenApi
{
    private const string SszText = "The execution payload in SSZ. From Ecotone on, the parent beacon block root precedes it.";

    /// <summary>Adds schemas and examples to an operation that returns blocks, and ignores any other.</summary>
    public static void Describe(OpenApiOperation operation, OpenApiDocument document)
    {
        if (operation.Responses?.GetValueOrDefault("200")?.Content is not { } content) return;
        if (operation.OperationId == "showBlock")
        {
            content[BlockFormats.Ssz] = Binary(SszText);
            content[BlockFormats.Wire] = Binary("The success response of the P2P protocol payload_by_number.");
            content[BlockFormats.Json] = Envelope(document).WithExamples(("json", Example("json")));
            content[BlockFormats.Header] = Header(document).WithExamples(("header", Example("header")));
        }
        else if (operation.OperationId == "streamBlocks")
        {
            content[BlockFormats.SszStream] =
                Binary($"Each block has its height (8 bytes) and length (4 bytes), little-endian, before it. {SszText}");
            content[BlockFormats.Archive] = Binary("An export file for 'opsync import'.");
            content[BlockFormats.Lines] =
                Line(document).WithExamples(("json", Example("json")), ("header", Example("header")));
        }
    }

    /// <summary>Returns block 120794432 of OP Mainnet in a format, <c>json</c> or <c>header</c>.</summary>
    public static JsonNode Example(string format)
    {
        using Stream examples = typeof(BlockOpenApi).Assembly.GetManifestResourceStream("BlockExamples.json")!;
        return JsonNode.Parse(examples)![format]!.DeepClone();
    }

    public static IOpenApiSchema Envelope(OpenApiDocument document) => document.Define("ExecutionPayloadEnvelope", ObjectOf(
        "A block with format=json, as op-node accepts it in admin_postUnsafePayload.",
        new() { ["parentBeaconBlockRoot"] = Hash("From Ecotone on."), ["executionPayload"] = Payload(document) },
        "parentBeaconBlockRoot"));

    public static IOpenApiSchema Header(OpenApiDocument document) => document.Define(nameof(HeaderJson), ObjectOf(
        "A block with format=header.",
        new()
        {
            ["number"] = Integer(),
            ["hash"] = Hash(),
            ["parentHash"] = Hash(),
            ["timestamp"] = Integer("Unix time in seconds."),
            ["stateRoot"] = Hash(),
            ["receiptsRoot"] = Hash(),
            ["transactionsRoot"] = Hash(),
            ["feeRecipient"] = Bytes(),
            ["prevRandao"] = Hash(),
            ["gasLimit"] = Integer(),
            ["gasUsed"] = Integer(),
            ["baseFeePerGas"] = Quantity(),
            ["extraData"] = Bytes(),
            ["transactionCount"] = Integer(),
            ["size"] = Integer("Bytes of the payload in SSZ."),
            ["rlp"] = Bytes("The header in RLP. Its Keccak-256 is the block hash."),
            ["signature"] = Bytes("The sequencer's signature, if OpSync has it.").OrNull(),
        }));

    private static IOpenApiSchema Payload(OpenApiDocument document) => document.Define("ExecutionPayload", ObjectOf(
        "An execution payload of the Engine API.",
        new()
        {
            ["parentHash"] = Hash(),
            ["feeRecipient"] = Bytes(),
            ["stateRoot"] = Hash(),
            ["receiptsRoot"] = Hash(),
            ["logsBloom"] = Bytes(),
            ["prevRandao"] = Hash(),
            ["blockNumber"] = Quantity(),
            ["gasLimit"] = Quantity(),
            ["gasUsed"] = Quantity(),
            ["timestamp"] = Quantity("Unix time in seconds."),
            ["extraData"] = Bytes(),
            ["baseFeePerGas"] = Quantity(),
            ["blockHash"] = Hash(),
            ["transactions"] = new OpenApiSchema { Type = JsonSchemaType.Array, Items = Bytes("Encoded as in EIP-2718.") },
            ["withdrawals"] = new OpenApiSchema
            {
                Type = JsonSchemaType.Array,
                Items = new OpenApiSchema { Type = JsonSchemaType.Object },
                MaxItems = 0,
                Description = "From Canyon on. Always empty.",
            },
            ["blobGasUsed"] = Quantity("From Ecotone on."),
            ["excessBlobGas"] = Quantity("From Ecotone on."),
            ["withdrawalsRoot"] = Hash("From Isthmus on."),
        },
        "withdrawals", "blobGasUsed", "excessBlobGas", "withdrawalsRoot"));

    private static IOpenApiSchema Line(OpenApiDocument document) => document.Define("BlockLine", new OpenApiSchema
    {
        Description = "One line of the response.",
        OneOf = [Envelope(document), Header(document)],
    });
}
