using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>SIGTERM ends each server command within 10 s, whichever of its dependencies hang.</summary>
[Long]
public sealed class ShutdownTests : IAsyncDisposable
{
    private const int TimedOut = 143;
    private const string PeerId = "16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR";

    private readonly TempDirectory _temp = new();
    private readonly List<Process> _processes = [];
    private readonly List<TcpClient> _callers = [];
    private readonly HungServer _source = new(), _client = new(), _peer = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (Process process in _processes)
        {
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None);
            process.Dispose();
        }

        foreach (IDisposable socket in (IDisposable[])[.. _callers, _source, _client, _peer]) socket.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task Up_exits_successfully_although_its_source_client_and_peer_hang()
    {
        Command up = Start("up", "--config", await WriteConfigAsync());
        await up.ReadLineAsync();
        await UntilAllAreCalledAsync();

        await up.AssertStopsAsync(0);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Silo_and_gateway_exit_although_the_database_source_client_and_peer_hang()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        string[] common =
        [
            "--config", await WriteConfigAsync(), "--postgres", await postgres.CreateDatabaseAsync(),
            "--cluster-secret", ClusterSecrets.First,
        ];
        Command silo = Start(
            [
                "silo", .. common, "--cluster-address", "127.0.0.1", "--health-listen", $"127.0.0.1:{FreePort.Find()}",
                "--cluster-silo-port", $"{FreePort.Find()}", "--cluster-gateway-port", $"{FreePort.Find()}",
            ]);
        await silo.ReadLineAsync();
        Command gateway = Start(["gateway", .. common]);
        await gateway.ReadLineAsync();
        await UntilAllAreCalledAsync();
        await postgres.FreezeAsync(on: true);

        await Task.WhenAll(silo.AssertStopsAsync(TimedOut), gateway.AssertStopsAsync(0, TimedOut));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Sidecar_exits_successfully_although_its_client_gateway_and_a_caller_hang()
    {
        Command sidecar = Start(
            "sidecar", "--rpc", _client.Url, "--gateway", _source.Url, "--node", "one", "--listen", "127.0.0.1:0");
        await CallAndHangAsync(new Uri(await sidecar.ReadLineAsync()).Port, "GET /readyz HT"u8.ToArray());
        await Task.WhenAll(_client.Called, _source.Called).WaitAsync(TestTime.Max, Token);

        await sidecar.AssertStopsAsync(0);
    }

    [Full(Part.Program)]
    [Theory]
    [InlineData("serve", "--listen", "/ip4/127.0.0.1/tcp/0")]
    [InlineData("demo-peer", "--role", "Honest")]
    public async Task Block_server_exits_successfully_although_peers_hang_in_their_handshakes(params string[] command)
    {
        await DevnetStore.MakeAsync(_temp["data"]);
        Command server = Start([.. command, "--rollup", DevnetBlocks.Rollup, "--data-dir", _temp["data"]]);
        int port = int.Parse((await server.ReadLineAsync()).Split('/')[4], System.Globalization.CultureInfo.InvariantCulture);
        await CallAndHangAsync(port, [0x01]);   // the first byte of RLPx
        await CallAndHangAsync(port, [0x13]);   // the first byte of libp2p

        await server.AssertStopsAsync(0);
    }

    [Fact]
    public async Task Serve_exits_successfully_if_it_is_stopped_during_its_startup()
    {
        await DevnetStore.MakeAsync(_temp["data"]);
        string[] arguments =
            ["serve", "--listen", "/ip4/127.0.0.1/tcp/0", "--rollup", DevnetBlocks.Rollup, "--data-dir", _temp["data"]];

        int exitCode = await Cli.Program.CreateRoot().Parse(arguments).InvokeAsync(
            new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null },
            new CancellationToken(canceled: true));

        Assert.Equal(0, exitCode);
    }

    /// <summary>A read from a FIFO blocks like one from a hung disk.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Up_exits_although_a_hung_disk_blocks_its_main_thread()
    {
        Skip.UnlessLinux();
        string pipe = _temp["opsync.json"];
        await Process.RunAsync("mkfifo", [pipe], cancellationToken: Token);
        Command up = Start("up", "--config", pipe);

        // Opening completes once the process has opened the other end.
        await using FileStream writer = await Task.Run(
            () => new FileStream(pipe, FileMode.Open, FileAccess.Write, FileShare.ReadWrite)).WaitAsync(TestTime.Max, Token);

        await up.AssertStopsAsync(TimedOut);
    }

    private async Task<string> WriteConfigAsync()
    {
        await File.WriteAllTextAsync(_temp["jwt.hex"], new string('1', 64), Token);
        await File.WriteAllTextAsync(_temp["opsync.json"], $$"""
            {
              "dataDir": "data", "p2p": { "listen": "none" }, "http": { "listen": "127.0.0.1:{{FreePort.Find()}}" },
              "nodes": [ { "name": "one", "engine": "{{_client.Url}}", "jwtSecret": "jwt.hex" } ],
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "source": "{{_source.Url}}",
                            "signer": "0x{{new string('1', 40)}}",
                            "peers": "/ip4/127.0.0.1/tcp/{{_peer.Port}}/p2p/{{PeerId}}" } ]
            }
            """, Token);
        return _temp["opsync.json"];
    }

    private Task UntilAllAreCalledAsync() =>
        Task.WhenAll(_source.Called, _client.Called, _peer.Called).WaitAsync(TestTime.Max, Token);

    private async Task CallAndHangAsync(int port, byte[] start)
    {
        TcpClient caller = new();
        _callers.Add(caller);
        await caller.ConnectAsync(IPAddress.Loopback, port, Token);
        await caller.GetStream().WriteAsync(start, Token);
    }

    private Command Start(params string[] arguments)
    {
        Process process = Opsync.Start(arguments);
        _processes.Add(process);
        return new Command(arguments[0], process);
    }

    private sealed class Command(string name, Process process)
    {
        private readonly Task<string> _errors = process.StandardError.ReadToEndAsync();

        public async Task<string> ReadLineAsync() => await process.StandardOutput.ReadLineAsync().WaitAsync(TestTime.Max, Token)
            ?? throw new InvalidOperationException($"{name} has exited: {await _errors}");

        public async Task AssertStopsAsync(params int[] exitCodes)
        {
            await Opsync.SignalAsync(process, PosixSignal.SIGTERM);
            long signaledAt = Stopwatch.GetTimestamp();
            await process.WaitForExitAsync(Token).WaitAsync(TestTime.Deadline(10), Token);
            TimeSpan elapsed = Stopwatch.GetElapsedTime(signaledAt);
            string result = $"{name} exited with {process.ExitCode} after {elapsed.TotalSeconds:F2} s";
            TestContext.Current.TestOutputHelper!.WriteLine(result);
            Assert.True(exitCodes.Contains(process.ExitCode), $"{result}:\n{await _errors}");
        }
    }

    /// <summary>Accepts connections, and never responds.</summary>
    private sealed class HungServer : IDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
        private Socket? _accepted;

        public HungServer()
        {
            _listener.Start();
            Called = AcceptAsync();
        }

        /// <summary>Completes at the first connection. Later ones stay in the listen backlog.</summary>
        public Task Called { get; }

        public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

        public string Url => $"http://127.0.0.1:{Port}";

        public void Dispose()
        {
            _listener.Dispose();
            _accepted?.Dispose();
        }

        private async Task AcceptAsync() => _accepted = await _listener.AcceptSocketAsync();
    }
}
