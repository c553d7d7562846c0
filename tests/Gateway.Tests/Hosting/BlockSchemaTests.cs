using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Members;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Hosting;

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
            RecordWriter records = new(context, chain, format, new SenderCache(1 << 20), TimeProvider.System);
            records.WriteBlock(new ServedBlock(block.Id, block.ParentHash, block.Timestamp, TestChain.Right.WireAt(1), null));
            await records.SendReorgAsync(block.Id);
            await records.SendHeadsAsync(new StreamHeads(block.Id, null, HasCaughtUp: true));
            await records.SendProgressAsync(1, to: null, HeadTag.Unsafe, waitsFor: null);
            await records.SendProgressAsync(1, to: 2, HeadTag.Finalized, "A reason.");
            await records.SendEndAsync(block.Id);
            await records.SendErrorAsync(StreamProblems.Stopping);
        }

        JsonNode[] written =
            [.. Encoding.UTF8.GetString(body.ToArray()).TrimEnd().Split('\n').Select(static line => JsonNode.Parse(line)!)];
        JsonNode[] examples = [.. content["examples"]!.AsObject().Select(static e => e.Value!["value"]!)];
        Assert.All([written, examples], records =>
        {
            Assert.Equal(
                ["block", "reorg", "heads", "progress", "end", "error"], records.Select(static r => $"{r["type"]}").Distinct());
            Assert.Empty(records.SelectMany(record => validator.FindErrors(content["schema"]!, record)));
        });
    }

    [Fact]
    public async Task Transactions_receipts_and_logs_of_real_blocks_match_the_schema()
    {
        OpenApiValidator validator = await OpenAsync();
        JsonNode schema = validator.ContentOf(StreamRoute, BlockFormats.Lines)["schema"]!;
        StreamIncludes content = new() { HasTransactions = true, HasReceipts = true, Logs = LogFilter.Of([], []) };
        byte[] log = [0xf8, 56, 0x94, .. new byte[20], 0xe1, 0xa0, .. new byte[32], 0x80];

        IEnumerable<RealBlock> blocks = RealBlock.Names.Select(static row => RealBlock.Load(row.Data));
        foreach (RealBlock block in blocks.DistinctBy(static b => b.Version))
        {
            Receipt[] receipts =
            [
                .. block.Payload.Transactions.Select(t => t.Span[0] == 0x7e
                    ? new Receipt(0x7e, true, 0, log, DepositNonce: 7, DepositVersion: 1) : new Receipt(2, true, 0, log)),
            ];
            ArrayBufferWriter<byte> target = new();
            ServedBlock stored = Store(block) with { Receipts = ReceiptList.Write(receipts) };
            using BlockRecordEncoder encoder =
                new(target, block.Chain, stored, BlockFormat.Header, content, new SenderCache(1 << 20));
            for (bool isComplete = false; !isComplete;) isComplete = encoder.WritePart();

            JsonNode record = JsonNode.Parse(target.WrittenSpan)!;
            Assert.Empty(validator.FindErrors(schema, record));
            Assert.Equal(receipts.Length, record["logs"]!.AsArray().Count);

            // Before Canyon, the receipts root does not cover the nonce.
            string? nonce = block.Version == PayloadVersion.V1 ? null : "0x7";
            Assert.Equal(nonce, (string?)record["transactions"]![0]!["nonce"]);
            Assert.Equal(nonce, (string?)record["receipts"]![0]!["depositNonce"]);
        }
    }

    private static async Task<OpenApiValidator> OpenAsync() =>
        new(await (await SharedTestGateway.GetAsync()).GetAsync("/openapi/v1.json"));

    private static JsonNode Write(RealBlock block, BlockFormat format, byte[]? signature = null)
    {
        ArrayBufferWriter<byte> target = new();
        BlockFormatWriter.Write(target, block.Chain, Store(block) with { Signature = signature }, format);
        return JsonNode.Parse(target.WrittenSpan)!;
    }

    private static ServedBlock Store(RealBlock block) => new(
        new BlockId(block.Number, block.Hash), block.Payload.ParentHash, block.Payload.Timestamp,
        PayloadResponse.Encode(block.Ssz, block.Version), null);
}
