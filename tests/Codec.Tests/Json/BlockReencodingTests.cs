using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Json;

/// <summary>Conversion of execution clients' real blocks to the format that peers send, as in a backfill.</summary>
public class BlockReencodingTests
{
    private static readonly string[] OddValues =
        ["null", "true", "7", "[]", "[0]", "[{}]", "{}", "\"\"", "\"0x\"", "\"0x1\"", "\"0x01\"", "\"0x80\"", "\"0xzz\""];

    public static TheoryData<string> Answers => [.. ClientAnswer.Names];

    [Theory]
    [MemberData(nameof(Answers))]
    public void Order_escapes_and_earlier_duplicates_of_members_do_not_change_the_block(string name)
    {
        RealBlock block = RealBlock.Load(name);
        JsonNode json = ClientAnswer.Load(name);
        string[] transactions = [.. json["transactions"]!.AsArray().Select(static t => Scramble(t!.AsObject()))];
        json["transactions"] = "here";

        (string? error, byte[]? response) =
            Read(json.ToJsonString().Replace("\"here\"", $"[{string.Join(',', transactions)}]", StringComparison.Ordinal), block);

        Assert.Null(error);
        Assert.Equal(PayloadResponse.Encode(block.Ssz, block.Version), response);

        static string Scramble(JsonObject transaction) => "{\"\":0,\"gas\":\"0x1\"," + string.Join(',', transaction.Reverse()
            .Select(static m => $"\"\\u{(int)m.Key[0]:x4}{m.Key[1..]}\":{m.Value?.ToJsonString() ?? "null"}")) + "}";
    }

    /// <summary>A block with other bytes would fail verification, and its source would be penalized for it.</summary>
    [Theory]
    [MemberData(nameof(Answers))]
    public void Changed_member_of_a_transaction_yields_the_same_block_or_an_error_with_its_index(string name)
    {
        RealBlock block = RealBlock.Load(name);
        byte[] expected = PayloadResponse.Encode(block.Ssz, block.Version);
        JsonNode json = ClientAnswer.Load(name);
        JsonArray transactions = json["transactions"]!.AsArray();
        Random random = new(1);
        int errors = 0;
        for (int round = 0; round < 100; round++)
        {
            int index = random.Next(transactions.Count);
            JsonObject transaction = transactions[index]!.AsObject();
            (string member, JsonNode? original) = transaction.GetAt(random.Next(transaction.Count));
            transaction[member] = JsonNode.Parse(OddValues[random.Next(OddValues.Length)]);

            (string? error, byte[]? response) = Read(json.ToJsonString(), block);

            if (error is not null) errors++;
            Assert.Equal(error is null ? expected : null, response);
            if (error is not null) Assert.StartsWith($"transactions[{index}]: ", error, StringComparison.Ordinal);
            transaction[member] = original;
        }

        Assert.InRange(errors, 10, 90);
    }

    [Fact]
    public void Wrong_transaction_hash_is_ignored_only_if_the_block_hash_matches()
    {
        const string name = "op-mainnet-109279676";
        RealBlock block = RealBlock.Load(name);
        JsonNode json = ClientAnswer.Load(name);
        json["transactions"]![2]!["hash"] = $"{block.Hash}";
        Assert.Null(Read(json.ToJsonString(), block).Error);

        json["gasUsed"] = "0x1";
        Assert.Equal("transactions[2]: the re-encoded transaction has a different hash", Read(json.ToJsonString(), block).Error);
    }

    private static (string? Error, byte[]? Response) Read(string text, RealBlock block)
    {
        using JsonDocument json = JsonDocument.Parse(text);
        string? error = PayloadJson.ReadUnchecked(json.RootElement, block.Chain, out byte[]? response, new RawTransactionSet());
        return (error, response);
    }
}
