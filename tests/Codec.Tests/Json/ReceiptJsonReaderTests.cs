using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Trie;
using OpSync.TestKit;
using OpSync.TestKit.Reference;
using Xunit;

namespace OpSync.Codec.Tests.Json;

/// <summary>Reads receipts of public networks, and compares them with the receipts roots in their headers.</summary>
public sealed class ReceiptJsonReaderTests
{
    private const string Recent = "op-mainnet-154497277";

    [Theory]
    [InlineData("base-mainnet-2000000")]
    [InlineData("op-mainnet-109860869")]
    [InlineData(Recent)]
    public void Real_receipts_match_their_header_with_members_in_any_order(string name)
    {
        JsonNode block = Load(name);
        Receipt[] receipts = Read(block["receipts"]!);
        Assert.Equal(RootOf(block), ReceiptList.ComputeRoots(receipts).First());
        Assert.All(receipts, static r => Assert.Equal(r.Logs.IsEmpty, r.Bloom.IsEmpty));

        // A stored list has no bloom filters, so its root shows that they are computed as the network does.
        byte[] list = ReceiptList.Write(receipts);
        Assert.True(ReceiptList.TryRead(list, out Receipt[]? stored));
        Assert.Equal(RootOf(block), ReceiptList.ComputeRoot(stored, hasNonces: true));

        Random random = Seeds.Create(174);
        for (int i = 0; i < 3; i++) Assert.Equal(list, ReceiptList.Write(Read(Shuffle(block["receipts"], random)!)));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("00")]
    [InlineData("ff")]
    public void Missing_empty_zeroed_or_wrong_bloom_filter_is_computed(string? repeatedByte)
    {
        JsonNode block = Load(Recent);
        foreach (JsonNode? receipt in block["receipts"]!.AsArray().Skip(20))
        {
            receipt!.AsObject().Remove("logsBloom");
            if (repeatedByte is not null) receipt["logsBloom"] = "0x" + string.Concat(Enumerable.Repeat(repeatedByte, 256));
        }

        Assert.Contains(RootOf(block), ReceiptList.ComputeRoots(Read(block["receipts"]!)));
    }

    [Fact]
    public void Changed_log_with_the_original_bloom_filter_matches_no_root()
    {
        JsonNode block = Load(Recent);
        JsonNode log = block["receipts"]!.AsArray().SelectMany(static r => r!["logs"]!.AsArray()).First()!;
        log["address"] = $"0x{new string('a', 40)}";
        Assert.DoesNotContain(RootOf(block), ReceiptList.ComputeRoots(Read(block["receipts"]!)));
    }

    [Theory]
    [InlineData(0UL)]
    [InlineData(2UL)]
    public void Base_receipt_of_type_0x79_has_its_committed_phases_after_the_logs(ulong phases)
    {
        object[] fields = [SlowRlp.Number(1), SlowRlp.Number(21_000), new byte[256], (object[])[], SlowRlp.Number(phases)];
        byte[] hashed = [0x79, .. SlowRlp.Encode(fields)];
        string json = $$"""
            {"type":"0x79","status":"0x1","cumulativeGasUsed":"0x5208","logs":[],"committedPhases":"0x{{phases:x}}",
             "phaseStatuses":["0x1"]}
            """;

        foreach (string result in (string[])[json, $"[\"0x{Convert.ToHexStringLower(hashed)}\"]"])
        {
            byte[] list = ReceiptList.Write(ReceiptResults.Read(Encoding.UTF8.GetBytes(result)));
            Assert.True(ReceiptList.TryRead(list, out Receipt[]? stored));
            Assert.Equal((phases, null), (stored[0].CommittedPhases, stored[0].DepositNonce));
            Assert.Equal(OrderedTrie.Root(hashed, [0]), ReceiptList.ComputeRoot(stored, hasNonces: true));
        }
    }

    [Theory]
    [InlineData("7", "expected an array")]
    [InlineData("""[{"cumulativeGasUsed":"0x1","logs":[]}]""", "status: missing")]
    [InlineData("""[{"status":1}]""", "status: not 0x")]
    [InlineData("""[{"logs":[{"topics":["0x01"]}]}]""", "logs: topics: not 0x and 32 bytes")]
    [InlineData("""[{"logs":[{"data":"0x1"}]}]""", "logs: data: not 0x")]
    public void Invalid_receipt_is_reported_with_its_field(string json, string expected) =>
        Assert.StartsWith(expected, ReceiptResults.TryRead(Encoding.UTF8.GetBytes(json), out _), StringComparison.Ordinal);

    private static JsonNode Load(string name)
    {
        string path = RepositoryRoot.Combine("tests", "Vectors", "real-blocks", "receipts", $"{name}.json.gz");
        using GZipStream content = new(File.OpenRead(path), CompressionMode.Decompress);
        return JsonNode.Parse(content)!;
    }

    private static Hash32 RootOf(JsonNode block) => Hash32.Parse((string)block["receiptsRoot"]!);

    private static Receipt[] Read(JsonNode receipts) => ReceiptResults.Read(Encoding.UTF8.GetBytes(receipts.ToJsonString()));

    private static JsonNode? Shuffle(JsonNode? node, Random random) => node switch
    {
        JsonArray items => new JsonArray([.. items.Select(item => Shuffle(item, random))]),
        JsonObject members => new JsonObject(
            members.OrderBy(_ => random.Next()).Select(m => KeyValuePair.Create(m.Key, Shuffle(m.Value, random)))),
        _ => node?.DeepClone(),
    };
}
