using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.TestKit;

namespace OpSync.Bench.Gossip;

/// <summary>Execution clients that the measured process feeds, and how soon after its gossip each of them has a block, and has it
/// as its head.</summary>
internal sealed class FedClients : IDisposable
{
    private readonly ConcurrentDictionary<string, BlockId> _blocks = new();
    private readonly Lags _got = new(), _heads = new();
    private QuickEngine[] _engines = [];
    private BlockId _newest;

    /// <summary>A block is sent now.</summary>
    public void Sent(SampleBlock block)
    {
        _got.Begin(block.Facts.ParentHash.ToString());   // a client tells the parent of what it got
        _heads.Begin(block.Facts.Hash.ToString());
        _blocks[block.Facts.Hash.ToString()] = _newest = block.Facts.Id;
    }

    /// <summary>Starts clients that have the newest block.</summary>
    /// <returns>Their URLs.</returns>
    public string[] Start(ulong chainId, Load load)
    {
        _engines = [.. Enumerable.Range(1, load.Clients).Select(i => new QuickEngine(chainId, _newest, _blocks)
        {
            Work = TimeSpan.FromMilliseconds((double)load.Work * i / load.Clients),
            BlockGot = _got.End,
            HeadTold = _heads.End,
        })];
        return Array.ConvertAll(_engines, static e => e.Url);
    }

    /// <summary>From now on it counts.</summary>
    public void Begin()
    {
        _got.Clear();
        _heads.Clear();
    }

    public void Print()
    {
        _got.Print($"{_engines.Length} clients have a block after", _engines.Length);
        _heads.Print("it is their head after", _engines.Length);
    }

    public void Dispose()
    {
        foreach (QuickEngine engine in _engines) engine.Dispose();
    }

    /// <summary>Times from the gossip of each block until something has happened at each client.</summary>
    private sealed class Lags
    {
        private readonly ConcurrentDictionary<string, (long At, ConcurrentQueue<double> Times)> _blocks = new();

        public void Begin(string block) => _blocks[block] = (Stopwatch.GetTimestamp(), []);

        public void End(string block)
        {
            if (_blocks.TryGetValue(block, out (long At, ConcurrentQueue<double> Times) sent))
                sent.Times.Enqueue(Stopwatch.GetElapsedTime(sent.At).TotalMilliseconds);
        }

        public void Clear() => _blocks.Clear();

        /// <summary>Medians over all blocks: when half of the clients were there, and when the last one was.</summary>
        public void Print(string what, int clients)
        {
            double[][] times = [
                .. _blocks.Values.Select(static b => b.Times.Order().ToArray()).Where(t => t.Length >= clients && t.Length > 0),
            ];
            if (times.Length == 0) return;
            string Median(Func<double[], double> of) => string.Create(
                CultureInfo.InvariantCulture, $"{times.Select(of).Order().ElementAt(times.Length / 2):0.0} ms");
            Console.WriteLine(
                $"{what}: first {Median(static t => t[0])}, half {Median(static t => t[t.Length / 2])}, "
                    + $"last {Median(static t => t[^1])}; {times.Length} of {_blocks.Count} blocks");
        }
    }
}
