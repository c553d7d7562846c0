using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Deployments;

/// <summary>The guide's example fleet on loopback: a directory for each machine, and a test double for each node.</summary>
internal sealed class GuideFleet : IAsyncDisposable
{
    private const int Replicas = 3;

    private readonly TempDirectory _temp;
    private readonly LiveChain _chain;
    private readonly SampleSource _blocks;
    private readonly List<(ScriptedEngine Engine, ScriptedEngine Rpc, OwnOpNode OpNode)> _replicas = [];
    private readonly Dictionary<string, Process> _services = [];

    /// <summary>The loopback address that stands in for each address of the guide.</summary>
    private readonly Dictionary<string, string> _addresses = [];

    private GuideFleet(TempDirectory temp, LiveChain chain)
    {
        (_temp, _chain) = (temp, chain);
        _blocks = new SampleSource(chain.Rollup, 1_000);
        _addresses["10.0.0.11:9545"] = chain.SourceUrl.Authority;
        _addresses["10.0.0.11:8545"] = chain.Rpc.Url.Authority;
        foreach (string address in (string[])["10.0.0.5:8645", "10.0.0.6:8645", "10.0.0.21:8647"])
            _addresses[address] = $"127.0.0.1:{FreePort.Find()}";
        for (int number = 1; number <= Replicas; number++)
        {
            ScriptedEngine engine = chain.CreateReplica(chain.Head), rpc = engine.OpenRpcPort();
            _replicas.Add((engine, rpc, new OwnOpNode(_blocks, engine)));
            _addresses[$"10.0.0.2{number}:8551"] = engine.Url.Authority;
            _addresses[$"10.0.0.2{number}:8545"] = rpc.Url.Authority;
        }

        foreach (string machine in (string[])["opsync-1", "opsync-2", "replica-1", "bin"])
            Directory.CreateDirectory(temp[machine]);
        File.WriteAllText(temp["opsync-1/jwt.hex"], Convert.ToHexStringLower(chain.Client.JwtSecret));
        WriteScript("bin/opsync", $"exec {string.Join(' ', Opsync.Command.Select(static word => $"'{word}'"))} \"$@\"");
        WriteScript("opsync-1/restart.sh", "exit 0");
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public IEnumerable<ScriptedEngine> Clients => _replicas.Select(static r => r.Engine);

    /// <summary>On a busy machine, the other instance can confirm a pause after the command has stopped waiting.</summary>
    public static bool IsUnconfirmedPause(string output) => output.Contains("Incomplete: the pause", StringComparison.Ordinal);

    public static async Task<GuideFleet> StartAsync(TempDirectory temp) => new(temp, await LiveChain.StartAsync(temp.Path));

    /// <summary>Runs a command of the guide, or does what systemd would. Returns the exit code and the terminal's text.</summary>
    public async Task<(int ExitCode, string Output)> RunAsync(string machine, string command)
    {
        command = ToLoopback(command);
        switch (command.Split(' '))
        {
            case ["sudo", "systemctl", var verb, .., "op-node"]:
                _replicas[0].OpNode.IsUp = verb is "start" or "enable";
                return (0, "");
            case ["sudo", "systemctl", "start" or "restart", "opsync"]:
                return await RunAsync(machine, "opsync up --config opsync.json");
            case ["opsync", "up", ..]:
                await StartServiceAsync(machine, command);
                return (0, "");
            case ["opsync", "sidecar", ..]:
                await StartServiceAsync(machine, command + ToLoopback(" --rpc http://10.0.0.21:8545 --listen 10.0.0.21:8647"));
                return (0, "");
            case ["opsync" or "curl" or "od", ..]:
                return await RunInTerminalAsync(machine, $"({command}) </dev/null");
            default:
                throw new NotSupportedException($"The guide's test cannot run '{command}'.");
        }
    }

    /// <summary>Runs a command, and types "y" in case it asks for confirmation.</summary>
    public Task<(int ExitCode, string Output)> RunAndConfirmAsync(string machine, string command) =>
        RunInTerminalAsync(machine, ToLoopback(command), "y");

    /// <summary>Ends the trial, and copies the guide's configuration and the secrets to the machines.</summary>
    public async Task InstallPairAsync(string config)
    {
        await StopServiceAsync("opsync-1");
        JsonNode trial = JsonNode.Parse(
            await File.ReadAllTextAsync(_temp["opsync-1/opsync.json"], Token),
            documentOptions: new() { CommentHandling = JsonCommentHandling.Skip })!;
        foreach (string file in Directory.GetFiles(_temp["opsync-1"]))
        {
            File.Copy(file, _temp[$"opsync-2/{Path.GetFileName(file)}"]);
        }

        File.Copy(_temp["opsync-1/read.token"], _temp["replica-1/read.token"]);
        string swapped = string.Join(
            "10.0.0.6", config.Split("10.0.0.5").Select(static p => p.Replace("10.0.0.6", "10.0.0.5", StringComparison.Ordinal)));
        foreach ((string machine, string text) in new[] { ("opsync-1", config), ("opsync-2", swapped) })
        {
            JsonNode own = JsonNode.Parse(ToLoopback(text))!;
            own["dataDir"] = "data";

            // The guide's steps for a custom chain.
            JsonObject chain = own["chains"]![0]!.AsObject();
            chain.Remove("network");
            chain.Remove("l1");
            foreach (string key in (string[])["rollup", "peers"]) chain[key] = trial["chains"]![0]![key]!.DeepClone();
            await File.WriteAllTextAsync(_temp[$"{machine}/opsync.json"], own.ToJsonString(), Token);
        }
    }

    /// <summary>Waits until every replica has a block that does not exist yet.</summary>
    public Task UntilReplicasAdvanceAsync()
    {
        ulong next = _chain.Head + 2;
        return TestTime.UntilAsync(
            () => Task.FromResult(Clients.Min(static c => c.Head)), head => head >= next, static h => $"A replica is at {h}.");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Process service in _services.Values)
        {
            service.Kill();
            await service.WaitForExitAsync();
            service.Dispose();
        }

        foreach ((ScriptedEngine engine, ScriptedEngine rpc, OwnOpNode opNode) in _replicas)
        {
            await opNode.DisposeAsync();
            await rpc.DisposeAsync();
            await engine.DisposeAsync();
        }

        await _blocks.DisposeAsync();
        await _chain.DisposeAsync();
    }

