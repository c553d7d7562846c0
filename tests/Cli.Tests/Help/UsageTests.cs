using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Contracts.Monitoring;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Help;

/// <summary>Invalid input exits with code 2, reports the value and writes nothing.</summary>
public sealed class UsageTests
{
    private const string Peer = "/ip4/127.0.0.1/tcp/9/p2p/16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h";
    private const string Hash = "0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83";

    public static TheoryData<string, string[]> Mistakes => new()
    {
        { "nowhere-net", ["--network", "nowhere-net", "--peer", Peer, "--first", "1", "--last", "2", "--anchor", "2:" + Hash] },
        {
            "/ip4/999.0.0.1/tcp/1",
            ["--network", "op-mainnet", "--peer", "/ip4/999.0.0.1/tcp/1", "--first", "1", "--last", "2", "--anchor", "2:" + Hash]
        },
        {
            "'/ip4/999.0.0.1/tcp/1'",
            [
                "--network", "op-mainnet", "--peer", Peer + "/, /ip4/999.0.0.1/tcp/1",
                "--first", "1", "--last", "2", "--anchor", "2:" + Hash
            ]
        },
        {
            "/p2p/",
            ["--network", "op-mainnet", "--peer", "/ip4/127.0.0.1/tcp/9", "--first", "1", "--last", "2", "--anchor", "2:" + Hash]
        },
        { "2:0x1234", ["--network", "op-mainnet", "--peer", Peer, "--first", "1", "--last", "2", "--anchor", "2:0x1234"] },
        {
            "--first 3 is above --last 2",
            ["--network", "op-mainnet", "--peer", Peer, "--first", "3", "--last", "2", "--anchor", "3:" + Hash]
        },
        { "below --last", ["--network", "op-mainnet", "--peer", Peer, "--first", "1", "--last", "2", "--anchor", "1:" + Hash] },
        { "8192", ["--network", "op-mainnet", "--peer", Peer, "--first", "1", "--last", "2", "--anchor", "8195:" + Hash] },
        { "abc", ["--network", "op-mainnet", "--peer", Peer, "--first", "abc", "--last", "2", "--anchor", "2:" + Hash] },
        { "--rollup", ["--peer", Peer, "--first", "1", "--last", "2", "--anchor", "2:" + Hash] },
        { "--peer", ["--network", "op-mainnet", "--first", "1", "--last", "2", "--anchor", "2:" + Hash] },
    };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public async Task Sync_with_invalid_input_reports_it_and_writes_nothing(string named, string[] arguments)
    {
        using TempDirectory temp = new();

        Opsync.Result result = await Opsync.RunAsync(["sync", .. arguments, "--data-dir", temp["data"]]);

        result.ExpectExit(2);
        Assert.Contains(named, result.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(temp["data"]));
    }

    [Theory]
    [InlineData("[1]")]
    [InlineData("null")]
    public async Task Config_that_is_not_a_JSON_object_is_rejected(string json)
    {
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["x.json"], json, TestContext.Current.CancellationToken);

        Opsync.Result result = await Opsync.RunAsync("config", "check", "--config", temp["x.json"]);

