using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.OpenApi;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using static OpSync.Gateway.Hosting.OpenApiSchemas;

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
    }

    private static IOpenApiSchema Record(OpenApiDocument document)
    {
        Dictionary<string, OpenApiSchemaReference> records = [];
        OpenApiSchema block = new() { OneOf = [BlockOpenApi.Envelope(document), BlockOpenApi.Header(document)] };
        Add("block", "BlockRecord", "The child of the previous block, in the requested format.", new() { ["block"] = block });
        Add("reorg", "ReorgRecord", "Drop every block above this one. Blocks continue at the next height.", BlockId());
        Add("progress", "ProgressRecord", "Sent first if 'from' or 'to' is a tag, and at least every 15 s without a block.", new()
        {
            ["next"] = Integer("The height of the next block."),
            ["to"] = Integer("The height of the last block; null if the stream never ends.").OrNull(),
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

        void Add(string type, string name, string description, Dictionary<string, IOpenApiSchema> members)
        {
            members[TypeMember] = new OpenApiSchema { Type = JsonSchemaType.String, Enum = [JsonValue.Create(type)] };
            records[type] = document.Define(name, ObjectOf(description, members));
        }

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
            ("progress", Example("progress", new()
            {
                ["next"] = number,
                ["to"] = null,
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
