using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>How far the nodes of a silo can be brought. Asked once for all nodes of a chain that ask at the same time.</summary>
public sealed class SyncTargetWatcher(IGrainFactory grains, INodeLinks links, TimeProvider time)
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<ulong, ChainWatcher> _chains = new();

    /// <summary>What the chain's head grain says now, and how far the store goes: null if nothing is
    /// stored.</summary>
    public Task<(HeadsReport Heads, NodeSyncTarget? Tip)> FindAsync(ulong chainId) => GetWatcher(chainId).Tip.RequestAsync();

    /// <summary>Waits until the chain has newer news, or until the time is over.</summary>
    /// <param name="after">Sequence of the last ones.</param>
    public async Task WaitAsync(ulong chainId, long after, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            await GetWatcher(chainId).WaitAsync(after).WaitAsync(timeout, time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // No news.
        }
    }

    private ChainWatcher GetWatcher(ulong chainId) => _chains.GetOrAdd(chainId, id => new ChainWatcher(id, grains.GetHeads(id), links));

    private sealed class ChainWatcher
    {
        private readonly IHeadGrain _heads;
        private readonly Lock _lock = new();
        private (long After, Task News) _waiting = (-1, Task.CompletedTask);

        public ChainWatcher(ulong id, IHeadGrain heads, INodeLinks links)
        {
            _heads = heads;
            Tip = new RequestCoalescer<(HeadsReport, NodeSyncTarget?)>(async () =>
            {
                // What the trusted source said a moment ago may be dead by now. While it is silent, or names no safe head, nobody
                // knows.
                HeadsReport now = await heads.GetReport().ConfigureAwait(false);
                if (now.IsUnsure) return (now, null);
                BlockId? safe = now.Source?.Safe == now.Safe?.Id ? now.Safe?.Id : null;
                BlockId? finalized = now.Source is { Problem: null } ? now.Finalized?.Id : null;
                return (now, await links.FindTipAsync(id, now.Stored, safe, finalized, default).ConfigureAwait(false));
            });
        }

        public RequestCoalescer<(HeadsReport, NodeSyncTarget?)> Tip { get; }

        public Task WaitAsync(long after)
        {
            lock (_lock)
            {
                if (_waiting.After != after || _waiting.News.IsCompleted)
                    _waiting = (after, Task.Run(() => _heads.Wait(after, WaitMax)));
                return _waiting.News;
            }
        }
    }
}
