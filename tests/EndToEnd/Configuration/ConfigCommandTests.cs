using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>The <c>config</c> commands, and reloading by signal.</summary>
public sealed class ConfigCommandTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    public ConfigCommandTests() => File.WriteAllText(_temp["opsync.json"], """
        { "chains": [ { "network": "op-mainnet", "source": "http://me:hidden@127.0.0.1:9545/v2/hidden" } ],
          "nodes": [ { "name": "reth", "engine": "http://10.0.0.21:8551" } ], "postgres": "Host=db;Password=hidden" }
        """);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Show_prints_each_value_with_its_origin_and_without_secrets()
    {
        string[] command = ["config", "show", "--config", _temp["opsync.json"], "--memory-budget-mib", "256"];
        string text = (await Opsync.RunAsync(command)).ExpectExit(0).Output;
        JsonObject json = (await Opsync.RunAsync([.. command, "--json"])).ExpectExit(0).Json;

        Assert.Contains("chains[0].source = http://***@127.0.0.1:9545/***  (opsync.json)", text, StringComparison.Ordinal);
        Assert.Contains("chains[0].keep = all  (default)", text, StringComparison.Ordinal);
        JsonNode memory = json["settings"]!.AsArray().Single(static s => (string?)s!["path"] == "memoryBudgetMib")!;
        Assert.Equal((256, "--memory-budget-mib"), ((int)memory["value"]!, (string?)memory["origin"]));
        Assert.DoesNotContain("hidden", $"{text} {json}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_lists_nodes_and_trusted_sources()
    {
        string text = (await Opsync.RunAsync("config", "check", "--config", _temp["opsync.json"])).ExpectExit(0).Output;

        Assert.Contains("trusted source http://***@127.0.0.1:9545/***", text, StringComparison.Ordinal);
        Assert.Contains("node 'reth': execution client at http://10.0.0.21:8551", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task JSON_schema_describes_every_setting()
    {
        JsonNode schema = JsonNode.Parse((await Opsync.RunAsync("config", "schema")).ExpectExit(0).Output)!;

        Assert.All(
            SettingTable.All,
            s => Assert.StartsWith(s.Description, (string?)At(s.Path)["description"], StringComparison.Ordinal));
        Assert.Equal((128, 32), ((int)At("memoryBudgetMib")["default"]!, (int)At("memoryBudgetMib")["minimum"]!));

        JsonNode At(string path) => path.Split('.').Aggregate(schema, static (node, name) =>
            name.EndsWith(']') ? node["properties"]![name[..^2]]!["items"]! : node["properties"]![name]!);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Service_in_a_terminal_reloads_on_SIGHUP_and_stops_when_the_terminal_closes()
    {
        Skip.UnlessLinux();
        Skip.Unless(File.Exists("/usr/bin/script"), "script(1) is not installed.");
        using Process terminal = Opsync.StartBehind(
            ["sh", "-c", """exec env --default-signal=HUP script -qfc "echo \$\$; exec $*" /dev/null""", "sh"],
            [
                "up", "--rollup", DevnetBlocks.Rollup, "--data-dir", _temp["data"],
                "--p2p-listen", "none", "--http-listen", "127.0.0.1:0"
            ]);
        string id;
        try
        {
            id = (await ReadLineAsync()).Trim();
            await UntilLineAsync("http://127.0.0.1:");
            using Process service = Process.GetProcessById(int.Parse(id, System.Globalization.CultureInfo.InvariantCulture));
            await Opsync.SignalAsync(service, PosixSignal.SIGHUP);
            await UntilLineAsync("Reloaded");
        }
        finally
        {
            terminal.Kill();
        }

        // The orphaned process may stay a zombie, which has no working directory.
        await TestTime.UntilAsync(() => Task.FromResult(Directory.Exists($"/proc/{id}/cwd")), static isRunning => !isRunning);

        async Task<string> ReadLineAsync() =>
            await terminal.StandardOutput.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token)
                ?? throw new EndOfStreamException("The service has exited.");

        async Task UntilLineAsync(string text)
        {
            while (!(await ReadLineAsync()).Contains(text, StringComparison.Ordinal)) continue;
        }
    }
}
