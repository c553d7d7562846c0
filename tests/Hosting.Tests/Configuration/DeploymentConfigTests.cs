using System.Collections;
using System.Net;
using OpSync.Gateway.Security;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Silo.Hosting;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Configuration;

/// <summary>Configurations as charts and manifests write them: canaries, plain tokens, nulls and variables.</summary>
public sealed class DeploymentConfigTests : IDisposable
{
    private const string Pods = """ "name": "reth", "eachAddress": true, "podNames": true, "engine": "http://reth:8551" """;
    private const string PlainToken = """ "http": { "tokens": [ { "name": "a", "tokenFile": "token", "scopes": "read" } ] } """;

    private readonly TempDirectory _temp = new();
    private SettingValues _values = new();

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData("observe", "opsync", false, "opsync observe observe")]
    [InlineData("observe", "any", false, "any observe observe")]
    [InlineData("opsync", "observe", false, "observe opsync observe")]
    [InlineData("any", "opsync", true, "observe observe observe")]
    public void Drivers_of_a_canary_another_pod_and_a_pod_without_a_name(
        string driver, string canary, bool observe, string expected)
    {
        ServiceConfig config = Parse($"\"observe\": \"{observe}\", {Fleet(driver, canary)}")!;
        NodeGroup group = Assert.Single(config.NodeGroups);
        string[] nodes = ["reth-1", "reth-0", "reth-10.0.0.1"];

        Assert.Equal(expected.Split(' '), nodes.Select(n => group.SetupAt(n, IPAddress.Loopback).Driver ?? "any"));
        Assert.Equal(
            expected.Split(' ').Select(static d => d == "observe"),
            nodes.Select(n => config.Silo.ObservedGroups.Any(g => g.Observes(n))));
    }

    [Fact]
    public void New_canary_leaves_observe_mode_in_the_silo_before_its_group_is_updated()
    {
        ServiceConfig running = Parse(Fleet("observe", "observe"))!;
        Assert.Empty(ConfigDiff.Find(running, running, Parse(Fleet("observe", "observe"))!).Steps);

        ConfigDiff diff = ConfigDiff.Find(running, running, Parse(Fleet("observe", "opsync"))!);

        SiloSettings silo = running.Silo.WithReloaded(Assert.IsType<ConfigChange.Silo>(diff.Steps[0]).Current);
        Assert.False(silo.ObservedGroups.Single().Observes("reth-1"));
        Assert.False(Assert.IsType<ConfigChange.Group>(diff.Steps[1]).AppliesAfterClientRestart);
    }

    [Theory]
    [InlineData(Pods, """ "pods": "geth-0", "driver": "any" """, "Expected a name such as reth-0")]
    [InlineData(Pods, """ "pods": [ "reth-0", "" ], "driver": "observe" """, "has an empty item")]
    [InlineData(Pods, """ "pods": "reth-0" """, "is required with canary.pods")]
    [InlineData(Pods, """ "pods": "reth-0", "driver": "sole" """, "'sole' is not")]
    [InlineData(""" "engine": "http://reth:8551" """, """ "pods": "reth-0", "driver": "any" """, "requires eachAddress")]
    [InlineData(
        """ "name": "reth", "eachAddress": true, "podNames": true, "rpc": "http://reth:8545", "driver": "observe" """,
        """ "pods": "reth-0", "driver": "any" """, "Add engine and jwtSecret")]
    public void Invalid_canary_is_rejected(string node, string canary, string expected)
    {
        Assert.Null(Parse($$""" "nodes": [ { {{node}}, "canary": { {{canary}} } } ] """));
        Assert.Contains(expected, Assert.Single(_values.Problems).ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Zq3vX8mK1pLw7RtY", true)]
    [InlineData("Zq3vX8mK1pLw7Rt", false)]
    [InlineData("Zq3vX8mK 1pLw7RtY", false)]
    public void Plain_token_is_accepted_if_it_is_well_formed_and_otherwise_causes_a_warning(string token, bool isAccepted)
    {
        File.WriteAllText(_temp["token"], token + "\n");

        ServiceConfig config = Parse(PlainToken)!;

        Assert.Equal(isAccepted, new TokenRegistry(config.Gateway!.Tokens, null, TimeProvider.System).Find(token) is not null);
        Assert.Equal(isAccepted, config.Warnings.Count == 0);
        Assert.DoesNotContain(token, string.Concat(config.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Plain_token_with_a_hash_from_a_variable_is_rejected()
    {
        Assert.Null(Parse(PlainToken, "OPSYNC_HTTP_TOKENS_0_HASH", new string('1', 64)));
        Assert.Equal("http.tokens[0].tokenFile", Assert.Single(_values.Problems).Path);
    }

    [Fact]
    public void Null_counts_as_unset()
    {
        ServiceConfig config = Parse(""" "nodes": null, "pair": null, "memoryBudgetMib": null, "http": { "hosts": null } """)!;
        Assert.Equal(128L << 20, config.Silo.MemoryBudget);
        Assert.Empty(config.Warnings);
    }

    [Theory]
    [InlineData(""" "dataDir": null """, "dataDir")]
    [InlineData(""" "observe": null """, "observe")]
    [InlineData(""" "http": { "jwtSecret": null } """, "http.jwtSecret")]
    [InlineData(""" "nodes": [ { "engine": "http://a", "driver": null } ] """, "nodes[0].driver")]
    [InlineData(""" "nodes": [ { "engine": "http://a", "head": null } ] """, "nodes[0].head")]
    [InlineData(""" "nodse": null """, "nodse")]
    public void Null_is_an_error_for_an_unknown_setting_and_where_the_default_can_do_harm(string members, string path)
    {
        Assert.Null(Parse(members));
        Assert.Equal(path, Assert.Single(_values.Problems).Path);
    }

    [Theory]
    [InlineData("OPSYNC_NODES_0_DRIVER", "opsync", "ends the file's observe mode")]
    [InlineData("OPSYNC_NODES_0_DRIVER", "any", "ends the file's observe mode")]
    [InlineData("OPSYNC_HTTP_TOKENS_0_NAME", "pair", "replaces the file's token 'a'")]
    [InlineData("OPSYNC_NODES_0_DRIVER", "observe", null)]
    [InlineData("OPSYNC_NODES_0_ENGINE", "http://other:8551", null)]
    public void Variable_causes_a_warning_only_if_it_ends_observe_mode_or_replaces_a_token(
        string name, string value, string? warning)
    {
        File.WriteAllText(_temp["token"], "Zq3vX8mK1pLw7RtY");

        ServiceConfig config = Parse($"{PlainToken}, {Fleet("observe", "any")}", name, value)!;

        if (warning is null) Assert.Empty(config.Warnings);
        else Assert.Contains(warning, Assert.Single(config.Warnings), StringComparison.Ordinal);
    }

    private static string Fleet(string driver, string canary) =>
        $$""" "nodes": [ { {{Pods}}, "driver": "{{driver}}", "canary": { "pods": [ "reth-1" ], "driver": "{{canary}}" } } ] """;

    private ServiceConfig? Parse(string members, string variable = "UNUSED", string value = "")
    {
        File.WriteAllText(_temp["opsync.json"], $$"""{ "chains": [ { "network": "op-mainnet" } ], {{members}} }""");
        _values = new SettingValues();
        _values.AddFile(_temp["opsync.json"]);
        _values.AddEnvironment(new Hashtable { [variable] = value });
        return new ServiceConfigParser(_values, Role.Up).Parse();
    }
}
