using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Health;

/// <summary>The log describes blocks, peers and ranges, not the underlying libraries.</summary>
public sealed partial class LogTests(SharedChains chains)
{
    private const string Libraries = "(?i)polly|orleans|watchdog|participant check";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Full(Part.Program)]
    [Fact]
    public async Task Log_of_a_normal_start_and_stop_does_not_mention_Orleans_or_Polly()
    {
        using TempDirectory temp = new();
        string[] arguments =
        [
            "up", "--network", "op-mainnet", "--data-dir", temp["data"],
            "--p2p-listen", "/ip4/127.0.0.1/tcp/0", "--http-listen", "127.0.0.1:0",
        ];

        // Orleans warns if the other tests starve the process. Without root, the priority stays as it is.
        using Process up = Opsync.StartBehind(OperatingSystem.IsLinux() ? ["nice", "-n", "-20"] : [], arguments);
        Task<string> log = up.StandardError.ReadToEndAsync(Token);
        string? address = await up.StandardOutput.ReadLineAsync(Token);
        Assert.True(address is not null, address is null ? await log : "");

        await Opsync.SignalAsync(up, PosixSignal.SIGTERM);
        await up.WaitForExitAsync(Token);

        Assert.Equal(0, up.ExitCode);
        Assert.Contains("Listening on /ip4/127.0.0.1/tcp/", await log, StringComparison.Ordinal);
        Assert.DoesNotMatch(Libraries, await log);
    }

    [Fact]
    public async Task All_stderr_output_is_JSON_when_JSON_logging_is_enabled()
    {
        using TempDirectory temp = new();
        Opsync.Result result = await Opsync.RunAsync(   // causes a warning about a hardfork's old name, and a fatal error
            "up", "--rollup", DevnetBlocks.Rollup, "--data-dir", temp["data"], "--log-json", "--http-listen", "203.0.113.1:1");
        string[] lines = [.. result.Error.Split('\n').Where(static l => l.Length > 0)];
        Assert.Equal(2, result.ExitCode);
        Assert.Equal(["Warning", "Critical"], lines.Select(static l => (string?)JsonNode.Parse(l)!["LogLevel"]));
        Assert.Contains("interop_time", (string?)JsonNode.Parse(lines[0])!["Message"], StringComparison.Ordinal);
    }

    [Full(Part.Program)]
    [Theory]
    [InlineData(false, true, "^<4>.*\n<2>")]
    [InlineData(true, true, "^<4>\\{.*\n<2>\\{")]
    [InlineData(true, false, "^\\{.*\n\\{")]   // the variable was inherited, but the output goes elsewhere
    public async Task Log_lines_have_a_syslog_priority_prefix_only_if_stderr_is_the_systemd_journal(
        bool json, bool isJournal, string expected)
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();
        string stream = isJournal ? "$(stat -L -c %d:%i /proc/$$/fd/2)" : "1:1";
        Opsync.Result result = await Opsync.RunBehindAsync(   // a warning about a hardfork's old name, then a fatal error
            ["sh", "-c", $"JOURNAL_STREAM={stream} exec \"$@\"", "sh"],
            [
                "up", "--rollup", DevnetBlocks.Rollup, "--data-dir", temp["data"], "--p2p-listen", "none",
                "--http-listen", $"{taken.LocalEndpoint}", "--set", json ? "log.json=true" : "log.json=false",
            ]);
        Assert.Matches(expected, result.Error);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Verbose_sync_log_does_not_mention_Orleans_or_Polly()
    {
        ServedChain chain = await chains.MainnetAsync();
        using TempDirectory temp = new();

        string log = (await Opsync.RunApartAsync([.. chain.Sync(temp["target"]), "--verbose"])).ExpectExit(0).Error;

        Assert.Contains(" starts: ", log, StringComparison.Ordinal);
        Assert.DoesNotMatch(Libraries, Frame().Replace(log, ""));
    }

    /// <summary>Matches a stack frame. One may be logged when a call times out on a busy machine.</summary>
    [GeneratedRegex("^ +at .*$", RegexOptions.Multiline)]
    private static partial Regex Frame();
}
