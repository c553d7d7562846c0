using System.Globalization;
using System.Text.Json.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Configuration;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Configuration;

/// <summary>Configuration errors are detected and explained before startup.</summary>
public sealed class InvalidConfigTests
{
    [Theory]
    [InlineData("""{"chains":"op-mainnet"}""", "chains (x.json): must be a list of objects")]
    [InlineData("""{"chains":["op-mainnet"]}""", "chains[0] (x.json): must be an object")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"http":"0.0.0.0:1"}""", "http (x.json): must be an object")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"chains":[{"network":"op-sepolia"}]}""", "x.json: has a duplicate key")]
    [InlineData(
        """{"chains":[{"network":"op-mainnet","name":"Main"},{"network":"op-sepolia","name":"main"}]}""",
        "chains[1]: Chain 11155420 'main' has the same ID or name as chain")]
    [InlineData(
        """{"chains":[{"network":"op-mainnet","dataDir":"d"},{"network":"op-sepolia","dataDir":"d"}]}""",
        "is the directory of chain 'op-mainnet'")]
    [InlineData(
        """{"chains":[{"network":"op-mainnet","anchors":["7:0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83"]}]}""",
        "does not belong to this chain, whose genesis block is 105235063")]
    [InlineData("""{"chains":[{"network":"op-mainnet","sourceKind":"geth"}]}""", "'geth' is not opNode, execution or supernode")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"http":{"listen":["::1:8645"]}}""", "'::1:8645' is not ADDRESS:PORT")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"http":{"listen":["[::1]"]}}""", "'[::1]' is not ADDRESS:PORT")]
    [InlineData(
        """{"chains":[{"network":"op-mainnet"}],"p2p":{"listen":["0.0.0.0:9223"]}}""",
        "p2p.listen (x.json): Address '0.0.0.0:9223' must be a TCP multiaddr")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"p2p":{"key":"x.json"}}""", "x.json' cannot be used")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"pair":{"url":"10.0.0.6:8645"}}""", "is not an http or https URL")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"pair":{"token":"x.json"}}""", "is for pair.url, which is missing")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}],"pair":{"url":"http://a"}}""", "is required with pair.url")]
    [InlineData(
        """{"chains":[{"network":"op-mainnet"}],"nodes":[{"engine":"http://a","driver":"op-node"}]}""",
        "'op-node' is not op-supernode, opsync, observe or any")]
    [InlineData("""{"chains":[{"network":"op-mainnet"}]""", "x.json: is not JSON")]
    public void Single_configuration_error_is_reported_once_with_its_cause(string json, string expected)
    {
        using TempDirectory temp = new();
        File.WriteAllText(temp["x.json"], json);
        SettingValues values = new();
        values.AddFile(temp["x.json"]);

        Assert.Null(new ServiceConfigParser(values, Role.Up).Parse());

        Assert.Contains(expected, Assert.Single(values.Problems).ToString(), StringComparison.Ordinal);
    }

    private const string Group = """{"name":"a","engine":"http://a","eachAddress":true}""";

    private const string OneOfIt = """{"name":"a-10.0.0.1","engine":"http://b"}""";

    [Theory]
    [InlineData(Group, OneOfIt, "'a-10.0.0.1' is the name of another node too")]
    [InlineData(OneOfIt, Group, "'a' is the name of another node too")]
    [InlineData("""{"engine":"http://c"}""", """{"engine":"http://a","rpc":"http://b","eachAddress":true}""", "that of engine")]
    [InlineData("""{"engine":"http://a"}""", """{"engine":"http://b","podNames":true}""", "require eachAddress")]
    public void Nodes_with_ambiguous_names_or_addresses_are_rejected(string first, string second, string expected)
    {
        using TempDirectory temp = new();
        File.WriteAllText(temp["x.json"], $$"""{"chains":[{"network":"op-mainnet"}],"nodes":[{{first}},{{second}}]}""");
        SettingValues values = new();
        values.AddFile(temp["x.json"]);

        Assert.Null(new ServiceConfigParser(values, Role.Up).Parse());

        Assert.Contains(expected, Assert.Single(values.Problems).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void File_with_many_errors_reports_the_first_20_and_a_count_of_the_rest()
    {
        using TempDirectory temp = new();
        File.WriteAllText(temp["headers"], string.Concat(Enumerable.Repeat("x\n", 100_000)));
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("fetch.headers", temp["headers"], "test");
        for (int i = 0; i < 1_000; i++) values.AddText($"colour{i}", "red", "test");

        Assert.Null(new ServiceConfigParser(values, Role.Up).Parse());

        string[] reported = [.. values.FormatErrors()];
        Assert.Equal(21, reported.Length);
        Assert.Contains("line 10 of the file", string.Join('\n', reported), StringComparison.Ordinal);
        Assert.Equal($"There are {101_000 - 20} more errors like these.", reported[^1]);
    }

    [Theory]
    [InlineData("0", "/ip4/127.0.0.1/tcp/0")]
    [InlineData("30303", "/ip4/127.0.0.1/tcp/30303")]
    [InlineData("10.0.0.5:30303", "/ip4/10.0.0.5/tcp/30303")]
    [InlineData("9223", null)]
    [InlineData("none", null)]
    public void Eth_listen_with_only_a_port_uses_the_IP_address_of_the_libp2p_listener(string listen, string? expected)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("p2p.listen", "/ip4/127.0.0.1/tcp/9223", "test");
        values.AddText("eth.listen", listen, "test");

        ServiceConfig config = new ServiceConfigParser(values, Role.Up).Parse()!;

        Assert.Equal(
            (expected, listen != "none"), (config.Silo.Network.ClientListen?.ToString(), config.Silo.Network.ServesClients));
        Assert.Equal("/ip4/127.0.0.1/tcp/9223", Assert.Single(config.Silo.Listen).ToString());
    }

    [Theory]
    [InlineData("base-mainnet", null, 2)]
    [InlineData("base-sepolia", "9200", 2)]
    [InlineData("op-mainnet", null, 1)]
    public void Base_chain_configures_a_second_discovery_network_with_its_own_port(string chain, string? port, int networks)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", chain, "test");
        if (port is not null) values.AddText("eth.basePort", port, "test");

        ServiceConfig config = new ServiceConfigParser(values, Role.Up).Parse()!;

        Assert.Equal(networks, config.Silo.Network.Networks.Count);
        Assert.Equal(port, config.Silo.Network.Networks[^1].Port?.ToString(CultureInfo.InvariantCulture));
        Assert.Equal(networks == 2, config.Silo.Network.Networks[^1].IsOfBase);
    }

    [Fact]
    public void Registry_network_serves_its_rollup_config_and_warns_about_missing_hardfork_times()
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "zora-mainnet", "test");
        values.AddText("chains[1].network", "redstone-mainnet", "test");
        values.AddText("chains[2].network", "bose", "test");

        Assert.Null(new ServiceConfigParser(values, Role.Up).Parse());

        Assert.StartsWith("Unknown network 'bose'.", Assert.Single(values.Problems).Text, StringComparison.Ordinal);
        ConfigProblem warning = Assert.Single(values.Warnings);
        Assert.Equal("chains[1].network", warning.Path);
        Assert.StartsWith("redstone-mainnet has no built-in time for Fjord, Granite,", warning.Text, StringComparison.Ordinal);

        values = new SettingValues();
        values.AddText("chains[0].network", "zora-mainnet", "test");
        GatewayChain rpc = new ServiceConfigParser(values, Role.Up).Parse()!.Chains[0].Gateway;
        Assert.Equal(7_777_777ul, rpc.Spec.ChainId);
        Assert.Equal(
            "0x6f54ca6f6ede96662024ffd61bfd18f3f4e34dff",
            (string)JsonNode.Parse(rpc.RollupConfigJson!.Value.Span)!["batch_inbox_address"]!);
    }

    [Fact]
    public void State_following_is_opt_in_and_warns_without_a_trusted_source()
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "zora-mainnet", "test");
        Assert.False(new ServiceConfigParser(values, Role.Up).Parse()!.Chains[0].Following.KeepsStates);

        values.AddText("chains[0].state.follow", "true", "test");
        Assert.True(new ServiceConfigParser(values, Role.Up).Parse()!.Chains[0].Following.KeepsStates);
        Assert.Contains("requires a trusted source", Assert.Single(values.Warnings).Text, StringComparison.Ordinal);
    }

    /// <summary>With two votes, one op-node could outvote an honest source.</summary>
    [Theory]
    [InlineData("http://127.0.0.1:9545,http://localhost:9545,http://127.0.0.1:9546", 1)]
    [InlineData("https://opt.g.alchemy.com/v2/a,https://opt.g.alchemy.com/v2/b", 1)]
    [InlineData("http://127.0.0.1:9545,http://localhost:9545/?key=a,http://user:b@localhost:9545", 2)]
    [InlineData("https://127.0.0.1/?key=a,https://127.0.0.1/?key=b,https://user:c@127.0.0.1/", 2)]
    [InlineData("https://127.0.0.1/a,https://127.0.0.1/b", 0)]
    [InlineData("https://127.0.0.1/,https://127.0.0.2/", 0)]
    public void Duplicate_sources_cause_a_warning_and_are_kept(string sources, int reported)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("chains[0].source", sources, "test");

        ServiceConfig config = new ServiceConfigParser(values, Role.Up, new FakeTime()).Parse()!;

        Assert.Equal(sources.Split(',').Length, config.Chains[0].Gateway.Sources.Count);
        Assert.Equal(
            reported, config.Chains[0].Following.Sources.Count(s => s.DuplicateOf == config.Chains[0].Following.Sources[0].Key));
        Assert.Equal(reported, values.Warnings.Count(static w => w.Text.Contains("is a duplicate of", StringComparison.Ordinal)));
    }

    [Fact]
    public void Invalid_retention_policy_is_reported_once()
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("chains[0].keep", "some", "test");

        Assert.Null(new ServiceConfigParser(values, Role.Up).Parse());
        Assert.StartsWith("'some' is not a retention policy", Assert.Single(values.Problems).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Rollup_config_JSON_of_op_mainnet_includes_the_batch_inbox_address()
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");

        ServiceConfig config = new ServiceConfigParser(values, Role.Up).Parse()!;

        Assert.NotNull(JsonNode.Parse(Assert.Single(config.Chains).Gateway.RollupConfigJson!.Value.Span)!["batch_inbox_address"]);
    }
}
