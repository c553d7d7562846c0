using System.Collections.Concurrent;
using System.Diagnostics;
using OpSync.Codec.Primitives;

namespace OpSync.Bench.Processes.CatchUp;

/// <summary>The clients of a catch-up run. Measures the delay of the one at the tip.</summary>
internal sealed class LaggingFleet : IDisposable
{
    private readonly ConcurrentDictionary<string, BlockId> _blocks;
    private readonly ConcurrentDictionary<ulong, long> _gossipedAt = new();
    private readonly LaggingClients _lagging = new();
    private readonly QuickEngine _atTip;
    private readonly Lock _lock = new();
    private volatile bool _isStarted;
    private ulong _latest;
    private ulong _tipHead;
    private double _worstDelay;

    /// <param name="stored">The stored blocks, from height 1.</param>
    public LaggingFleet(ulong chainId, CatchUpLoad load, IReadOnlyList<BlockId> stored)
    {
        _blocks = new ConcurrentDictionary<string, BlockId>(stored.ToDictionary(static b => b.Hash.ToString()));
        _latest = load.Stored;
        _tipHead = load.Stored;
        _atTip = new QuickEngine(chainId, stored[^1], _blocks) { HeadTold = OnTipHead };
        foreach (BlockId block in stored) _lagging.AddBlock(block);
        IEnumerable<ulong> heads = Enumerable.Range(0, load.Clients).Select(load.HeadOf);
        Clients = [.. heads.Select(head => (_lagging.AddClient(head, load.Work), head)), (_atTip.Url, load.Stored)];
    }

    /// <summary>Each client's URL and initial head. The last one is at the tip.</summary>
    public IReadOnlyList<(string Url, ulong Head)> Clients { get; }

    /// <summary>True once every lagging client holds a payload, and the other one follows gossip.</summary>
    public bool IsReady => _tipHead == _latest && _gossipedAt.Count > 1 && _lagging.GetStatus().HavePayloads;

    public bool IsCaughtUp => _lagging.GetStatus().LowestHead + 1 >= _latest;

    /// <summary>Number of payloads that the lagging clients have executed.</summary>
    public long Payloads => _lagging.GetStatus().Payloads;

    /// <summary>The longest time from a block's gossip until it was the head of the client at the tip, in milliseconds.</summary>
    public double WorstTipDelay => Volatile.Read(ref _worstDelay);

    public void Start()
    {
        _isStarted = true;
        _lagging.Start();
    }

    /// <summary>Records that a block is being gossiped.</summary>
    public void OnGossiped(BlockId block)
    {
        _blocks[block.Hash.ToString()] = block;
        _lagging.AddBlock(block);
        _gossipedAt[block.Number] = _isStarted ? Stopwatch.GetTimestamp() : 0;
        _latest = block.Number;
    }

    public void Dispose()
    {
        _atTip.Dispose();
        _lagging.Dispose();
    }

    private void OnTipHead(string hash)
    {
        lock (_lock)
        {
            // One forkchoice update may cover several blocks.
            while (_tipHead < _blocks[hash].Number)
            {
                long gossipedAt = _gossipedAt[++_tipHead];
                if (gossipedAt != 0) _worstDelay = Math.Max(_worstDelay, Stopwatch.GetElapsedTime(gossipedAt).TotalMilliseconds);
            }
        }
    }
}
