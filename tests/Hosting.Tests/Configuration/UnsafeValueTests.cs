using System.Collections;
using System.Text.Json.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Configuration;

/// <summary>Values that cannot mean what was intended, or whose fallback writes to a client or deletes data.</summary>
public sealed class UnsafeValueTests : IDisposable
{
    private const string Empty = "${UNSAFE_VALUE_TESTS_EMPTY}";

    private readonly TempDirectory _temp = new();
    private readonly SettingValues _values = new();

    public UnsafeValueTests() => Environment.SetEnvironmentVariable("UNSAFE_VALUE_TESTS_EMPTY", "");

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData("nodes[0].driver", Empty, "is empty")]
    [InlineData("nodes[0].head", " ", "is empty")]
    [InlineData("nodes[0].syncMode", "", "is empty")]
    [InlineData("nodes[0].engine", "http://reth" + Empty + ":8551", "UNSAFE_VALUE_TESTS_EMPTY is empty")]
    [InlineData("chains[0].keep", "30", "For days, write 30d")]
    [InlineData("chains[0].receipts", "4999", "For days, write 4999d")]
    [InlineData("chains[0].receipts", Empty, "is empty")]
    [InlineData("chains[0].follow.depth", "", "is empty")]
    [InlineData("chains[0].signer", "0x0000000000000000000000000000000000000000", "not all zero")]
    [InlineData("dataDir", "", "is empty")]
    [InlineData("dataDir", Empty + "/data", "UNSAFE_VALUE_TESTS_EMPTY is empty")]
    [InlineData("dataDir", "${DATA:-data}", "shell syntax")]
    [InlineData("dataDir", "$DATA", "shell syntax")]
    [InlineData("postgres", Empty, "is empty")]
    [InlineData("pair.url", Empty, "is empty")]
    [InlineData("p2p.key", "", "is empty")]
    [InlineData("p2p.advertise", "9223", "not an IP address")]
    [InlineData("fetch.prefer", "fast", "not trusted, p2p or fastest")]
    public void Value_in_the_file_is_an_error(string path, string value, string expected)
    {
        Assert.Null(Parse([(path, value)]));

        ConfigProblem problem = Assert.Single(_values.Problems);
        Assert.Equal(path, problem.Path);
        Assert.Contains(expected, problem.Text, StringComparison.Ordinal);
        Assert.Empty(_values.Warnings);
    }

    [Theory]
    [InlineData("OPSYNC_OBSERVE", "", "observe")]
    [InlineData("OPSYNC_NODES_0_DRIVER", "", "nodes[0].driver")]
    [InlineData("OPSYNC_OBSERV", "true", "observe")]
    [InlineData("OPSYNC_NODE_0_DRIVER", "observe", "nodes[0].driver")]
    [InlineData("OPSYNC_NODES_1_DRIVER", "", null)]   // there is no such entry
    [InlineData("OPSYNC_POSTGRES", "", null)]
    [InlineData("OPSYNC_SERVER", "a", null)]
    public void Empty_or_misspelled_variable_is_an_error_if_it_would_restrict_writes(string name, string value, string? path)
    {
        Parse([], name, value);

        Assert.Equal(path, _values.Problems.SingleOrDefault()?.Path);
    }

    [Theory]
    [InlineData("", "observe")]
    [InlineData("observe", "")]
    public void Empty_value_is_accepted_if_another_origin_sets_the_value(string inFile, string variable) => Assert.Equal(
        "observe", Parse([("nodes[0].driver", inFile)], "OPSYNC_NODES_0_DRIVER", variable)?.Nodes["a"].Driver);

    [Fact]
    public void Literal_directory_with_shell_syntax_is_used_if_it_exists()
    {
        Directory.CreateDirectory(_temp["$DATA"]);

        Assert.Equal(_temp["$DATA"], Parse([("dataDir", "$DATA")])?.DataDir);
    }

    [Theory]
    [InlineData("observe", "opsync", true)]
    [InlineData("opsync", "observe", false)]
    public void Canary_without_pods_is_an_error_if_they_would_be_driven(string driver, string canary, bool isValid)
    {
        Parse([("nodes[0].driver", driver), ("nodes[0].canary.pods", Empty), ("nodes[0].canary.driver", canary)]);

        Assert.Equal(isValid ? null : "nodes[0].canary.pods", _values.Problems.SingleOrDefault()?.Path);
    }

    [Fact]
    public void Hardfork_time_in_milliseconds_is_an_error()
    {
        JsonNode rollup = JsonNode.Parse(File.ReadAllText(DevnetBlocks.Rollup))!;
        rollup["lagoon_time"] = 1_797_610_493_000;
        File.WriteAllText(_temp["rollup.json"], rollup.ToJsonString());

        Assert.Null(Parse([("chains[0].network", null), ("chains[0].rollup", "rollup.json")]));

        Assert.Contains("not milliseconds", Assert.Single(_values.Problems).Text, StringComparison.Ordinal);
    }

    /// <summary>Parses a file with one chain, one node and further settings, and then one variable.</summary>
    private ServiceConfig? Parse((string Path, string? Value)[] settings, string variable = "UNUSED", string value = "")
    {
        JsonNode file = JsonNode.Parse("""
            { "chains": [ { "network": "op-mainnet" } ], "nodes": [ { "name": "a", "engine": "http://a.invalid:8551" } ] }
            """)!;
        foreach ((string path, string? text) in settings)
        {
            string[] names = path.Split('.');
            JsonNode section = file;
            foreach (string name in names[..^1])
                section = name.EndsWith(']') ? section[name[..^3]]![0]! : section[name] ??= new JsonObject();
            section[names[^1]] = text;
        }

        File.WriteAllText(_temp["opsync.json"], file.ToJsonString());
        _values.AddFile(_temp["opsync.json"]);
        _values.AddEnvironment(new Hashtable { [variable] = value });
        return new ServiceConfigParser(_values, Role.Up).Parse();
    }
}
