using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>Provides the sync target for a silo's nodes. They share it until the chain's heads change.</summary>
public sealed class SyncTargetWatcher(IGrainFactory grains, INodeLinks links, TimeProvider time)
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(1);

    /// <summary>Maximum age of a shared target. Some changes, such as a failing source, do not wake the waiters.</summary>
    private static readonly TimeSpan TargetAgeMax = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<ulong, ChainWatcher> _chains = new();

    /// <summary>
    /// Returns the head grain's current report and the sync target in the store, which is null if nothing is stored.
    /// </summary>
    public Task<(HeadsReport Heads, NodeSyncTarget? Tip)> FindAsync(ulong chainId) => GetWatcher(chainId).FindAsync();

    /// <summary>Returns the latest report that any node of this silo received, so that all show their lag against it.</summary>
    public HeadsReport? Latest(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Latest;

    /// <summary>Updates <see cref="Latest"/> unless it was requested within the last second.</summary>
    public Task RefreshAsync(ulong chainId) => GetWatcher(chainId).RefreshAsync();

    /// <summary>Waits until the chain's heads change or the timeout elapses.</summary>
    /// <param name="after">Sequence number of the last known report.</param>
    public async Task WaitAsync(ulong chainId, long after, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            await GetWatcher(chainId).WaitAsync(after).WaitAsync(timeout, time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // No update within the timeout.
        }
    }

    private ChainWatcher GetWatcher(ulong chainId) =>
        _chains.GetOrAdd(chainId, id => new ChainWatcher(id, grains.GetHeads(id), links, time));

    private sealed class ChainWatcher(ulong id, IHeadGrain heads, INodeLinks links, TimeProvider time)
    {
        private readonly Lock _lock = new();
        private (long After, Task Update) _waiting = (-1, Task.CompletedTask);
        private Task<(HeadsReport, NodeSyncTarget?)>? _target;
        private (Task Update, long Since) _expiry = (Task.CompletedTask, 0);
        private long _requestedAt;
        private BlockId? _aboveGap;

        public HeadsReport? Latest { get; private set; }

        public Task<(HeadsReport, NodeSyncTarget?)> FindAsync()
        {
            lock (_lock)
            {
                bool isExpired = _expiry.Update.IsCompleted || time.GetElapsedTime(_expiry.Since) >= TargetAgeMax;
                return _target is null || (_target.IsCompleted && isExpired) ? _target = Task.Run(LoadAsync) : _target;
            }
        }

        public Task RefreshAsync() =>
            time.GetElapsedTime(Volatile.Read(ref _requestedAt)) < RefreshInterval ? Task.CompletedTask : GetReportAsync();

        public Task WaitAsync(long after)
        {
            lock (_lock)
            {
                if (_waiting.After != after || _waiting.Update.IsCompleted)
                    _waiting = (after, Task.Run(() => heads.Wait(after, WaitMax)));
                return _waiting.Update;
            }
        }

        private async Task<(HeadsReport, NodeSyncTarget?)> LoadAsync()
        {
            long began = time.GetTimestamp();
            HeadsReport report = await GetReportAsync().ConfigureAwait(false);
            NodeSyncTarget? target = report.IsUnsure ? null : await FindTargetAsync(report).ConfigureAwait(false);
            Task update = WaitAsync(report.Sequence);
            update.Ignore();
            lock (_lock) _expiry = (update, began);
            return (report, target);
        }

        private async Task<NodeSyncTarget?> FindTargetAsync(HeadsReport now)
        {
            // A head that the trusted source reported earlier may have been reorged out. While the source is unresponsive or
            // reports no safe head, the safe head is unknown.
            BlockId? safe = now.Source?.Safe == now.Safe?.Id ? now.Safe?.Id : null;
            BlockId? finalized = now.Source is { Problem: null } ? now.Finalized?.Id : null;
            NodeSyncTarget? found = await links.FindTipAsync(id, now.Stored, safe, finalized, default).ConfigureAwait(false);
            if (found is not { } tip) return null;

            // The chain's head may not be stored yet, in which case the previous one still serves.
            _aboveGap = await ConfirmAsync(now.Unsafe?.Id).ConfigureAwait(false)
                ?? await ConfirmAsync(_aboveGap).ConfigureAwait(false);
            return tip with { AboveGap = _aboveGap };

            async Task<BlockId?> ConfirmAsync(BlockId? head) =>
                head is { } block && block.Number > tip.Top.Number && block.Number <= now.Unsafe?.Id.Number
                    && (await links.FindTipAsync(id, tip, block.Number, default).ConfigureAwait(false))?.Top == block
                    ? head : null;
        }

        private async Task<HeadsReport> GetReportAsync()
        {
            Volatile.Write(ref _requestedAt, time.GetTimestamp());
            return Latest = await heads.GetReport().ConfigureAwait(false);
        }
    }
}
