using System.Text.Json.Nodes;
using Xunit;

namespace OpSync.TestKit;

/// <summary>Execution clients' responses to <c>eth_getBlockByNumber</c>, and comparison with ours.</summary>
internal static class ClientAnswer
{
    /// <summary>Obsolete fields from older clients that carry no block data.</summary>
    private static readonly HashSet<string> OldBlockFields = ["totalDifficulty", "sealFields"];

    /// <summary>Names of the blocks with a recorded response.</summary>
    public static IEnumerable<string> Names => Directory.GetFiles(Folder).Select(f => Path.GetFileName(f).Split('.')[0]).Order();

    private static string Folder { get; } = RepositoryRoot.Combine("tests", "Vectors", "real-blocks", "rpc");

    /// <summary>Loads the block object from a recorded response.</summary>
    public static JsonObject Load(string name) =>
        JsonNode.Parse(File.ReadAllBytes(Path.Combine(Folder, name + ".eth_getBlockByNumber.json")))!["result"]!.AsObject();

    /// <summary>Asserts that all fields match, apart from the exceptions explained below.</summary>
    public static void AssertSame(JsonObject expected, JsonObject ours)
    {
        foreach ((string key, JsonNode? value) in expected)
        {
            if (OldBlockFields.Contains(key) || key == "transactions") continue;
            Assert.True(JsonNode.DeepEquals(value, ours[key]), $"{key}: {value} is written as {ours[key]}");
        }

        Assert.DoesNotContain(ours, field => !expected.ContainsKey(field.Key) && field.Key != "uncles");
        JsonArray transactions = expected["transactions"]!.AsArray(), written = ours["transactions"]!.AsArray();
        Assert.Equal(transactions.Count, written.Count);
        for (int i = 0; i < transactions.Count; i++) AssertSameTransaction(transactions[i]!.AsObject(), written[i]!.AsObject());
    }

    private static void AssertSameTransaction(JsonObject expected, JsonObject ours)
    {
        bool isDeposit = (string?)expected["type"] == "0x7e";
        foreach ((string key, JsonNode? value) in expected)
        {
            // A deposit's nonce is in its receipt, which is unavailable here. Some clients added deposit fields to every
            // transaction type.
            if (key == "nonce" && isDeposit)
            {
                Assert.False(ours.ContainsKey(key));
                continue;
            }

            if (key == "isSystemTx" && (bool?)value == false) continue;
            if (key == "sourceHash" && !isDeposit) continue;
            Assert.True(JsonNode.DeepEquals(value, ours[key]), $"{expected["hash"]} {key}: {value} is written as {ours[key]}");
        }

        // The older of these clients predate both fields.
        Assert.DoesNotContain(
            ours, field => !expected.ContainsKey(field.Key) && field.Key is not ("yParity" or "blockTimestamp"));
    }
}
