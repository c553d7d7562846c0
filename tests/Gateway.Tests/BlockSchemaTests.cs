using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Json;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Tests.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>The OpenAPI document's schemas and examples of blocks match what the gateway writes.</summary>
public sealed class BlockSchemaTests
{
    private const string BlockRoute = "/v1/chains/{chain}/blocks/{block}";
    private const string BlocksRoute = "/v1/chains/{chain}/blocks";

    [Theory]
    [InlineData(nameof(BlockFormat.Json), BlockFormats.Json)]
    [InlineData(nameof(BlockFormat.Header), BlockFormats.Header)]
    public async Task Real_blocks_from_Bedrock_to_the_latest_payload_version_match_the_schemas(string format, string mediaType)
    {
        OpenApiValidator validator = await OpenAsync();
        RealBlock[] blocks =
            [.. RealBlock.Names.Select(static row => RealBlock.Load(row.Data)).DistinctBy(static b => b.Version)];

        // The vectors have no block of Canyon, whose members are those of Bedrock and one of Ecotone's.
        Assert.Equal(PayloadVersions.All.Except([PayloadVersion.V2]).Order(), blocks.Select(static b => b.Version).Order());

        foreach (RealBlock block in blocks)
        {
            JsonNode written = Write(block, Enum.Parse<BlockFormat>(format), signature: new byte[65]);
            Assert.Empty(validator.FindErrors(validator.ContentOf(BlockRoute, mediaType)["schema"]!, written));
            Assert.Empty(validator.FindErrors(validator.ContentOf(BlocksRoute, BlockFormats.Lines)["schema"]!, written));
        }
    }

    [Theory]
    [InlineData(BlockRoute, BlockFormats.Json, "json")]
    [InlineData(BlockRoute, BlockFormats.Header, "header")]
    [InlineData(BlocksRoute, BlockFormats.Lines, "json")]
    [InlineData(BlocksRoute, BlockFormats.Lines, "header")]
    public async Task Example_is_what_the_gateway_writes_for_a_real_block(string route, string mediaType, string format)
    {
        OpenApiValidator validator = await OpenAsync();
        JsonNode content = validator.ContentOf(route, mediaType);
        JsonNode example = content["examples"]![format]!["value"]!;

        JsonNode written = Write(RealBlock.Load("op-mainnet-120794432"), Enum.Parse<BlockFormat>(format, ignoreCase: true));

        Assert.True(JsonNode.DeepEquals(written, example), $"{written}\n{example}");
        Assert.Empty(validator.FindErrors(content["schema"]!, example));
        example["other"] = 1;
        Assert.NotEmpty(validator.FindErrors(content["schema"]!, example));
    }

    [Fact]
    public async Task Reorg_line_matches_the_schema()
    {
        OpenApiValidator validator = await OpenAsync();
        BlockId head = new(7, Hash32.Parse("0x" + new string('a', 64)));
        ReorganisationLineJson line = new()
        {
            Reorganisation = new() { Chain = "a", Sequence = 1, First = 7, Left = head, Taken = head, At = default },
        };

        Assert.Empty(validator.FindErrors(
            validator.ContentOf(BlocksRoute, BlockFormats.Lines)["schema"]!,
            JsonSerializer.SerializeToNode(line, GatewayJson.Default.ReorganisationLineJson)));
    }

    private static async Task<OpenApiValidator> OpenAsync() =>
        new(await (await SharedTestGateway.GetAsync()).GetAsync("/openapi/v1.json"));

    private static JsonNode Write(RealBlock block, BlockFormat format, byte[]? signature = null)
    {
        StoredPayload stored = new(
            new BlockId(block.Number, block.Hash), block.Payload.ParentHash, block.Payload.Timestamp,
            PayloadResponse.Encode(block.Ssz, block.Version), signature);
        ArrayBufferWriter<byte> target = new();
        BlockFormatWriter.Write(target, block.Chain, stored, format);
        return JsonNode.Parse(target.WrittenSpan)!;
    }
}
