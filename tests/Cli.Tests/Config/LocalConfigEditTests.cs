using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using OpSync.Cli.Config;
using OpSync.Cli.Remote;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Config;

/// <summary>Commands that edit the local service's configuration file.</summary>
public sealed class LocalConfigEditTests : IDisposable
{
    private const string Written = """
        { "chains": [ { "network": "op-mainnet" } ],   // ours
          "nodes": [ { "name": "one", "engine": "http://10.0.0.1:8551" }, { "name": "two", "engine": "http://10.0.0.2:8551" } ] }
        """;

    private readonly TempDirectory _temp = new();

    public LocalConfigEditTests() => File.WriteAllText(Config, Written);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Config => _temp["opsync.json"];

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData("engine", "10.0.0.3", "This is not an http")]
    [InlineData("opNode", "http://10.0.0.3:9545", "exactly one of engine")]
    [InlineData("engine", "http://10.0.0.1:8551", "'two' has the same URL as 'one'")]
    public async Task Invalid_node_is_not_saved(string setting, string url, string why)
    {
        JsonObject node = new() { ["name"] = "two", [setting] = url };
        UsageException refused = await Assert.ThrowsAsync<UsageException>(() => ExistingConfig.AddNodeAsync(Config, node, Token));
        Assert.Contains(why, refused.Message, StringComparison.Ordinal);
        Assert.Equal(Written, await File.ReadAllTextAsync(Config, Token));
    }

    /// <summary>Chains may be specified by flags, and secrets may be readable only by the service's user.</summary>
    [Fact]
    public async Task Node_is_saved_into_an_incomplete_config_file_and_a_backup_is_kept()
    {
        const string part = """{ "http": { "jwtSecret": "elsewhere" } }""";
        await File.WriteAllTextAsync(Config, part, Token);
        await ExistingConfig.AddNodeAsync(Config, Node(3), Token);
        Assert.Equal("n3", Values().Get(Settings.NodeName[0]));
        Assert.Equal(part, await File.ReadAllTextAsync(Config + ".bak", Token));
        Assert.Equal([Config, Config + ".bak"], Directory.GetFiles(_temp.Path).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Concurrently_saved_nodes_are_all_written_to_the_file()
    {
        await Task.WhenAll(
            Enumerable.Range(3, 6).Select(i => Task.Run(() => ExistingConfig.AddNodeAsync(Config, Node(i), Token))));
        Assert.Equal(8, Values().Entries("nodes").Count);
    }

    [Theory]
    [InlineData("[ A, B ]", "[  B ]")]
    [InlineData("[ B, A ]", "[ B  ]")]
    [InlineData("[ A ]", "[  ]")]
    [InlineData("[\n  B, // b, too\n  A\n]", "[\n  B // b, too\n]")]
    [InlineData("[\r\n  A,\r\n  B\r\n]", "[\r\n  B\r\n]")]
    [InlineData("[ A /* a, */\n, B, ]", "[  /* a, */\n B, ]")]
    public async Task Removing_a_node_preserves_the_rest_of_the_file(string before, string after)
    {
        await File.WriteAllTextAsync(Config, Whole(before), Token);
        await ExistingConfig.RemoveNodeAsync(Config, "n1", Token);
        Assert.Equal(Whole(after), await File.ReadAllTextAsync(Config, Token));

        static string Whole(string nodes) => $$"""{ "chains": [ { "network": "op-mainnet" } ], "nodes": {{nodes}} }"""
            .Replace("A", Node(1).ToJsonString(), StringComparison.Ordinal)
            .Replace("B", Node(2).ToJsonString(), StringComparison.Ordinal);
    }

    /// <summary>An unnamed node is named after its index in the list.</summary>
    [Fact]
    public async Task Node_is_not_removed_if_that_would_rename_another_node()
    {
        await File.WriteAllTextAsync(Config, Written.Replace("\"name\": \"two\", ", "", StringComparison.Ordinal), Token);
        await Assert.ThrowsAsync<UsageException>(() => ExistingConfig.RemoveNodeAsync(Config, "one", Token));
        Assert.Equal("one", Values().Get(Settings.NodeName[0]));
    }

    [Fact]
    public async Task Saving_a_node_on_a_full_disk_fails_and_leaves_the_config_file_unchanged()
    {
        await using SmallDisk disk = await SmallDisk.MountAsync(_temp["etc"], 1);
        string file = _temp["etc/opsync.json"], page = Written.PadLeft(Environment.SystemPageSize);
        foreach (string name in (string[])[file, file + ".bak"]) await File.WriteAllTextAsync(name, page, Token);
        disk.Fill();
        await Assert.ThrowsAsync<UsageException>(() => ExistingConfig.AddNodeAsync(file, Node(3), Token));
        Assert.Equal(page, await File.ReadAllTextAsync(file, Token));
    }

    /// <summary>The port cannot be read from the file, and another service may be using the default port.</summary>
    [Fact]
    public async Task Gateway_client_refuses_to_send_a_POST_while_the_local_config_file_is_invalid_JSON()
    {
        Assert.Null(LocalService.Of(Values()).ConfigError);
        await File.WriteAllTextAsync(Config, Written[..^5], Token);
        LocalService own = LocalService.Of(Values());
        Assert.Contains("is not JSON", own.ConfigError, StringComparison.Ordinal);

        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();
        using GatewayClient client = new(new Uri($"http://{other.LocalEndpoint}"), null, own: own);
        await Assert.ThrowsAsync<UsageException>(() => client.SendAsync(HttpMethod.Post, "/v1/nodes/one/pause", null, Token));
        Assert.False(other.Pending());
    }

    [Theory]
    [InlineData(8545, true)]
    [InlineData(8551, false)]
    public async Task Adding_an_engine_warns_about_the_rpc_port_and_the_other_instance(int port, bool isRpcPort)
    {
        await File.WriteAllTextAsync(_temp["jwt.hex"], new string('a', 64), Token);
        await File.WriteAllTextAsync(Config, $$"""
            { "dataDir": "data", "chains": [ { "network": "op-mainnet" } ],
              "http": { "listen": "127.0.0.1:{{FreePort.Find()}}" },
              "pair": { "url": "http://127.0.0.1:{{FreePort.Find()}}", "token": "jwt.hex" },
              "nodes": [ { "name": "one", "rpc": "http://127.0.0.1:8545/", "driver": "observe" } ] }
            """, Token);

        Opsync.Result result = await Opsync.RunAsync(
            "nodes", "add", "one", "--engine", $"http://127.0.0.1:{port}", "--jwt-secret", _temp["jwt.hex"], "--driver", "any",
            "--config", Config);

        Assert.Contains("HA pair, unless you already have", result.ExpectExit(0).Error, StringComparison.Ordinal);
        Assert.Equal(isRpcPort, result.Error.Contains("--engine is the node's rpc URL", StringComparison.Ordinal));
    }

    private static JsonObject Node(int i) => new() { ["name"] = $"n{i}", ["engine"] = $"http://10.0.0.{i}:8551" };

    private SettingValues Values()
    {
        SettingValues values = new();
        values.AddFile(Config);
        return values;
    }
}
