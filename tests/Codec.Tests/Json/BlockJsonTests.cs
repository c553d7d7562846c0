using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Json;

/// <summary>Block JSON compared with execution clients' responses for the same blocks.</summary>
public class BlockJsonTests
{
    public static TheoryData<string> Blocks => RealBlock.Names;

    public static TheoryData<string> Answers => [.. ClientAnswer.Names];

    [Theory]
    [MemberData(nameof(Answers))]
    public void Block_json_matches_execution_client_responses(string name)
    {
        ClientAnswer.AssertSame(ClientAnswer.Load(name), Write(RealBlock.Load(name)));
    }

    [Theory]
    [MemberData(nameof(Answers))]
    public void Execution_client_block_json_parses_to_the_wire_bytes(string name)
    {
        RealBlock block = RealBlock.Load(name);
        using JsonDocument json = JsonDocument.Parse(ClientAnswer.Load(name).ToJsonString());
        Assert.Null(
            PayloadJson.ReadBlock(json.RootElement, block.Chain, out ExecutionPayload payload, out PayloadVersion version));
        Assert.Equal(block.Version, version);
        Assert.Equal(block.Ssz, payload.ToSsz(version));
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Block_json_round_trips_to_the_same_bytes(string name)
    {
        RealBlock block = RealBlock.Load(name);
        using JsonDocument json = JsonDocument.Parse(Write(block).ToJsonString());
        Assert.Null(
            PayloadJson.ReadBlock(json.RootElement, block.Chain, out ExecutionPayload payload, out PayloadVersion version));
        Assert.Equal(block.Ssz, payload.ToSsz(version));
    }

    [Theory]
    [MemberData(nameof(Blocks))]
    public void Engine_envelope_round_trips_unchanged(string name)
    {
        RealBlock block = RealBlock.Load(name);
        JsonElement envelope = block.Json.GetProperty("executionPayloadEnvelope");
        Assert.Null(PayloadJson.ReadEnvelope(envelope, block.Chain, out ExecutionPayload payload, out PayloadVersion version));
        Assert.Equal(block.Ssz, payload.ToSsz(version));

        JsonNode written = JsonNode.Parse(Render(writer => PayloadJson.WriteEnvelope(writer, View(block))))!;
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(envelope.GetRawText()), written), written.ToJsonString()[..200]);
    }

    [Fact]
    public void Hashes_only_and_header_only_json_agree_with_the_full_block_json()
    {
        RealBlock block = RealBlock.Load("op-sepolia-11065316");
        JsonObject full = Write(block);
        JsonObject hashes = JsonNode.Parse(Render(writer => BlockJson.WriteWithHashes(writer, View(block))))!.AsObject();
        Assert.Equal(
            full["transactions"]!.AsArray().Select(t => (string)t!["hash"]!),
            hashes["transactions"]!.AsArray().Select(t => (string)t!));
        JsonObject header = JsonNode.Parse(Render(writer => BlockJson.WriteHeader(writer, View(block))))!.AsObject();
        Assert.Equal(
            ["withdrawals", "size", "uncles", "transactions"], full.Select(f => f.Key).Except(header.Select(f => f.Key)));
        Assert.All(header, field => Assert.True(JsonNode.DeepEquals(field.Value, full[field.Key])));
    }

    [Fact]
    public void TryWriteFull_stops_early_and_returns_false_when_the_json_exceeds_the_size_limit()
    {
        RealBlock block = RealBlock.Load("op-mainnet-109279676");
        Assert.InRange(
            Render(writer => Assert.False(BlockJson.TryWriteFull(writer, View(block), bytesMax: 2_000))).Length, 2_000, 8_000);
    }

    [Theory]
    [InlineData("parentHash", "0x12", "parentHash: not 0x and 32 bytes in hex")]
    [InlineData("parentHash", 5, "parentHash: not 0x and 32 bytes in hex")]
    [InlineData("parentHash", null, "parentHash: not 0x and 32 bytes in hex")]
    [InlineData("gasUsed", "0x", "gasUsed: not 0x and a number of 1 to 16 hex digits")]
    [InlineData("gasUsed", "0x12345678901234567", "gasUsed: not 0x and a number of 1 to 16 hex digits")]
    [InlineData("gasUsed", "12", "gasUsed: not 0x and a number of 1 to 16 hex digits")]
    [InlineData("gasUsed", "0x1", PayloadJson.BadHash)]
    [InlineData("logsBloom", "0x00", "logsBloom: not 256 bytes")]
    [InlineData("extraData", "0x0", "extraData: not 0x and up to 32 bytes in hex")]
    [InlineData("blockHash", "0x0000000000000000000000000000000000000000000000000000000000000000", PayloadJson.BadHash)]
    [InlineData("timestamp", "0x1", "withdrawals: not empty|a different fork|bad block hash|missing")]
    [InlineData("transactions", "0x", "transactions: not an array")]
    [InlineData("blockAccessList", "0x", "executionPayload.blockAccessList: a field of an upgrade that this OpSync")]
    public void Invalid_envelope_is_rejected_naming_the_field(string field, object? value, string problem)
    {
        RealBlock block = RealBlock.Load("op-sepolia-11065316");
        JsonObject envelope = JsonNode.Parse(block.Json.GetProperty("executionPayloadEnvelope").GetRawText())!.AsObject();
        envelope["executionPayload"]![field] = value is null ? null : JsonValue.Create(value);
        string? error = ReadEnvelope(envelope, block.Chain);
        Assert.Contains(problem.Split('|'), p => error is not null && error.Contains(p, StringComparison.Ordinal));
    }

    [Fact]
    public void Envelope_with_a_non_empty_or_missing_withdrawals_list_is_rejected()
    {
        RealBlock block = RealBlock.Load("unichain-sepolia-35535698");
        JsonObject envelope = JsonNode.Parse(block.Json.GetProperty("executionPayloadEnvelope").GetRawText())!.AsObject();
        envelope["executionPayload"]!["withdrawals"] = new JsonArray(new JsonObject());
        Assert.Equal("executionPayload.withdrawals: more than 0 items", ReadEnvelope(envelope, block.Chain));
        envelope["executionPayload"]!.AsObject().Remove("withdrawals");
        Assert.Equal("executionPayload.withdrawals: missing", ReadEnvelope(envelope, block.Chain));
    }

    /// <summary>Ethereum's Amsterdam upgrade adds these fields, and the block hash covers them.</summary>
    [Theory]
    [InlineData("blockAccessListHash")]
    [InlineData("slotNumber")]
    public void Hash_mismatch_in_a_block_with_future_hardfork_fields_is_reported_as_an_unknown_version(string field)
    {
        RealBlock block = RealBlock.Load("unichain-sepolia-35535698");
        JsonObject written = Write(block);
        written["hash"] = new Hash32(new byte[Hash32.Size]).ToString();
        written[field] = "0x5";
        using JsonDocument json = JsonDocument.Parse(written.ToJsonString());
        Assert.Null(PayloadJson.ReadUnchecked(json.RootElement, block.Chain, out byte[]? response));

        PayloadResponseReader reader = new(block.Chain);
        ulong number = View(block).BlockNumber;
        Assert.Equal(PayloadFault.UnknownVersion, reader.Read(response, number, out _));
        Assert.Equal(ChainRulesMismatchKind.UnknownFork, reader.FindRulesMismatch(response!, number)?.Kind);

        string? problem = PayloadJson.ReadBlock(json.RootElement, block.Chain, out _, out _);
        Assert.Equal($"{field}: a field of an upgrade that this OpSync does not know. Is there a newer version?", problem);
    }

    [Fact]
    public void Payload_without_an_envelope_is_parsed()
    {
        RealBlock block = RealBlock.Load("op-mainnet-107728767");
        using JsonDocument bare = JsonDocument.Parse(
            block.Json.GetProperty("executionPayloadEnvelope").GetProperty("executionPayload").GetRawText());
        Assert.Null(
            PayloadJson.ReadEnvelope(bare.RootElement, block.Chain, out ExecutionPayload payload, out PayloadVersion version));
        Assert.Equal(block.Ssz, payload.ToSsz(version));
    }

    [Theory]
    [InlineData("null")]
    [InlineData("[]")]
    [InlineData("\"0x\"")]
    [InlineData("{}")]
    [InlineData("""{"executionPayload":7}""")]
    [InlineData("""{"executionPayload":null}""")]
    public void Json_that_is_not_an_envelope_is_rejected(string json)
    {
        using JsonDocument document = JsonDocument.Parse(json);
        Assert.NotNull(PayloadJson.ReadEnvelope(document.RootElement, Networks.OpMainnet, out _, out _));
        Assert.NotNull(PayloadJson.ReadBlock(document.RootElement, Networks.OpMainnet, out _, out _));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(5, false)]   // no curve point has this x coordinate
    public void Transaction_json_has_a_from_address_only_if_the_sender_is_recoverable(ulong r, bool hasSender)
    {
        byte[] transaction = [0x02, 0xe0, 10, 0x80, 0x80, 0x80, 0x80, 0x94, .. new byte[20], 0x80, 0x80, 0xc0, 0x80, (byte)r, 1];
        JsonNode written = JsonNode.Parse(Render(writer => TransactionJson.Write(writer, transaction, default, 0)))!;
        Assert.Equal(hasSender, written["from"] is not null);
    }

    [Fact]
    public void Single_transaction_json_matches_its_json_in_the_block()
    {
        RealBlock block = RealBlock.Load("op-sepolia-11065316");
        JsonArray all = Write(block)["transactions"]!.AsArray();
        for (int i = 0; i < all.Count; i++)
        {
            int index = i;
            Assert.True(JsonNode.DeepEquals(
                all[i], JsonNode.Parse(Render(writer => BlockJson.WriteTransaction(writer, View(block), index)))));
        }
    }

    private static string? ReadEnvelope(JsonObject envelope, ChainSpec chain)
    {
        using JsonDocument json = JsonDocument.Parse(envelope.ToJsonString());
        return PayloadJson.ReadEnvelope(json.RootElement, chain, out _, out _);
    }

    private static JsonObject Write(RealBlock block) =>
        JsonNode.Parse(Render(writer => Assert.True(BlockJson.TryWriteFull(writer, View(block)))))!.AsObject();

    private static ExecutionPayloadView View(RealBlock block)
    {
        ExecutionPayloadView.Read(block.Ssz, block.Version, out ExecutionPayloadView view);
        return view;
    }

    private static byte[] Render(Action<Utf8JsonWriter> write)
    {
        ArrayBufferWriter<byte> buffer = new();
        using Utf8JsonWriter writer = new(buffer, new JsonWriterOptions { SkipValidation = false });
        write(writer);
        writer.Flush();
        return buffer.WrittenSpan.ToArray();
    }
}
