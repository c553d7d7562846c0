using System.Collections.Concurrent;
using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;

namespace OpSync.Bench.Processes;

/// <summary>Latencies in milliseconds, over all pairs of a block and a client.</summary>
internal readonly record struct Percentiles(double P50, double P99, double Max);

/// <summary>The execution clients of a run. Measures the time from a block's gossip until it is each client's head.</summary>
internal sealed class FedClients : IDisposable
{
    /// <summary>Forkchoice updates that every client receives near the tip before the measurement.</summary>
    private const int WarmUpUpdates = 25;

    /// <summary>A block that has not arrived this long after the measurement counts as infinitely late.</summary>
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, BlockId> _blocks = new();
    private readonly Latencies _payloads = new(), _heads = new();
    private QuickEngine[] _engines = [];
    private int[] _updates = [];
    private BlockId _latest;
    private volatile bool _isMeasuring;

    /// <summary>True while the clients have a driver of their own, which gives them each block as it is gossiped.</summary>
    public bool HasOwnDriver { get; set; }

    /// <summary>Number of calls that all clients have received.</summary>
    public long Calls => _engines.Sum(static e => e.Calls);

    /// <summary>Records that a block is being gossiped.</summary>
    public void Sent(SampleBlock block)
    {
        _blocks[block.Facts.Hash.ToString()] = _latest = block.Facts.Id;
        foreach (QuickEngine engine in HasOwnDriver ? _engines : []) engine.SetHead(_latest);
        if (!_isMeasuring) return;
        _payloads.Begin(block.Facts.Number, _engines.Length);
        _heads.Begin(block.Facts.Number, _engines.Length);
    }

    /// <summary>Starts clients that have the latest block.</summary>
    /// <returns>Their URLs.</returns>
    public string[] Start(ulong chainId, Load load)
    {
        _updates = new int[load.Clients];
        _engines = [.. Enumerable.Range(0, load.Clients).Select(i => new QuickEngine(chainId, _latest, _blocks)
        {
            Work = TimeSpan.FromMilliseconds((double)load.Work * (i + 1) / load.Clients),
            BlockGot = parent => _payloads.End(i, _blocks.GetValueOrDefault(parent).Number + 1),
            HeadTold = head =>
            {
                if (_blocks[head].Number + 2 >= _latest.Number) _updates[i]++;   // not while it catches up
                _heads.End(i, _blocks[head].Number);
            },
        })];
        return Array.ConvertAll(_engines, static e => e.Url);
    }

    /// <summary>Waits until every client has been driven for some blocks.</summary>
    public async Task WarmUpAsync()
    {
        while (_updates.Min() < WarmUpUpdates) await Task.Delay(PollInterval);
    }

    /// <summary>Starts the measurement with the next block.</summary>
    public void Begin() => _isMeasuring = true;

    /// <summary>Waits for the blocks that are in flight, and prints the latencies.</summary>
    /// <returns>The time until a block is the head.</returns>
    public async Task<Percentiles> EndAsync()
    {
        _isMeasuring = false;
        long ended = Stopwatch.GetTimestamp();
        do await Task.Delay(PollInterval);
        while (!_heads.IsComplete && Stopwatch.GetElapsedTime(ended) < SettleTimeout);
        _payloads.Print("payload received");
        return _heads.Print("block is the head");
    }

    public void Dispose()
    {
        foreach (QuickEngine engine in _engines) engine.Dispose();
    }

    /// <summary>One sample per block and client, which is infinite until the block arrives.</summary>
    private sealed class Latencies
    {
        private readonly ConcurrentDictionary<ulong, (long At, double[] Times)> _blocks = new();

        public bool IsComplete => _blocks.Values.All(static b => b.Times.All(double.IsFinite));

        public void Begin(ulong block, int clients) =>
            _blocks[block] = (Stopwatch.GetTimestamp(), [.. Enumerable.Repeat(double.PositiveInfinity, clients)]);

        /// <summary>Records a block and the ancestors that the client skipped: one forkchoice update may cover several.</summary>
        public void End(int client, ulong block)
        {
            // The update may be for a block after the measurement.
            if (!_blocks.ContainsKey(block)) block = Math.Min(block, _blocks.Keys.DefaultIfEmpty().Max());
            while (_blocks.TryGetValue(block--, out var sent) && double.IsInfinity(sent.Times[client]))
                sent.Times[client] = Stopwatch.GetElapsedTime(sent.At).TotalMilliseconds;
        }

        public Percentiles Print(string what)
        {
            double[] times = [.. _blocks.Values.SelectMany(static b => b.Times).Order()];
            (double p50, double p99, double max) = (times[times.Length / 2], times[(int)(0.99 * times.Length)], times[^1]);
            Measurement.PrintLine($"{what}: p50 {p50:0.0} ms, p99 {p99:0.0} ms, max {max:0.0} ms, {_blocks.Count} blocks");
            double first = _blocks.Values.Select(static b => b.Times.Min()).Order().ElementAt(_blocks.Count / 2);
            Measurement.PrintLine($"{what}, first client: p50 {first:0.0} ms");
            return new Percentiles(p50, p99, max);
        }
    }
}