        result.ExpectExit(2);
        Assert.Contains("x.json: must be one JSON object", result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("20000000d")]
    [InlineData("2147483647d")]
    [InlineData("99999999999s")]
    public async Task Duration_that_would_overflow_is_rejected(string time) => Assert.Contains(
        $"'{time}' is not a duration", (await Opsync.RunAsync("nodes", "pause", "a", "--for", time)).ExpectExit(2).Error,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("silo")]
    [InlineData("gateway")]
    public async Task Cluster_role_without_a_database_reports_the_missing_setting(string role)
    {
        Opsync.Result check = await Opsync.RunAsync("config", "check", "--role", role, "--network", "op-mainnet");
        Opsync.Result run = await Opsync.RunAsync(role, "--network", "op-mainnet");

        check.ExpectExit(2);
        Assert.Contains("postgres: ", check.Error, StringComparison.Ordinal);
        run.ExpectExit(2);
        Assert.Contains("postgres: ", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Command_in_the_advice_for_a_finality_conflict_is_no_usage_error()
    {
        string[] command = Conditions.NodeFinalityConflict.Advice!.Split('\'')[1].Split(' ')[1..];

        Opsync.Result result = await Opsync.RunAsync([.. command, "--gateway", $"http://127.0.0.1:{FreePort.Find()}"]);

        Assert.Contains("Cannot reach the gateway", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Token_new_with_json_prints_the_token_and_its_hash()
    {
        Opsync.Result result = await Opsync.RunAsync("token", "new", "--name", "metrics", "--scope", "read", "--json");

        JsonNode json = JsonNode.Parse(result.ExpectExit(0).Output)!;
        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{json["token"]}"));
        Assert.Equal($"sha256:{Convert.ToHexStringLower(hash)}", $"{json["hash"]}");
        Assert.Equal(("metrics", "[\"read\"]"), ($"{json["name"]}", json["scopes"]!.ToJsonString()));
    }

    [Fact]
    public async Task Scope_and_listen_options_accept_comma_separated_lists_and_validate_each_item()
    {
        Opsync.Result token = await Opsync.RunAsync("token", "new", "--scope", "read,sync");
        Opsync.Result wrong = await Opsync.RunAsync("token", "new", "--scope", "read,write");
        Opsync.Result serve = await Opsync.RunAsync(
            "serve", "--network", "op-mainnet", "--data-dir", "none", "--listen", "/ip4/127.0.0.1/tcp/0/,/ip4/x/tcp/0");

        Assert.Contains("\"scopes\": [\"read\", \"sync\"]", token.ExpectExit(0).Error, StringComparison.Ordinal);
        Assert.Contains("\"tokenFile\": \"operator.token\"", token.Error, StringComparison.Ordinal);
        Assert.Contains(
            "'read,write' is invalid: expected read, stream, sync or admin", wrong.ExpectExit(2).Error, StringComparison.Ordinal);
        Assert.Contains("--listen '/ip4/x/tcp/0' must be", serve.ExpectExit(2).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{ \"peers\": \"ONE, TWO/\" }")]
    [InlineData("{ \"peers\": [ \"ONE,TWO\" ] }")]
    [InlineData("{ \"peers\": [ \"ONE/\", \" TWO \" ] }")]
    public void List_settings_accept_strings_or_arrays_and_ignore_trailing_slashes_and_dots(string chain)
    {
        const string a = "/dns4/a.example/tcp/9222/p2p/16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h",
            b = "/dnsaddr/b.example/p2p/16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h";
        using TempDirectory temp = new();
        string peers = chain.Replace("ONE", a.Replace("example", "example.", StringComparison.Ordinal), StringComparison.Ordinal)
            .Replace("TWO", b, StringComparison.Ordinal);
        File.WriteAllText(temp["x.json"], $$"""{ "chains": [ {{peers.Replace("}", ", \"network\": \"op-mainnet\" }", StringComparison.Ordinal)}} ], "http": { "hosts": "sync.example., other.example" } }""");
        SettingValues values = new();
        values.AddFile(temp["x.json"]);

        ServiceConfig? config = new ServiceConfigParser(values, Role.Up).Parse();

        Assert.Empty(values.Problems);
        Assert.Equal([a, b], config!.Chains[0].Peers.Select(static p => p.Address));
        Assert.Equal(["sync.example", "other.example"], config.Gateway!.Hosts);
    }

    [Fact]
    public async Task Sync_with_an_unparsable_rollup_file_reports_the_file_name()
    {
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["rollup.json"], "{ \"l2_chain_id\": \"ten\" }");

        Opsync.Result result = await Opsync.RunAsync(
            "sync", "--rollup", temp["rollup.json"], "--peer", Peer, "--first", "1",
            "--last", "2", "--anchor", "2:" + Hash, "--data-dir", temp["data"]);

        result.ExpectExit(2);
        Assert.Contains("rollup.json", result.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(temp["data"]));
    }

    [Fact]
    public async Task Help_describes_every_command_argument_and_option()
    {
        foreach (Command command in Visible(Program.CreateRoot()))
        {
            Assert.False(string.IsNullOrWhiteSpace(command.Description), command.Name);
            Assert.All(
                command.Arguments, a => Assert.False(string.IsNullOrWhiteSpace(a.Description), $"{command.Name} {a.Name}"));
            Assert.All(
                command.Options.Where(o => !o.Hidden),
                o => Assert.False(string.IsNullOrWhiteSpace(o.Description), $"{command.Name} {o.Name}"));
        }

        Assert.Contains(
            "Usage:", (await Opsync.RunAsync("blocks", "show", "--help")).ExpectExit(0).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Usage:")]
    [InlineData("Usage:", "config")]
    [InlineData("missing.json", "status", "--config", "missing.json")]
    public async Task Missing_command_prints_the_help_and_a_missing_file_is_named(string text, params string[] arguments) =>
        Assert.Contains(text, (await Opsync.RunAsync(arguments)).ExpectExit(2).Error, StringComparison.Ordinal);

    private static IEnumerable<Command> Visible(Command command) =>
        command.Subcommands.Where(c => !c.Hidden).SelectMany(Visible).Prepend(command);
}
