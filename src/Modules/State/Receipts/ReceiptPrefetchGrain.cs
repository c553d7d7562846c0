using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Grains;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Modules.State.Receipts;

/// <summary>Follows the latest blocks of a chain and prefetches their receipts once a client has executed them.</summary>
/// <remarks>
/// <code>
/// HeadGrain ──► prefetcher ──► ReceiptReaderGrain ──► clients ──► store
/// </code>
/// Persists nothing: a new activation rescans the latest blocks and finds the already fetched receipts in the store.
/// </remarks>
[Reentrant]
[GrainType("receiptkeeper")]
internal sealed class ReceiptPrefetchGrain(IBlockStores stores, TimeProvider time, ILogger<ReceiptPrefetchGrain> log)
    : Grain, IReceiptPrefetchGrain
{
    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    private ReceiptPrefetcher? _prefetcher;
    private IGrainTimer _timer = null!;   // set with the prefetcher
    private BlockId? _scannedHead;
    private long _sequence;
    private bool _hasPending;
    private bool _hasFailed;

    private ulong ChainId => ChainGrainKey.Parse(this);

    public override Task OnActivateAsync(CancellationToken cancellationToken) => Poke();

    public Task Poke()
    {
        // A store whose disk is not mounted yet has no receipt store.
        if (_prefetcher is not null || stores.Find(ChainId) is not { Receipts: not null } store) return Task.CompletedTask;
        _prefetcher = new ReceiptPrefetcher(store, blocks => GrainFactory.GetReceipts(ChainId).ReadPart(blocks));
        _timer = this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions { DueTime = TickPeriod, Period = TickPeriod, KeepAlive = true });
        return Task.CompletedTask;
    }

    private async Task OnTick()
    {
        if (stores.ReceiptRetentionOf(ChainId) is { IsNothing: true })
        {
            _timer.Change(WaitMax, TickPeriod);   // a reload may change the setting
            return;
        }

        try
        {
            HeadsReport report = await GrainFactory.GetHeads(ChainId).Wait(_sequence, _hasPending ? RetryAfter : WaitMax);
            _sequence = report.Sequence;

            // Skip prefetching during a bulk backfill, because no client has executed those blocks yet.
            BlockId? head = report.State is FollowState.CaughtUp or FollowState.Live ? report.Stored : null;
            _hasPending = head is { } top && (_hasPending || top != _scannedHead) && !await _prefetcher!.PrefetchAsync(top);
            _scannedHead = head;
            _hasFailed = false;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            if (!_hasFailed) SharedLog.ReceiptsFailed(log, ChainId, e);
            _hasFailed = true;
            await Task.Delay(RetryAfter, time);
        }
    }
}
