using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using OpSync.Hosting.AdminTokens;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>The generated admin token, with the service in a process of its own.</summary>
[Long]
public sealed class AdminTokenTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly Uri _url = new($"http://127.0.0.1:{FreePort.Find()}");
    private readonly List<Process> _processes = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string[] Block => ["peers", "block", "198.51.100.0/24", "--gateway", $"http://localhost:{_url.Port}"];

    private AdminTokenFile? TokenFile => AdminTokenStore.OfCurrentUser().Find(_url);

    public void Dispose()
    {
        foreach (Process process in _processes)
        {
            process.Kill(entireProcessTree: true);
            process.WaitForExit();
            process.Dispose();
        }

        _temp.Dispose();
    }

    [Fact]
    public async Task Command_finds_the_token_which_is_in_no_output_and_ends_with_a_crash()
    {
        Skip.UnlessLinux();
        Process first = Start([]);
        Task<string> log = first.StandardError.ReadToEndAsync(Token);
        string output = await ReadUntilAsync(first, "http://");
        AdminTokenFile crashed = TokenFile!;

        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        (await Opsync.RunBehindAsync(["env", $"http_proxy=http://{proxy.LocalEndpoint}", "no_proxy="], Block)).ExpectExit(0);
        Assert.False(proxy.Pending());
        Opsync.Result otherUser = await Opsync.RunBehindAsync(["env", $"XDG_STATE_HOME={_temp["other"]}"], Block);
        Assert.Contains("sudo", otherUser.ExpectExit(1).Error, StringComparison.Ordinal);

        first.Kill();
        await first.WaitForExitAsync(Token);
        Assert.Contains(crashed.Path, await log, StringComparison.Ordinal);
        output += await first.StandardOutput.ReadToEndAsync(Token) + await log;
        Assert.DoesNotContain(crashed.Token, output, StringComparison.Ordinal);
        Assert.Null(TokenFile);

        await ReadUntilAsync(Start([]), "http://");
        Assert.NotEqual(crashed.Token, TokenFile!.Token);
        (await Opsync.RunAsync(Block)).ExpectExit(0);
    }

    [Full(Part.Program)]
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Terminal_shows_the_sign_in_link_except_in_a_container(bool isContainer)
    {
        Skip.UnlessLinux();
        Skip.UnlessTool("script");
        Process up = Start(
        [
            "env", "SHELL=/bin/sh", "TERM=dumb", $"DOTNET_RUNNING_IN_CONTAINER={(isContainer ? "true" : "")}",
            "sh", "-c", """exec script -qec "$(printf "'%s' " "$@")" /dev/null""", "sh",
        ]);

        string output = await ReadUntilAsync(up, "opsync status --watch");

        Assert.Equal(!isContainer, output.Contains($"{_url}#token={TokenFile!.Token}", StringComparison.Ordinal));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Service_that_cannot_write_the_token_starts_without_admin()
    {
        Skip.UnlessLinux();
        Process up = Start(["env", "-u", "XDG_STATE_HOME", $"HOME={_temp["absent"]}"]);
        await ReadUntilAsync(up, "http://");

        (await Opsync.RunAsync("peers", "blocked", "--gateway", $"{_url}")).ExpectExit(0);
        Assert.Contains("opsync token new", (await Opsync.RunAsync(Block)).ExpectExit(1).Error, StringComparison.Ordinal);
        up.Kill();
        Assert.Contains("no home directory", await up.StandardError.ReadToEndAsync(Token), StringComparison.Ordinal);
    }

    private static async Task<string> ReadUntilAsync(Process process, string text)
    {
        string output = "";
        while (!output.Contains(text, StringComparison.Ordinal))
        {
            string? line = await process.StandardOutput.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
            Assert.True(line is not null, output);
            output += line + "\n";
        }

        return output;
    }

    private Process Start(string[] launcher)
    {
        _processes.Add(Opsync.StartBehind(
            launcher,
            [
                "up", "--network", "op-mainnet", "--data-dir", _temp["data"], "--p2p-listen", "none",
                "--http-listen", _url.Authority,
            ]));
        return _processes[^1];
    }
}
