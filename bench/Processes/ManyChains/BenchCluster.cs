using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.ManyChains;

/// <summary>Silo processes on their own PostgreSQL server. This process hosts the chains and their clients.</summary>
internal sealed class BenchCluster(string program, PostgresServer postgres) : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    private readonly TempDirectory _directory = new();
    private readonly ConcurrentQueue<string> _warnings = new();
    private readonly List<Func<ChildProcess>> _siloFactories = [];
    private string[] _siloFlags = [];
    private (string, string)[] _siloLimits = [];

    /// <summary>Environment variables of each silo.</summary>
    public (string, string)[] SiloVariables { get; init; } = [];

    public List<DrivenChain> Chains { get; } = [];

    public List<ChildProcess> Silos { get; } = [];

    public ChildProcess? Gateway { get; private set; }

    public string Database => postgres.ConnectionString;

    public TimeSpan SiloTime => Silos.Aggregate(TimeSpan.Zero, static (sum, silo) => sum + silo.ProcessorTime);

    public TimeSpan PostgresTime => PostgresCpu.Read(postgres);

    public long Blocks => Chains.Sum(static c => (long)c.Head);

    /// <summary>Number of warnings and errors that the silos and the gateway have logged.</summary>
    public int Warnings => _warnings.Count;

    public async Task<DrivenChain> AddChainAsync(DrivenChainOptions options)
    {
        Chains.Add(await DrivenChain.StartAsync(_directory.Path, options));
        return Chains[^1];
    }

    /// <param name="containerMib">Memory of the container whose limits the runtime applies to each silo; 0 for none.</param>
    public async Task StartSilosAsync(int count, IEnumerable<JsonNode> chains, int containerMib, params string[] flags)
    {
        await File.WriteAllTextAsync(_directory["jwt.hex"], new string('7', 64));
        JsonObject config = new()
        {
            ["postgres"] = Database,
            ["log"] = new JsonObject { ["level"] = "warning" },
            ["cluster"] = new JsonObject { ["secret"] = new string('7', 64), ["address"] = "127.0.0.1" },
            ["chains"] = new JsonArray([.. chains]),
            ["nodes"] = new JsonArray([.. Chains.SelectMany(static c => c.ToNodeSettings("jwt.hex"))]),
        };
        await File.WriteAllTextAsync(_directory["opsync.json"], config.ToJsonString());

        // In a container, .NET limits its heap to 75% of the memory.
        long bytes = (long)containerMib << 20;
        _siloLimits =
            bytes == 0 ? [] : [("DOTNET_GCTotalPhysicalMemory", $"{bytes:x}"), ("DOTNET_GCHeapHardLimit", $"{bytes * 3 / 4:x}")];
        _siloFlags = flags;
        for (int i = 0; i < count; i++) await AddSiloAsync();
    }

    /// <summary>Starts another silo with the settings of <see cref="StartSilosAsync"/>.</summary>
    public async Task AddSiloAsync()
    {
        string name = $"silo-{Silos.Count}";
        string[] arguments =
        [
            "silo", "--config", _directory["opsync.json"], "--data-dir", _directory[name],
            "--cluster-silo-name", name, "--cluster-silo-port", $"{FreePort.Find()}",
            "--cluster-gateway-port", $"{FreePort.Find()}", "--health-listen", $"127.0.0.1:{FreePort.Find()}",
            "--p2p-listen", $"/ip4/127.0.0.1/tcp/{FreePort.Find()}", .. _siloFlags,
        ];
        _siloFactories.Add(() => new ChildProcess(program, arguments, _warnings.Enqueue, [.. _siloLimits, .. SiloVariables]));
        Silos.Add(_siloFactories[^1]());
        await WaitUntilReadyAsync(Silos[^1]);
    }

    /// <summary>Stops a silo gracefully, and starts it again with the same name and ports.</summary>
    public async Task RestartSiloAsync(int index)
    {
        await Silos[index].TerminateAsync();
        using ChildProcess stopped = Silos[index];
        Silos[index] = _siloFactories[index]();
        await WaitUntilReadyAsync(Silos[index]);
    }

    public async Task<Uri> StartGatewayAsync(params string[] flags)
    {
        string address = $"127.0.0.1:{FreePort.Find()}";
        string[] arguments = ["gateway", "--config", _directory["opsync.json"], "--http-listen", address, .. flags];
        Gateway = new ChildProcess(program, arguments, _warnings.Enqueue, []);
        await WaitUntilReadyAsync(Gateway);
        return new Uri($"http://{address}");
    }

    /// <exception cref="IOException">A silo exited, or the wait timed out.</exception>
    public async Task WaitForChainsAsync(Func<DrivenChain, bool> condition)
    {
        long started = Stopwatch.GetTimestamp();
        while (!Chains.All(condition))
        {
            if (Stopwatch.GetElapsedTime(started) > StartTimeout) throw new IOException($"The start timed out: {Describe()}.");
            await PollAsync();
        }
    }

    /// <exception cref="IOException">A silo exited.</exception>
    public Task PollAsync() =>
        Silos.Exists(static s => s.HasExited) ? throw new IOException("A silo exited.") : Task.Delay(PollInterval);

    public string Describe() => $"of {Chains.Count} chains, {Chains.Count(static c => c.IsAtTip)} are at the tip, "
        + $"and {Chains.Count(static c => c.IsFinalizing)} finalize";

    public async ValueTask DisposeAsync()
    {
        PrintWarnings();
        Gateway?.Dispose();
        foreach (ChildProcess silo in Silos) silo.Dispose();
        await Task.WhenAll(Chains.Select(static c => c.DisposeAsync().AsTask()));
        await postgres.DisposeAsync();
        _directory.Dispose();
    }

    /// <summary>Prints one line of each kind. Lines of a kind start with the same letters, and differ in numbers.</summary>
    private void PrintWarnings()
    {
        var kinds = _warnings.GroupBy(static line => string.Concat(line.Where(static c => c is > 'f' and <= 'z').Take(50)));
        foreach (IGrouping<string, string> kind in kinds.OrderByDescending(static k => k.Count()).Take(20))
        {
            PrintLine($"{kind.Count(),6} x {string.Concat(kind.First().Take(320))}");
        }
    }

    private async Task WaitUntilReadyAsync(ChildProcess process)
    {
        string? address = await process.Output.ReadLineAsync().WaitAsync(StartTimeout);
        if (address is null) throw new IOException($"A process exited during its start: {_warnings.LastOrDefault()}");
    }
}
