using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Tests.Transactions;
using OpSync.Codec.Transactions;
using OpSync.Demo.Samples;
using Xunit;

namespace OpSync.Codec.Tests.Json;

/// <summary>New, unknown and malformed transactions. The containing block is verified and serialized like any other.</summary>
public class OddTransactionTests
{
    // Version 0, block 1, and an unknown third field.
    private const string PostExecution = "7dc68001831234ff";
    private const string UnknownType = "55c20102";

    /// <summary>
    /// Includes a truncated known type, a deposit with two extra fields (as on Mantle), and a legacy transaction with nine
    /// invalid fields.
    /// </summary>
    public static TheoryData<string, string, string> Unreadable => new()
    {
        { UnknownType, "0x55", "0xc20102" },
        { "7b", "0x7b", "0x" },
        { "02f8", "0x2", "0xf8" },
        { "7ecac0c0c0c0c0c0c0c0c0c0", "0x7e", "0xcac0c0c0c0c0c0c0c0c0c0" },
        { "c9808080808080808080", "0x0", "0xc9808080808080808080" },
        { "00c0", "0x0", "0xc0" },
        { "ff", "0x0", "0xff" },
        { "7d01", "0x7d", "0x01" },
    };

    [Fact]
    public void Post_execution_transaction_has_the_same_fields_as_in_op_reth()
    {
        byte[] raw = Convert.FromHexString(PostExecution);
        JsonObject block = Write(raw);
        JsonObject expected = new()
        {
            ["blockHash"] = (string?)block["hash"],
            ["blockNumber"] = (string?)block["number"],
            ["blockTimestamp"] = (string?)block["timestamp"],
            ["transactionIndex"] = $"0x{block["transactions"]!.AsArray().Count - 1:x}",
            ["type"] = "0x7d",
            ["hash"] = Keccak256.Hash(raw).ToString(),
            ["from"] = "0x0000000000000000000000000000000000000000",
            ["gas"] = "0x0",
            ["value"] = "0x0",
            ["input"] = "0xc68001831234ff",
        };
        JsonNode written = block["transactions"]!.AsArray()[^1]!;
        Assert.True(JsonNode.DeepEquals(expected, written), written.ToJsonString());
    }

    [Theory]
    [MemberData(nameof(Unreadable))]
    public void Unparsable_transaction_is_written_as_type_hash_and_input(string hex, string type, string input)
    {
        byte[] raw = Convert.FromHexString(hex);
        JsonObject block = Write(raw);
        JsonObject expected = new()
        {
            ["blockHash"] = (string?)block["hash"],
            ["blockNumber"] = (string?)block["number"],
            ["blockTimestamp"] = (string?)block["timestamp"],
            ["transactionIndex"] = $"0x{block["transactions"]!.AsArray().Count - 1:x}",
            ["type"] = type,
            ["hash"] = Keccak256.Hash(raw).ToString(),
            ["input"] = input,
        };
        JsonNode written = block["transactions"]!.AsArray()[^1]!;
        Assert.True(JsonNode.DeepEquals(expected, written), written.ToJsonString());
    }

    [Theory]
    [InlineData(PostExecution)]
    [InlineData(UnknownType)]
    [InlineData("02f8")]
    [InlineData("c9808080808080808080")]
    public void Block_with_an_unusual_transaction_round_trips_to_the_same_bytes(string hex)
    {
        ExecutionPayload payload = Block(Convert.FromHexString(hex), out PayloadVersion version, out ChainSpec chain);
        using JsonDocument json = JsonDocument.Parse(Write(Convert.FromHexString(hex)).ToJsonString());
        Assert.Null(PayloadJson.ReadBlock(json.RootElement, chain, out ExecutionPayload read, out _));
        Assert.Equal(payload.ToSsz(version), read.ToSsz(version));
    }

    [Fact]
    public void Unknown_transaction_type_whose_input_is_not_its_raw_bytes_is_rejected_naming_the_type()
    {
        // Celo's clients return type 0x7b this way: the input is calldata, so the raw bytes cannot be reconstructed from it.
        JsonObject block = Write(Convert.FromHexString(UnknownType));
        block["transactions"]!.AsArray()[^1]!["input"] = "0x01";
        Block(Convert.FromHexString(UnknownType), out _, out ChainSpec chain);
        using JsonDocument json = JsonDocument.Parse(block.ToJsonString());
        Assert.Contains("type 0x55", PayloadJson.ReadBlock(json.RootElement, chain, out _, out _), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(PostExecution)]
    [InlineData(UnknownType)]
    [InlineData("02f8")]
    public void Block_with_a_post_execution_unknown_or_malformed_transaction_passes_verification(string hex)
    {
        ExecutionPayload payload = Block(Convert.FromHexString(hex), out PayloadVersion version, out ChainSpec chain);
        byte[] response = PayloadResponse.Encode(payload.ToSsz(version), version);
        Assert.Equal(
            PayloadFault.None, new PayloadResponseReader(chain).Read(response, payload.BlockNumber, out BlockInfo facts));
        Assert.Equal(payload.BlockHash, facts.Hash);
    }

    [Fact]
    public void Post_execution_transaction_is_read_and_written_back()
    {
        byte[] raw = Convert.FromHexString(PostExecution);
        Assert.True(TransactionView.TryRead(raw, out TransactionView view));
        Assert.Equal(TransactionType.PostExecution, view.Type);
        Assert.Equal(raw, TransactionText.Again(raw));
        Assert.False(TransactionView.TryRead([.. raw, 0], out _));
    }

    /// <summary>Block 1 of a sample chain with one extra transaction and a recomputed hash.</summary>
    private static ExecutionPayload Block(byte[] last, out PayloadVersion version, out ChainSpec chain)
    {
        SampleChain sample = new(new SampleChainOptions { Profile = SampleProfile.Small });
        SampleBlock block = sample.Blocks(1).Single();
        (chain, version) = (sample.Spec, block.Facts.Version);
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(block.Ssz, version, out ExecutionPayloadView view));
        ExecutionPayload payload = ExecutionPayload.From(view);
        payload.Transactions.Add(last);
        payload.BlockHash = payload.ComputeBlockHash(version);
        return payload;
    }

    private static JsonObject Write(byte[] last)
    {
        byte[] ssz = Block(last, out PayloadVersion version, out _).ToSsz(version);
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view));
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer)) Assert.True(BlockJson.TryWriteFull(writer, view));
        return JsonNode.Parse(buffer.WrittenSpan)!.AsObject();
    }
}
