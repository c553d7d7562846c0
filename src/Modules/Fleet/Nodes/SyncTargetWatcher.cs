using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Grains;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.Tip;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Provides the sync target for a silo's nodes from memory, so that no node waits for a grain or the store.</summary>
/// <remarks>
/// One background loop per chain polls the head grain. It checks the heads against the store only if the grain has not.
/// </remarks>
internal sealed class SyncTargetWatcher(
    IGrainFactory grains, INodeLinks links, TimeProvider time, ILogger<SyncTargetWatcher>? log = null,
    BackgroundScheduler? scheduler = null) : IDisposable
{
    /// <summary>Duration of a long poll. Some changes, such as a failing source, do not end it.</summary>
    private static readonly TimeSpan PollTime = TimeSpan.FromSeconds(1);

    /// <summary>Timeout of a poll. An older target has no safe or finalized head, because they may have been withdrawn.</summary>
    private static readonly TimeSpan TargetAgeMax = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Shorter failures are not logged, because they are normal while a grain moves or a silo stops.</summary>
    private static readonly TimeSpan LogAfter = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<ulong, Lazy<ChainWatcher>> _chains = new();
    private volatile bool _isDisposed;

    /// <summary>Returns the last known target. Only the first calls for a chain wait, for at most a second.</summary>
    /// <returns>The target, which is null if there is none, and a task that completes at the next block or target.</returns>
    public async ValueTask<(NodeSyncTarget? Tip, Task Changed)> FindAsync(ulong chainId)
    {
        ChainWatcher chain = (_chains.GetValueOrDefault(chainId) ?? Add(chainId)).Value;
        await chain.Started.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return chain.Find();
    }

    /// <summary>Returns the head grain's latest report, or null.</summary>
    public HeadsReport? Latest(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Value.Latest;

    /// <summary>Returns the tip in memory, which keeps advancing while the head grain or the store is unavailable.</summary>
    public BlockId? NewestSigned(ulong chainId) => _chains.GetValueOrDefault(chainId)?.Value.Tip.Newest;

    /// <summary>True if a client with this head needs a reorg, which waits for the store or the head grain.</summary>
    public bool IsReorgBlocked(ulong chainId, BlockId head) =>
        _chains.GetValueOrDefault(chainId)?.Value is { HasOutage: true } chain && chain.Tip.NeedsReorg(head);

    /// <summary>Ends the loops after their current poll.</summary>
    public void Dispose() => _isDisposed = true;

    private Lazy<ChainWatcher> Add(ulong chainId) => _chains.GetOrAdd(chainId, new Lazy<ChainWatcher>(() =>
    {
        ChainWatcher chain = new(
            chainId, grains.GetHeads(chainId), links, time, log ?? NullLogger<SyncTargetWatcher>.Instance,
            scheduler ?? new BackgroundScheduler());
        chain.Start(() => _isDisposed);
        return chain;
    }));

    private sealed class ChainWatcher(
        ulong id, IHeadGrain heads, INodeLinks links, TimeProvider time, ILogger log, BackgroundScheduler scheduler)
    {
        private readonly Lock _lock = new();
        private readonly TaskCompletionSource _loaded = scheduler.NewSignal();
        private readonly AsyncSignal _changed = new(scheduler.NewSignal);
        private NodeSyncTarget? _target;
        private long _loadedAt = time.GetTimestamp();
        private BlockId? _aboveGap;

        public TipBuffer Tip { get; } = links.GetTip(id);

        public HeadsReport? Latest { get; private set; }

        public bool HasOutage => time.GetElapsedTime(_loadedAt) >= TargetAgeMax || Latest?.PersistedExclusions is not null;

        /// <summary>Completes when the first target is loaded or overdue.</summary>
        public Task Started { get; private set; } = Task.CompletedTask;

        public void Start(Func<bool> isStopped)
        {
            Tip.BlockAdded += _changed.Pulse;
            Started = _loaded.Task.WaitAsync(PollTime, time);
            scheduler.Start(() => RunAsync(isStopped));
        }

        public (NodeSyncTarget? Tip, Task Changed) Find()
        {
            lock (_lock)
            {
                return _target is { } stale && time.GetElapsedTime(_loadedAt) >= TargetAgeMax
                    ? (stale with { Safe = null, Finalized = null, UnconfirmedHeight = stale.Top.Number }, _changed.Next)
                    : (_target, _changed.Next);
            }
        }

        private async Task RunAsync(Func<bool> isStopped)
        {
            long? sequence = null;
            HashSet<Type> logged = [];   // since the last success
            while (!isStopped())
            {
                long began = time.GetTimestamp();
                long? previous = sequence;
                try
                {
                    sequence = await LoadAsync(previous);
                    logged.Clear();
                }
                catch (Exception e)
                {
                    sequence = null;   // the nodes keep the last target
                    if (time.GetElapsedTime(_loadedAt) >= LogAfter && logged.Add(e.GetType()))
                    {
                        SharedLog.CallFailed(log, $"fork choice or the store of chain {id}", e);
                    }
                }

                bool isFruitless = sequence is null || sequence == previous;
                if (isFruitless && time.GetElapsedTime(began) < RetryDelay)
                {
                    await Task.Delay(RetryDelay, time);
                }
            }
        }

        private async Task<long> LoadAsync(long? after)
        {
            Task<HeadsReport> call = after is { } known ? heads.Wait(known, PollTime) : heads.GetReport();
            call.Ignore();
            HeadsReport report = await call.WaitAsync(TargetAgeMax, time);
            long receivedAt = time.GetTimestamp();
            Latest = report;

            // Before its first pass, a restarted head grain knows less than the view that this silo has.
            BlockId[]? excluded = report.Excluded ?? report.PersistedExclusions;
            bool isStarting = report.IsUnsure && excluded is null;
            if (report.Unsafe is { } head && !isStarting)
            {
                Tip.SetView(new ForkChoiceView(head.Id, head.Block.ParentHash, report.Stored, excluded ?? [])
                {
                    AreExclusionsKnown = excluded is not null,
                    IsPersisted = report.PersistedExclusions is not null,
                });
            }

            NodeSyncTarget? target = report.IsUnsure ? null : await FindTargetAsync(report);
            bool hasChanged = report.Sequence != after || target != Find().Tip;
            lock (_lock)
            {
                _target = target;
                _loadedAt = receivedAt;
            }

            if (hasChanged) _changed.Pulse();
            _loaded.TrySetResult();
            return report.Sequence;
        }

        private static ulong? FindUnconfirmedHeight(HeadsReport heads)
        {
            bool isLive = heads.State == FollowState.Live && heads.Stored == heads.Unsafe?.Id;
            bool lacksSource = heads.Source?.Problem is not null;
            return heads.HasStoreFailure || (lacksSource && !isLive) ? heads.Stored?.Number : null;
        }

        private NodeSyncTarget WithChainState(NodeSyncTarget target, HeadsReport heads)
        {
            // Each report has a new array, which alone must not wake the nodes.
            SourceProgress[]? previous = _target?.Sources;
            return target with
            {
                IsSafeHeld = heads.IsSafeHeld,
                HasSources = heads.Source is not null,
                Sources = previous.AsSpan().SequenceEqual(heads.SourceProgress) ? previous : heads.SourceProgress,
                HeadTime = heads.Unsafe?.Block.Timestamp ?? 0,
                UnconfirmedHeight = FindUnconfirmedHeight(heads),
            };
        }

        private async Task<NodeSyncTarget?> FindTargetAsync(HeadsReport now)
        {
            // A head that the trusted source reported earlier may have been reorged out. While the source is unresponsive or
            // reports no safe head, the safe head is unknown.
            BlockId? safe = now.IsSafeHeld || now.Source?.Safe == now.Safe?.Id ? now.Safe?.Id : null;
            BlockId? finalized = now.Source is { Problem: null } ? now.Finalized?.Id : null;
            NodeSyncTarget? found = await (now.AreRanksConfirmed
                ? links.FindTipAsync(id, now.Stored, safe: null, finalized: null, default)
                : links.FindTipAsync(id, now.Stored, safe, finalized, default));
            if (found is not { } tip) return null;
            if (now.AreRanksConfirmed) tip = tip with { Safe = safe, Finalized = finalized };
            tip = WithChainState(tip, now);

            // The chain's head may not be stored yet, in which case the previous one still serves.
            _aboveGap = await ConfirmAsync(now.Unsafe?.Id)
                ?? await ConfirmAsync(_aboveGap);
            return tip with { AboveGap = _aboveGap };

            async Task<BlockId?> ConfirmAsync(BlockId? head) =>
                head is { } block && block.Number > tip.Top.Number && block.Number <= now.Unsafe?.Id.Number
                    && (await links.FindTipAsync(id, tip, block.Number, default))?.Top == block
                    ? head : null;
        }
    }
}
