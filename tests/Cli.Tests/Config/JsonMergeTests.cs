using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Config;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Config;

/// <summary>A command that edits a hand-written configuration preserves its comments and formatting.</summary>
public sealed class JsonMergeTests
{
    private const string Written = """
        {
          // Ask Ann before you change this.
          "dataDir": "/srv/opsync",
          "http": { "listen": "127.0.0.1:9000" },   // behind nginx
          "chains": [
            {
              "network": "op-mainnet",   /* ours */
              "keep": "30d",
              "peers": [ "/dns4/a.example/tcp/9222/p2p/16Uiu2HAm3xM6gpiHUyUqkPydkuKFC1Bkae7LUqzHrEQEMC1Kc4z9" ],
            },
          ],
          "nodes": [
            { "name": "big", "engine": "http://10.0.0.1:8551" }   // the old machine
          ]
        }
        """;

    [Theory]
    [InlineData("{}", "{\n  \"a\": 1\n}")]
    [InlineData("{ \"b\": 2 }", "{ \"b\": 2, \"a\": 1 }")]
    [InlineData("{ \"b\": 2, }", "{ \"b\": 2, \"a\": 1 }")]
    [InlineData("{\n  \"b\": 2 // two\n}", "{\n  \"b\": 2, // two\n  \"a\": 1\n}")]
    [InlineData("{\n  \"b\": 2, /* x\n */ // two\n}", "{\n  \"b\": 2, /* x\n */ // two\n  \"a\": 1\n}")]
    [InlineData("{ \"a\": 7 /* seven */ }", "{ \"a\": 1 /* seven */ }")]
    public void JSON_property_is_added_or_replaced_and_comments_and_layout_are_preserved(string text, string expected) =>
        Assert.Equal(
            expected, JsonMerge.Apply(Encoding.UTF8.GetBytes(text), new JsonObject { ["a"] = 1 }, static (_, _) => false));

    [Fact]
    public void Node_is_appended_after_the_existing_nodes()
    {
        JsonArray nodes = [new JsonObject { ["name"] = "new", ["engine"] = "http://10.0.0.2:8551" }];
        string changed = JsonMerge.Apply(
            Encoding.UTF8.GetBytes(Written), new JsonObject { ["nodes"] = nodes }, static (_, _) => false);
        Assert.Contains(
            "8551\" },   // the old machine\n    {\n      \"name\": \"new\",", changed, StringComparison.Ordinal);
        Assert.Equal(2, JsonMerge.Parse(Encoding.UTF8.GetBytes(changed))!["nodes"]!.AsArray().Count);
        Assert.StartsWith(Written[..300], changed, StringComparison.Ordinal);
    }

    /// <summary>A common second step: adding clients to a running service.</summary>
    [Fact]
    public void Init_preserves_settings_that_it_does_not_manage()
    {
        using TempDirectory temp = new();
        File.WriteAllText(temp["opsync.json"], Written);
        const string made = """
            { "dataDir": "opsync-data",
              "chains": [ { "network": "op-mainnet", "source": "http://10.0.0.7:9545", "peers": [ "/ip4/10.0.0.7/tcp/9222" ] } ],
              "nodes": [ { "name": "geth", "engine": "http://10.0.0.1:8551/" },
                         { "name": "big", "engine": "http://10.0.0.2:8551" } ] }
            """;

        string text = ExistingConfig.Merge(temp["opsync.json"], made, hasDataDir: false, hasSource: false);

        foreach (string comment in (string[])["// Ask Ann", "// behind nginx", "/* ours */", "// the old machine"])
            Assert.Contains(comment, text, StringComparison.Ordinal);
        JsonNode json = JsonMerge.Parse(Encoding.UTF8.GetBytes(text))!;
        JsonNode chain = Assert.Single(json["chains"]!.AsArray())!;
        Assert.Equal(("/srv/opsync", "30d", "http://10.0.0.7:9545", 2), (
            (string?)json["dataDir"], (string?)chain["keep"], (string?)chain["source"], chain["peers"]!.AsArray().Count));
        Assert.Equal(
            [("big", "http://10.0.0.1:8551/"), ("big-2", "http://10.0.0.2:8551")],
            json["nodes"]!.AsArray().Select(static n => ((string)n!["name"]!, (string)n["engine"]!)));
    }
}
