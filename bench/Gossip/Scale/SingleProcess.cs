using System.Text.Json.Nodes;
using OpSync.TestKit;

namespace OpSync.Bench.Gossip.Scale;

/// <summary><c>opsync up</c> with SQLite and one chain, without rate limits.</summary>
internal sealed class SingleProcess : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly ChildProcess _process;

    public SingleProcess(string program, JsonObject chain, string[]? flags = null, (string, string)[]? variables = null)
    {
        string address = $"127.0.0.1:{FreePort.Find()}";
        File.WriteAllText(_directory["opsync.json"], new JsonObject { ["chains"] = new JsonArray(chain) }.ToJsonString());
        string[] arguments =
        [
            "up", "--config", _directory["opsync.json"], "--data-dir", _directory["data"], "--log-level", "warning",
            "--http-listen", address, "--p2p-listen", $"/ip4/127.0.0.1/tcp/{FreePort.Find()}",
            "--p2p-peer-rate", ScaleComparison.RateMax, "--fetch-endpoint-rate", ScaleComparison.RateMax,
            .. GatewayClient.TokenFlags, .. flags ?? [],
        ];
        _process = new ChildProcess(program, arguments, variables ?? []);
        Gateway = new GatewayClient(new Uri($"http://{address}"));
    }

    public GatewayClient Gateway { get; }

    public ChildProcess Process => _process;

    public TimeSpan ProcessorTime => _process.ProcessorTime;

    /// <summary>Waits for the start, and backfills a first range so that the runtime optimizes that code.</summary>
    public async Task WarmUpAsync(BlockRange range)
    {
        await WaitForStartAsync();
        await Gateway.BackfillAsync(range);
    }

    public async Task WaitForStartAsync()
    {
        if (await _process.Output.ReadLineAsync().WaitAsync(MeasuredProcess.PhaseTimeout) is null)
            throw new IOException("OpSync exited during its start.");
    }

    public void Dispose()
    {
        Gateway.Dispose();
        _process.Dispose();
        _directory.Dispose();
    }
}
