using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>Behavior that systemd and container health checks rely on.</summary>
public sealed class ServiceManagerTests(SharedChains chains)
{
    [Long]
    [Fact]
    public async Task Service_notifies_systemd_when_ready_and_the_health_command_reports_its_status()
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        ServedChain chain = await chains.SmallAsync();
        string config = temp["opsync.json"];
        await File.WriteAllTextAsync(config, $$"""
            {
              "dataDir": "data", "chains": [{ "rollup": "{{chain.Names[1]}}" }], "p2p": { "listen": ["none"] },
              "http": { "listen": ["127.0.0.1:{{FreePort.Find()}}"] }, "health": { "listen": "127.0.0.1:{{FreePort.Find()}}" }
            }
            """, TestContext.Current.CancellationToken);
        using Socket manager = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(temp["notify"]));
        string[] systemd = ["sh", "-c", $"NOTIFY_SOCKET={temp["notify"]} SYSTEMD_EXEC_PID=$$ exec \"$@\"", "sh"];
        using Process up = Opsync.StartBehind(systemd, ["up", "--config", config]);
        try
        {
            byte[] said = new byte[64];
            int length = await manager.ReceiveAsync(said).WaitAsync(TestTime.Max, TestContext.Current.CancellationToken);
            Assert.Equal("READY=1", Encoding.ASCII.GetString(said, 0, length));
            Assert.Matches("^<[46]>", await up.StandardError.ReadLineAsync(TestContext.Current.CancellationToken));
            Assert.True((bool)(await Opsync.RunAsync("health", "--config", config)).ExpectExit(0).Json["ok"]!);
        }
        finally
        {
            up.Kill();
            await up.WaitForExitAsync(CancellationToken.None);
        }

        Opsync.Result gone = (await Opsync.RunAsync("health", "--config", config)).ExpectExit(1);
        Assert.Contains("No service listens on ", gone.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Health_command_fails_for_a_missing_gateway_with_role_gateway_and_only_warns_without_a_role()
    {
        using TempDirectory temp = new();
        int silo = FreePort.Find(), gateway = FreePort.Find();
        using HttpListener endpoint = new() { Prefixes = { $"http://127.0.0.1:{silo}/" } };
        endpoint.Start();
        _ = AnswerAsync(endpoint, HttpStatusCode.OK, times: 4);
        string config = temp["opsync.json"];
        await File.WriteAllTextAsync(config, $$"""
            { "http": { "listen": ["127.0.0.1:{{gateway}}"] }, "health": { "listen": "127.0.0.1:{{silo}}" } }
            """, TestContext.Current.CancellationToken);

        Opsync.Result gone = (await Opsync.RunAsync("health", "--config", config, "--role", "gateway")).ExpectExit(1);
        Assert.Contains($"No service listens on 127.0.0.1:{gateway}.", gone.Error, StringComparison.Ordinal);
        (await Opsync.RunAsync("health", "--config", config, "--role", "silo")).ExpectExit(0);

        // Without a role, the command cannot know whether a gateway is expected.
        Opsync.Result alone = (await Opsync.RunAsync("health", "--config", config)).ExpectExit(0);
        Assert.Contains($"No gateway listens on 127.0.0.1:{gateway}", alone.Error, StringComparison.Ordinal);

        using HttpListener unwell = new() { Prefixes = { $"http://127.0.0.1:{gateway}/" } };
        unwell.Start();
        _ = AnswerAsync(unwell, HttpStatusCode.ServiceUnavailable, times: 1);
        (await Opsync.RunAsync("health", "--config", config)).ExpectExit(1);
        _ = AnswerAsync(unwell, HttpStatusCode.NotFound, times: 1);   // another program
        (await Opsync.RunAsync("health", "--config", config)).ExpectExit(0);

        static async Task AnswerAsync(HttpListener listener, HttpStatusCode status, int times)
        {
            for (int i = 0; i < times; i++)
            {
                using HttpListenerResponse response = (await listener.AcceptAsync()).Response;
                response.StatusCode = (int)status;
            }
        }
    }

    /// <summary>The signal arrives long before a command is running that could handle it.</summary>
    [Long]
    [Fact]
    public async Task SIGTERM_during_early_startup_exits_cleanly()
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        ServedChain chain = await chains.SmallAsync();
        using Process up = Opsync.StartBuilt(
            "up", "--rollup", chain.Names[1], "--data-dir", temp["data"], "--p2p-listen", "none", "--http-listen",
            $"127.0.0.1:{FreePort.Find()}");
        await TestTime.UntilAsync(
            () => File.ReadAllTextAsync($"/proc/{up.Id}/maps"),
            // The process is parsing its arguments.
            static files => files.Contains("System.CommandLine.dll", StringComparison.Ordinal));
        await Opsync.SignalAsync(up, PosixSignal.SIGTERM);
        string said = await up.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        CancellationToken stop = TestContext.Current.CancellationToken;
        await up.WaitForExitAsync(stop).WaitAsync(TestTime.Max, stop);
        Assert.Equal((0, ""), (up.ExitCode, said));
    }
}
