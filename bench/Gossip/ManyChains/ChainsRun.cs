using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using static OpSync.Bench.Gossip.Measurement;

namespace OpSync.Bench.Gossip.ManyChains;

/// <param name="Statements">Top-level SQL statements per block.</param>
/// <param name="Writes">Statements per block that insert blocks.</param>
/// <param name="Cpu">Processor time of each silo per block, in milliseconds.</param>
/// <param name="PostgresCpu">Processor time of the database server per block, in milliseconds.</param>
/// <param name="PeakMemory">The highest resident memory of a silo, in MiB.</param>
internal sealed record ChainsResult(double Statements, double Writes, double[] Cpu, double PostgresCpu, long PeakMemory);

/// <summary>One run of silo processes on their own PostgreSQL server. This process hosts the chains and their clients.</summary>
internal sealed class ChainsRun(ChainsLoad load, string program) : IAsyncDisposable
{
    /// <summary>Statements that are rarer than this per block are left out of the breakdown.</summary>
    private const double PrintedMin = 0.1;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Time after the last silo has joined in which grains and nodes move to it.</summary>
    private static readonly TimeSpan RebalanceTime = TimeSpan.FromSeconds(30);

    private readonly TempDirectory _directory = new();
    private readonly List<DrivenChain> _chains = [];
    private readonly List<ChildProcess> _silos = [];
    private PostgresServer? _postgres;

    private long Blocks => _chains.Sum(static c => (long)c.Head);

    /// <exception cref="IOException">A silo exited, or did not keep all clients at the tip.</exception>
    public async Task<ChainsResult> MeasureAsync(int silos)
    {
        _postgres = await PostgresServer.StartAsync(countsStatements: true);
        string database = await _postgres.CreateDatabaseAsync();
        for (int i = 0; i < load.Chains; i++) _chains.Add(await DrivenChain.StartAsync(_directory.Path, i, load.BlockSeconds));
        await WriteConfigAsync(database);

        long started = Stopwatch.GetTimestamp();
        for (int i = 0; i < silos; i++) await StartSiloAsync(i);
        Task rebalanced = silos > 1 ? Task.Delay(RebalanceTime) : Task.CompletedTask;
        while (!rebalanced.IsCompleted || !_chains.All(static c => c.IsAtTip && c.IsFinalizing))
        {
            if (Stopwatch.GetElapsedTime(started) > StartTimeout) throw new IOException($"The start timed out: {Describe()}.");
            await WaitAsync();
        }

        PrintLine($"All clients are at the tip and finalize after {Stopwatch.GetElapsedTime(started).TotalSeconds:0} s.");
        await using StatementCounter counter = new(database);
        await counter.ResetAsync();
        long blocksBefore = Blocks;
        TimeSpan[] before = [.. _silos.Select(static s => s.ProcessorTime)];
        TimeSpan postgresBefore = PostgresCpu.Read(_postgres);
        Task measured = Task.Delay(TimeSpan.FromSeconds(load.Seconds));
        while (!measured.IsCompleted)
        {
            if (!_chains.All(static c => c.IsAtTip)) throw new IOException($"Invalid run: {Describe()}.");
            await WaitAsync();
        }

        double blocks = Blocks - blocksBefore;
        double[] cpu = [.. _silos.Select((silo, i) => (silo.ProcessorTime - before[i]).TotalMilliseconds / blocks)];
        double postgresCpu = (PostgresCpu.Read(_postgres) - postgresBefore).TotalMilliseconds / blocks;
        List<(string Sql, long Calls)> statements = await counter.ReadAsync();
        PrintLine($"{blocks} blocks; {Describe()}. Statements per block:");
        foreach ((string sql, long calls) in statements.Where(s => s.Calls / blocks >= PrintedMin))
        {
            PrintLine($"{calls / blocks,7:0.00}  {sql[..Math.Min(sql.Length, 120)]}");
        }

        long writes = statements.Where(static s => s.Sql.Contains("INSERT INTO opsync_blocks ", StringComparison.Ordinal))
            .Sum(static s => s.Calls);
        return new ChainsResult(
            statements.Sum(static s => s.Calls) / blocks, writes / blocks, cpu, postgresCpu,
            _silos.Max(static s => s.Memory.Peak));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess silo in _silos) silo.Dispose();
        foreach (DrivenChain chain in _chains) await chain.DisposeAsync();
        if (_postgres is not null) await _postgres.DisposeAsync();
        _directory.Dispose();
    }

    private string Describe() => $"of {_chains.Count} chains, {_chains.Count(static c => c.IsAtTip)} are at the tip, "
        + $"and {_chains.Count(static c => c.IsFinalizing)} finalize";

    private Task WaitAsync() =>
        _silos.Exists(static s => s.HasExited) ? throw new IOException("A silo exited.") : Task.Delay(PollInterval);

    private async Task WriteConfigAsync(string database)
    {
        await File.WriteAllTextAsync(_directory["jwt.hex"], new string('7', 64));
        JsonObject config = new()
        {
            ["postgres"] = database,
            ["cluster"] = new JsonObject { ["secret"] = new string('7', 64) },
            ["chains"] = new JsonArray([.. _chains.Select(static c => c.ToChainSettings())]),
            ["nodes"] = new JsonArray([.. _chains.SelectMany(static c => c.ToNodeSettings("jwt.hex"))]),
        };
        await File.WriteAllTextAsync(_directory["opsync.json"], config.ToJsonString());
    }

    private async Task StartSiloAsync(int index)
    {
        string[] arguments =
        [
            "silo", "--config", _directory["opsync.json"], "--data-dir", _directory[$"silo-{index}"], "--log-level", "error",
            "--cluster-silo-name", $"silo-{index}", "--cluster-address", "127.0.0.1",
            "--cluster-silo-port", $"{FreePort.Find()}", "--cluster-gateway-port", $"{FreePort.Find()}",
            "--health-listen", $"127.0.0.1:{FreePort.Find()}", "--p2p-listen", $"/ip4/127.0.0.1/tcp/{FreePort.Find()}",
        ];

        // In a container, .NET limits its heap to 75% of the memory.
        long bytes = (long)load.ContainerMib << 20;
        (string, string)[] limits =
            bytes == 0 ? [] : [("DOTNET_GCTotalPhysicalMemory", $"{bytes:x}"), ("DOTNET_GCHeapHardLimit", $"{bytes * 3 / 4:x}")];
        ChildProcess silo = new(program, arguments, limits);
        _silos.Add(silo);
        if (await silo.Output.ReadLineAsync() is null) throw new IOException($"Silo {index} exited during its start.");
    }
}
