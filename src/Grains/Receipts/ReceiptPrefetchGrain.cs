using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Grains.Documents;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Grains.Receipts;

/// <summary>Follows the newest blocks of a chain, and has their receipts fetched once somebody has executed them.</summary>
/// <remarks>
/// <code>
/// HeadGrain ──► ReceiptFollower ──► ReceiptReaderGrain ──► clients ──► store
/// </code>
/// Persists nothing: another activation looks at the newest blocks anew, and finds in the store what is there.
/// </remarks>
[Reentrant]
[GrainType("receiptkeeper")]
internal sealed class ReceiptPrefetchGrain(IBlockStores stores, TimeProvider time, ILogger<ReceiptPrefetchGrain> log)
    : Grain, IReceiptPrefetchGrain
{
    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5), RetryAfter = TimeSpan.FromMilliseconds(500);

    private ReceiptPrefetcher? _prefetcher;
    private long _sequence;
    private bool _hasPending, _hasFailed;

    private ulong ChainId => ChainGrainKey.Parse(this);

    public override Task OnActivateAsync(CancellationToken cancellationToken) => Poke();

    public Task Poke()
    {
        // A store whose disk comes later has no receipts until then.
        if (_prefetcher is not null || stores.Find(ChainId) is not { Receipts: not null } store) return Task.CompletedTask;
        _prefetcher = new ReceiptPrefetcher(store, blocks => GrainFactory.GetReceipts(ChainId).ReadPart(blocks));
        this.RegisterGrainTimer(
            OnTick, new GrainTimerCreationOptions { DueTime = TickPeriod, Period = TickPeriod, KeepAlive = true });
        return Task.CompletedTask;
    }

    private async Task OnTick()
    {
        try
        {
            HeadsReport report = await GrainFactory.GetHeads(ChainId).Wait(_sequence, _hasPending ? RetryAfter : WaitMax);
            _sequence = report.Sequence;

            // While old blocks are fetched in bulk, nobody has executed them yet.
            _hasPending = stores.ReceiptRetentionOf(ChainId) is not { IsNothing: true }
                && report is { State: FollowState.CaughtUp or FollowState.Live, Stored: { } head }
                && !await _prefetcher!.PrefetchAsync(head);
            _hasFailed = false;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            if (!_hasFailed) Log.ReceiptsFailed(log, ChainId, e);
            _hasFailed = true;
            await Task.Delay(RetryAfter, time);
        }
    }
}