    private string ToLoopback(string text)
    {
        text = _addresses.Aggregate(text, static (all, a) => all.Replace(a.Key, a.Value, StringComparison.Ordinal));
        Assert.DoesNotContain("10.0.0.", text, StringComparison.Ordinal);
        return text;
    }

    private async Task<(int ExitCode, string Output)> RunInTerminalAsync(string machine, string command, string? input = null)
    {
        using Process process = Start(machine, "script", "-qec", $"stty cols 80; {command}", "/dev/null");
        if (input is not null) await process.StandardInput.WriteLineAsync(input);
        string output = await process.StandardOutput.ReadToEndAsync(Token).WaitAsync(TestTime.Max, Token);
        await process.WaitForExitAsync(Token);
        output = _addresses.Aggregate(output, static (all, a) => all.Replace(a.Value, a.Key, StringComparison.Ordinal));
        return (process.ExitCode, output.ReplaceLineEndings("\n"));
    }

    private async Task StartServiceAsync(string machine, string command)
    {
        await StopServiceAsync(machine);
        Process service = _services[machine] = Start(machine, "sh", "-c", $"exec {command} 2>service.log");

        // A service prints its address once it listens.
        if (await service.StandardOutput.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token) is null)
            Assert.Fail(await File.ReadAllTextAsync(_temp[$"{machine}/service.log"], Token));
    }

    public async Task StopServiceAsync(string machine)
    {
        if (!_services.TryGetValue(machine, out Process? service)) return;
        await Opsync.SignalAsync(service, PosixSignal.SIGTERM);
        await service.WaitForExitAsync(Token).WaitAsync(TestTime.Max, Token);
        _services.Remove(machine);
        string log = await File.ReadAllTextAsync(_temp[$"{machine}/service.log"], Token);
        using (service) Assert.True(service.ExitCode == 0, $"{machine} exited with {service.ExitCode}:\n{log}");
    }

    private Process Start(string machine, string program, params string[] arguments)
    {
        ProcessStartInfo start = new(program, arguments)
        {
            WorkingDirectory = _temp[machine],
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        start.Environment["PATH"] = $"{_temp["bin"]}:{start.Environment["PATH"]}";
        start.Environment["SHELL"] = "/bin/sh";
        start.Environment["TERM"] = "dumb";
        if (machine.StartsWith("opsync", StringComparison.Ordinal))
        {
            // The variables avoid the default ports, and supply the signer that is built in for a public network.
            start.Environment["OPSYNC_HTTP_LISTEN"] = _addresses[machine == "opsync-1" ? "10.0.0.5:8645" : "10.0.0.6:8645"];
            start.Environment["OPSYNC_P2P_LISTEN"] = "/ip4/127.0.0.1/tcp/0";
            start.Environment["OPSYNC_CHAINS_0_SIGNER"] = $"{_chain.OpNode.Signer}";
        }

        return Process.Start(start)!;
    }

    private void WriteScript(string path, string command)
    {
        File.WriteAllText(_temp[path], $"#!/bin/sh\n{command}\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(_temp[path], UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }
}
