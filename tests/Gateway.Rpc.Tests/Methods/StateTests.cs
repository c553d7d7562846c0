using System.Text.Json.Nodes;
using OpSync.Codec.Keccak;
using OpSync.Contracts.StateSync;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>Compares accounts, storage and code at a block with a stored state against geth's responses for that block.</summary>
public sealed class StateTests(StateHost shared) : IClassFixture<StateHost>
{
    private const string Absent = "\"0x00000000000000000000000000000000000000ff\"";

    private static readonly string Height = $"\"0x{DevnetBlocks.Last:x}\"";

    private static readonly string Hash = $"\"{DevnetBlocks.Anchor.Split(':')[1]}\"";

    /// <summary>Ways to specify the block.</summary>
    public static TheoryData<string> Names =>
    [
        Height, "\"latest\"", Hash, $"{{\"blockNumber\":{Height}}}", $"{{\"blockHash\":{Hash}}}",
        $"{{\"blockHash\":{Hash},\"requireCanonical\":true}}",
        $"{{\"blockHash\":\"{StateHost.Other.Hash}\"}}",
    ];

    [Fact]
    public async Task Proofs_and_values_equal_those_of_geth()
    {
        JsonArray recorded = JsonNode.Parse(DevnetDump.Proofs)!.AsArray();
        Assert.Equal(5, recorded.Count);
        foreach (JsonNode? expected in recorded)
        {
            string address = expected!["address"]!.ToJsonString();
            JsonArray slots = expected["storageProof"]!.AsArray();
            JsonArray keys = [.. slots.Select(static s => s!["key"]!.DeepClone())];
            AssertSame(expected, await CallAsync("eth_getProof", address, keys.ToJsonString(), Height));
            AssertSame(expected["balance"]!, await CallAsync("eth_getBalance", address, Height));
            AssertSame(expected["nonce"]!, await CallAsync("eth_getTransactionCount", address, Height));
            foreach (JsonNode? slot in slots)
            {
                string value = ((string)slot!["value"]!)[2..].PadLeft(64, '0');
                AssertSame($"0x{value}", await CallAsync("eth_getStorageAt", address, slot["key"]!.ToJsonString(), Height));
            }
        }
    }

    [Fact]
    public async Task Eth_getCode_matches_the_code_hashes_of_the_state_dump_and_is_empty_for_an_absent_account()
    {
        JsonNode[] contracts =
        [
            .. DevnetDump.Text.TrimEnd().Split('\n').Select(static l => JsonNode.Parse(l)!)
                .Where(static a => a["code"] is not null).Take(5),
        ];
        Assert.Equal(5, contracts.Length);
        foreach (JsonNode contract in contracts)
        {
            string code = (string)(await CallAsync("eth_getCode", contract["address"]!.ToJsonString(), Height))!;
            Assert.Equal((string?)contract["codeHash"], Keccak256.Hash(Convert.FromHexString(code[2..])).ToString());
        }

        AssertSame("0x", await CallAsync("eth_getCode", Absent, Height));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Every_standard_block_parameter_format_is_accepted(string block) =>
        AssertSame("0x0", await CallAsync("eth_getBalance", Absent, block));

    [Theory]
    [InlineData("\"0x1\"", "state of block 1 is not available: state is stored for block 460")]
    [InlineData("{\"blockNumber\":\"0x1cd\"}", "state of block 461 is not available")]
    [InlineData("{}", "either a blockNumber or")]
    [InlineData("\"pending\"", "pending block is not supported")]
    [InlineData("\"soon\"", "must be a block number")]
    public async Task Eth_getBalance_at_an_invalid_block_or_one_without_stored_state_fails_with_the_reason(
        string block, string text)
    {
        (_, string message) = await shared.Host.ErrorAsync(DevnetBlocks.ChainId, "eth_getBalance", $"[{Absent},{block}]");
        Assert.Contains(text, message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Non_canonical_block_is_rejected_with_requireCanonical()
    {
        string block = $"{{\"blockHash\":\"{StateHost.Other.Hash}\",\"requireCanonical\":true}}";
        (_, string message) = await shared.Host.ErrorAsync(DevnetBlocks.ChainId, "eth_getBalance", $"[{Absent},{block}]");
        Assert.Contains("a different block is canonical at its height", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Storage_keys_per_call_are_limited_and_parsed_as_in_geth()
    {
        string keys = string.Join(',', Enumerable.Range(0, ProofQuery.SlotsMax).Select(static n => $"\"0x{n:x}\""));
        JsonNode proof = (await CallAsync("eth_getProof", Absent, $"[{keys}]", Height))!;
        Assert.Equal(ProofQuery.SlotsMax, proof["storageProof"]!.AsArray().Count);
        Assert.Equal("0xff", (string?)proof["storageProof"]![255]!["key"]);
        JsonNode bare = (await CallAsync("eth_getProof", Absent, "[\"ff\"]", Height))!;   // 0x may be left out
        AssertSame(proof["storageProof"]![255]!, bare["storageProof"]![0]);
        (string List, string Text)[] wrong =
            [($"[{keys},\"0x0\"]", "more than 256"), ("[\"0xg\"]", "storage key 0"), ("7", "must be a list")];
        foreach ((string list, string text) in wrong)
        {
            (int code, string message) = await shared.Host.ErrorAsync(
                DevnetBlocks.ChainId, "eth_getProof", $"[{Absent},{list},{Height}]");
            Assert.Equal(-32602, code);
            Assert.Contains(text, message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("eth_getBalance", "")]
    [InlineData("eth_getTransactionCount", "")]
    [InlineData("eth_getCode", "")]
    [InlineData("eth_getStorageAt", ",\"0x0\"")]
    [InlineData("eth_getProof", ",[]")]
    public async Task State_method_without_a_block_uses_latest(string method, string slots)
    {
        JsonNode latest = (await shared.Host.ResultAsync(DevnetBlocks.ChainId, method, $"[{Absent}{slots},\"latest\"]"))!;
        foreach (string block in (string[])["", ",null", ",{\"blocknumber\":\"latest\"}"])
            AssertSame(latest, await shared.Host.ResultAsync(DevnetBlocks.ChainId, method, $"[{Absent}{slots}{block}]"));
    }

    private static void AssertSame(JsonNode expected, JsonNode? actual) =>
        Assert.True(JsonNode.DeepEquals(expected, actual), $"{expected}\nis not\n{actual}");

    private Task<JsonNode?> CallAsync(string method, params string[] parameters) =>
        shared.Host.ResultAsync(DevnetBlocks.ChainId, method, $"[{string.Join(',', parameters)}]");
}
