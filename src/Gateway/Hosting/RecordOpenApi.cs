using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.OpenApi;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using static OpSync.Gateway.Hosting.OpenApiSchemas;
using static OpSync.Gateway.Hosting.ReceiptOpenApi;

namespace OpSync.Gateway.Hosting;

/// <summary>Describes the records that <see cref="RecordWriter"/> writes.</summary>
internal static class RecordOpenApi
{
    private const string TypeMember = "type";

    /// <summary>Adds schemas and examples to the operation that streams records, and ignores any other.</summary>
    public static void Describe(OpenApiOperation operation, OpenApiDocument document)
    {
        if (operation.OperationId != "streamChain" || operation.Responses?["200"].Content is not { } content) return;
        content[BlockFormats.Lines] = Record(document).WithExamples(Examples());
        content[BlockFormats.SszFrames] = Binary(
            "Each frame has a kind (1 byte), a length (4 bytes, little-endian) and a body. Kind 0 is a block: its height "
                + "(8 bytes, little-endian), then its SSZ. Kind 1 is any other record, as JSON.");
        foreach (OpenApiParameter parameter in operation.Parameters!.OfType<OpenApiParameter>()) DescribeList(parameter);
    }

    /// <summary>Declares a parameter as a comma-separated list, if it is one.</summary>
    private static void DescribeList(OpenApiParameter parameter)
    {
        string filterText = "It needs include=logs. A log must match one value of each filter parameter, as in eth_getLogs. "
            + $"All of them together may have {StreamIncludeParser.FilterValuesMax} values.";
        switch (parameter.Name)
        {
            case "include":
                parameter.Description = "Adds members to each block record, or heads records. format=ssz allows only heads.";
                parameter.Schema = ArrayOf(new OpenApiSchema
                {
                    Type = JsonSchemaType.String,
                    Enum = [.. StreamIncludeParser.Names.Select(static name => (JsonNode)JsonValue.Create(name))],
                });
                break;
            case "address":
                parameter.Description = $"The contracts whose logs are sent. {filterText}";
                parameter.Schema = ArrayOf(new OpenApiSchema { Type = JsonSchemaType.String, Pattern = "^0x[0-9a-fA-F]{40}$" });
                break;
            case "topic0" or "topic1" or "topic2" or "topic3":
                parameter.Description = $"The topics that a log may have at this position. {filterText}";
                parameter.Schema = ArrayOf(new OpenApiSchema { Type = JsonSchemaType.String, Pattern = "^0x[0-9a-fA-F]{64}$" });
                break;
            default:
                return;
        }

        parameter.Style = ParameterStyle.Form;
        parameter.Explode = false;
    }

    private static IOpenApiSchema Record(OpenApiDocument document)
    {
        Dictionary<string, OpenApiSchemaReference> records = [];
        OpenApiSchema block = new() { OneOf = [BlockOpenApi.Envelope(document), BlockOpenApi.Header(document)] };
        Dictionary<string, IOpenApiSchema> blockMembers = new()
        {
            ["block"] = block,
            ["transactions"] = ArrayOf(Transaction(document), "With include=transactions."),
            ["receipts"] = ArrayOf(Receipt(document), "With include=receipts. Verified against the block's receipts root."),
            ["logs"] = ArrayOf(ReceiptOpenApi.Log(document), "With include=logs. All of the block's logs that match the filter."),
        };
        Add(
            "block", "BlockRecord", "The child of the previous block, in the requested format.", blockMembers,
            "transactions", "receipts", "logs");
        Add("reorg", "ReorgRecord", "Drop every block above this one. Blocks continue at the next height.", BlockId());
        Add("heads", "HeadsRecord", "With include=heads: sent at the start, and when a value has changed.", new()
        {
            ["safe"] = Head("safe"),
            ["finalized"] = Head("finalized"),
            ["caughtUp"] = ReceiptOpenApi.Boolean("True if the stream has reached its own head."),
        });
        Add("progress", "ProgressRecord", "Sent first for a tag or a time, and at least every 15 s without a block.", new()
        {
            ["next"] = Integer("The height of the next block."),
            ["to"] = Integer("The height of the last block; null if the stream never ends.").OrNull(),
            ["head"] = new OpenApiSchema
            {
                Type = JsonSchemaType.String,
                Enum = [JsonValue.Create("unsafe"), JsonValue.Create("safe"), JsonValue.Create("finalized")],
                Description = "The head above which nothing is sent.",
            },
            ["waitsFor"] = new OpenApiSchema { Type = JsonSchemaType.String, Description = "Human-readable." }.OrNull(),
        });
        Add("end", "EndRecord", "The stream has reached 'to'. Only this record means success.", BlockId());
        Add("error", "ErrorRecord", "The last record of a failed stream. Resume if the problem has retry.", new()
        {
            ["problem"] = new OpenApiSchemaReference(nameof(ProblemJson), document),
        });
        return document.Define("StreamRecord", new OpenApiSchema
        {
            Description = "One line of the response.",
            OneOf = [.. records.Values],
            Discriminator = new OpenApiDiscriminator { PropertyName = TypeMember, Mapping = records },
        });

        void Add(
            string type, string name, string description, Dictionary<string, IOpenApiSchema> members, params string[] optional)
        {
            members[TypeMember] = new OpenApiSchema { Type = JsonSchemaType.String, Enum = [JsonValue.Create(type)] };
            records[type] = document.Define(name, ObjectOf(description, members, optional));
        }

        static OpenApiSchema Head(string tag) =>
            ObjectOf($"The highest sent block that a stream with head={tag} would have sent.", BlockId()).OrNull();

        static Dictionary<string, IOpenApiSchema> BlockId() => new() { ["number"] = Integer(), ["hash"] = Hash() };
    }

    private static (string Name, JsonNode Value)[] Examples()
    {
        JsonNode header = BlockOpenApi.Example("header");
        long number = (long)header["number"]!;   // the library writes nothing for a ulong
        StreamStep.Fail stop = StreamProblems.Stopping;
        JsonNode? problem = JsonSerializer.SerializeToNode(
            Problem.ToJson(stop.Status, stop.Code, stop.Detail), GatewayJson.Default.ProblemJson);
        return
        [
            ("json", Example("block", new() { ["block"] = BlockOpenApi.Example("json") })),
            ("header", Example("block", new() { ["block"] = header })),
            ("reorg", Example("reorg", new() { ["number"] = number - 1, ["hash"] = (string?)header["parentHash"] })),
            ("heads", Example("heads", new()
            {
                ["safe"] = new JsonObject { ["number"] = number, ["hash"] = (string?)header["hash"] },
                ["finalized"] = null,
                ["caughtUp"] = false,
            })),
            ("progress", Example("progress", new()
            {
                ["next"] = number,
                ["to"] = null,
                ["head"] = "safe",
                ["waitsFor"] = $"The safe head has not reached block {number}.",
            })),
            ("end", Example("end", new() { ["number"] = number, ["hash"] = (string?)header["hash"] })),
            ("error", Example("error", new() { ["problem"] = problem })),
        ];

        static JsonObject Example(string type, JsonObject members)
        {
            members.Insert(0, TypeMember, type);
            return members;
        }
    }
}
