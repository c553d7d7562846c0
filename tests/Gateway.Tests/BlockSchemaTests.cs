using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>The OpenAPI document's schemas and examples of blocks match what the gateway writes.</summary>
public sealed class BlockSchemaTests
{
    private const string BlockRoute = "/v1/chains/{chain}/blocks/{block}";
    private const string BlocksRoute = "/v1/chains/{chain}/blocks";
    private const string StreamRoute = "/v1/chains/{chain}/stream";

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
    public async Task Every_type_of_record_and_its_example_match_the_schema()
    {
        OpenApiValidator validator = await OpenAsync();
        JsonNode content = validator.ContentOf(StreamRoute, BlockFormats.Lines);
        using MemoryStream body = new();
        DefaultHttpContext context = new() { Response = { Body = body } };
        GatewayChain chain = (await SharedTestGateway.GetAsync()).Services.GetRequiredService<GatewayChains>()
            .Find(TestGateway.ChainName)!;
        BlockInfo block = TestChain.Right[1];
        foreach (BlockFormat format in (BlockFormat[])[BlockFormat.Json, BlockFormat.Header])
        {
            RecordWriter records = new(context, chain, format, TimeProvider.System);
            records.WriteBlock(new ServedBlock(block.Id, block.ParentHash, block.Timestamp, TestChain.Right.WireAt(1), null));
            await records.SendReorgAsync(block.Id);
            await records.SendProgressAsync(1, to: null, waitsFor: null);
            await records.SendProgressAsync(1, to: 2, "A reason.");
            await records.SendEndAsync(block.Id);
            await records.SendErrorAsync(StreamProblems.Stopping);
        }

        JsonNode[] written =
            [.. Encoding.UTF8.GetString(body.ToArray()).TrimEnd().Split('\n').Select(static line => JsonNode.Parse(line)!)];
        JsonNode[] examples = [.. content["examples"]!.AsObject().Select(static e => e.Value!["value"]!)];
        Assert.All([written, examples], records =>
        {
            Assert.Equal(["block", "reorg", "progress", "end", "error"], records.Select(static r => $"{r["type"]}").Distinct());
            Assert.Empty(records.SelectMany(record => validator.FindErrors(content["schema"]!, record)));
        });
    }

    private static async Task<OpenApiValidator> OpenAsync() =>
        new(await (await SharedTestGateway.GetAsync()).GetAsync("/openapi/v1.json"));

    private static JsonNode Write(RealBlock block, BlockFormat format, byte[]? signature = null)
    {
        ServedBlock stored = new(
            new BlockId(block.Number, block.Hash), block.Payload.ParentHash, block.Payload.Timestamp,
            PayloadResponse.Encode(block.Ssz, block.Version), signature);
        ArrayBufferWriter<byte> target = new();
        BlockFormatWriter.Write(target, block.Chain, stored, format);
        return JsonNode.Parse(target.WrittenSpan)!;
    }
}
