using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.Bench.Processes.ManyChains;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary><c>opsync up</c> with SQLite, and without rate limits unless it has the default settings.</summary>
internal sealed class SingleProcess : IDisposable
{
    private const string JwtFile = "jwt.hex";

    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MeasuredTime = TimeSpan.FromSeconds(3);

    private static readonly string[] WithoutRateLimits =
        ["--p2p-peer-rate", ScaleComparison.RateMax, "--fetch-endpoint-rate", ScaleComparison.RateMax];

    private readonly TempDirectory _directory = new();
    private readonly ChildProcess _process;

    public SingleProcess(string program, JsonObject chain, string[]? flags = null, (string, string)[]? variables = null)
        : this(program, [chain.DeepClone()], nodes: [], [.. WithoutRateLimits, .. flags ?? []], variables ?? [])
    {
    }

    /// <summary>Starts a process that follows a live chain and drives its clients.</summary>
    public SingleProcess(string program, DrivenChain live, params JsonObject[] otherChains)
        : this(
            program, [live.ToChainSettings(), .. otherChains.Select(static c => c.DeepClone())],
            [.. live.ToNodeSettings(JwtFile)], WithoutRateLimits, variables: [])
    {
    }

    private SingleProcess(string program, JsonNode[] chains, JsonNode[] nodes, string[] flags, (string, string)[] variables)
    {
        string address = $"127.0.0.1:{FreePort.Find()}";
        JsonObject config = new() { ["chains"] = new JsonArray(chains), ["nodes"] = new JsonArray(nodes) };
        File.WriteAllText(_directory["opsync.json"], config.ToJsonString());
        File.WriteAllText(_directory[JwtFile], new string('7', 64));
        string[] arguments =
        [
            "up", "--config", _directory["opsync.json"], "--data-dir", _directory["data"], "--log-level", "warning",
            "--http-listen", address, "--p2p-listen", $"/ip4/127.0.0.1/tcp/{FreePort.Find()}",
            .. GatewayClient.TokenFlags, .. flags,
        ];
        _process = new ChildProcess(program, arguments, variables);
        Gateway = new GatewayClient(new Uri($"http://{address}"));
    }

    public GatewayClient Gateway { get; }

    public ChildProcess Process => _process;

    public TimeSpan ProcessorTime => _process.ProcessorTime;

    public static SingleProcess WithDefaults(string program, JsonObject chain, params (string, string)[] variables) =>
        new(program, [chain.DeepClone()], nodes: [], flags: [], variables);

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

    /// <summary>Returns the processor time per block in milliseconds, over repeated reads of a range after a warm-up.</summary>
    public async Task<double> MeasureCpuAsync(BlockRange range, Func<Task> read)
    {
        await read();
        await RepeatAsync(read, WarmUpTime);
        TimeSpan before = ProcessorTime;
        int passes = await RepeatAsync(read, MeasuredTime);
        return (ProcessorTime - before).TotalMilliseconds / passes / range.Count;
    }

    public void Dispose()
    {
        Gateway.Dispose();
        _process.Dispose();
        _directory.Dispose();
    }

    private static async Task<int> RepeatAsync(Func<Task> read, TimeSpan duration)
    {
        int passes = 0;
        for (long started = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(started) < duration; passes++) await read();
        return passes;
    }
}
