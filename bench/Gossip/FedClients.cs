using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.TestKit;

namespace OpSync.Bench.Gossip;

/// <summary>The execution clients of a run. Measures the time from a block's gossip until it is each client's head.</summary>
internal sealed class FedClients : IDisposable
{
    /// <summary>Blocks that are younger at the end of a run are left out, because they may still be on their way.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, BlockId> _blocks = new();
    private readonly Latencies _payloads = new(), _heads = new();
    private QuickEngine[] _engines = [];
    private BlockId _latest;

    /// <summary>True while the clients have a driver of their own, which gives them each block as it is gossiped.</summary>
    public bool HasOwnDriver { get; set; }

    /// <summary>Records that a block is being gossiped.</summary>
    public void Sent(SampleBlock block)
    {
        _payloads.Begin(block.Facts.Number);
        _heads.Begin(block.Facts.Number);
        _blocks[block.Facts.Hash.ToString()] = _latest = block.Facts.Id;
        foreach (QuickEngine engine in HasOwnDriver ? _engines : []) engine.SetHead(_latest);
    }

    /// <summary>Starts clients that have the latest block.</summary>
    /// <returns>Their URLs.</returns>
    public string[] Start(ulong chainId, Load load)
    {
        _engines = [.. Enumerable.Range(0, load.Clients).Select(i => new QuickEngine(chainId, _latest, _blocks)
        {
            Work = TimeSpan.FromMilliseconds((double)load.Work * (i + 1) / load.Clients),
            BlockGot = parent => _payloads.End(i, _blocks.GetValueOrDefault(parent).Number + 1),
            HeadTold = head => _heads.End(i, _blocks[head].Number),
        })];
        return Array.ConvertAll(_engines, static e => e.Url);
    }

    /// <summary>Starts the measurement.</summary>
    public void Begin()
    {
        _payloads.Clear();
        _heads.Clear();
    }

    public void Print()
    {
        _payloads.Print("payload received", _engines.Length);
        _heads.Print("block is the head", _engines.Length);
    }

    public void Dispose()
    {
        foreach (QuickEngine engine in _engines) engine.Dispose();
    }

    /// <summary>One sample per block and client.</summary>
    private sealed class Latencies
    {
        private readonly ConcurrentDictionary<ulong, (long At, ConcurrentDictionary<int, double> Times)> _blocks = new();

        public void Begin(ulong block) => _blocks[block] = (Stopwatch.GetTimestamp(), []);

        /// <summary>Records a block and the ancestors that the client skipped: one forkchoice update may cover several.</summary>
        public void End(int client, ulong block)
        {
            while (_blocks.TryGetValue(block--, out var sent))
            {
                if (!sent.Times.TryAdd(client, Stopwatch.GetElapsedTime(sent.At).TotalMilliseconds)) break;
            }
        }

        public void Clear() => _blocks.Clear();

        /// <summary>Prints percentiles over all samples. A block that never reached a client counts as infinitely late.</summary>
        public void Print(string what, int clients)
        {
            double[] times =
            [
                .. _blocks.Values.Where(static b => Stopwatch.GetElapsedTime(b.At) >= SettleTime).SelectMany(
                    b => Enumerable.Range(0, clients).Select(c => b.Times.GetValueOrDefault(c, double.PositiveInfinity))).Order(),
            ];
            if (times.Length == 0) return;
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{what}: p50 {times[times.Length / 2]:0.0} ms, p99 {times[(int)(0.99 * times.Length)]:0.0} ms, "
                    + $"max {times[^1]:0.0} ms; {clients} clients, {times.Length / clients} blocks"));
        }
    }
}
