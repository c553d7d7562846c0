using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OpSync.Grains;

namespace OpSync.Silo.Fetching;

/// <summary>Batches items per receiver, so that one grain call delivers many of them.</summary>
/// <remarks>
/// Each receiver has a lane, which exists only while it has items. A lane sends one batch at a time, in order. The next batch
/// fills while a call is in flight.
///
/// A failed call is retried a few times, then its batch is dropped. If a lane is full, new items are dropped. Receivers detect
/// lost items by timeout. Drops are counted, and logged at most once a minute.
///
/// Sequence numbers increase, and a retried batch keeps its number so that the receiver can deduplicate it.
/// </remarks>
internal sealed class GrainBatcher<TKey, TItem>(
    Func<TKey, TItem[], long, Task> send, TimeProvider time, ILogger log)
    where TKey : notnull
{
    /// <summary>Maximum number of items per call.</summary>
    public const int BatchMax = 256;

    /// <summary>Maximum number of queued items per lane; more are dropped. Other limits keep the count far below this.</summary>
    public const int LaneMax = 16_384;

    private const int TriesMax = 3;

    /// <summary>A batch that is not full waits this long for more items.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(2);

    /// <summary>A lane is busy once it has sent this many items without running empty.</summary>
    private const int BusyItemsMin = 16;

    /// <summary>The wait of a busy lane. A call costs as much CPU as several small blocks, so a backfill needs few.</summary>
    private static readonly TimeSpan BusyLinger = TimeSpan.FromMilliseconds(8);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan DropLogInterval = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<TKey, Lane> _lanes = new();
    private readonly Lock _dropping = new();
    private long _sequence;
    private long _dropped;
    private long _droppedLogged;
    private long? _loggedAt;

    /// <summary>Total number of dropped items.</summary>
    public long Dropped => Volatile.Read(ref _dropped);

    public void Post(TKey key, TItem item)
    {
        while (true)
        {
            Lane lane = _lanes.GetOrAdd(key, static _ => new Lane());
            lock (lane)
            {
                if (lane.Closed) continue;
                if (lane.Items.Count < LaneMax)
                {
                    lane.Items.Add(item);
                    if (lane.Running) return;
                    lane.Running = true;
                    DetachedWork.Run(() => RunAsync(key, lane));
                    return;
                }
            }

            Drop(1);
            return;
        }
    }

    /// <summary>Waits until every current lane has delivered or dropped its items.</summary>
    public Task DrainAsync() => Task.WhenAll(_lanes.Values.Select(lane => lane.Done.Task));

    private async Task RunAsync(TKey key, Lane lane)
    {
        long sent = 0;
        while (true)
        {
            int waiting;
            lock (lane) waiting = lane.Items.Count;
            if (waiting < BatchMax) await Task.Delay(sent < BusyItemsMin ? Linger : BusyLinger, time).ConfigureAwait(false);

            TItem[] batch;
            lock (lane)
            {
                int count = Math.Min(lane.Items.Count, BatchMax);
                if (count == 0)
                {
                    lane.Closed = true;
                    _lanes.TryRemove(key, out _);
                    lane.Done.TrySetResult();
                    return;
                }

                batch = [.. lane.Items.GetRange(0, count)];
                lane.Items.RemoveRange(0, count);
            }

            await SendAsync(key, batch).ConfigureAwait(false);
            sent += batch.Length;
        }
    }

    private async Task SendAsync(TKey key, TItem[] batch)
    {
        long sequence = Interlocked.Increment(ref _sequence);
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await send(key, batch, sequence).ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                // The lane continues after any failure. Receivers detect lost items by timeout.
                SharedLog.DeliveryFailed(log, typeof(TItem).Name, attempt, e);
                if (attempt == TriesMax)
                {
                    Drop(batch.Length);
                    return;
                }
            }

            await Task.Delay(RetryAfter, time).ConfigureAwait(false);
        }
    }

    private void Drop(int count)
    {
        long unlogged;
        lock (_dropping)
        {
            _dropped += count;
            if (_loggedAt is { } loggedAt && time.GetElapsedTime(loggedAt) < DropLogInterval) return;
            _loggedAt = time.GetTimestamp();
            unlogged = _dropped - _droppedLogged;
            _droppedLogged = _dropped;
        }

        Log.ReportsDropped(log, typeof(TItem).Name, unlogged);
    }

    private sealed class Lane
    {
        public List<TItem> Items { get; } = [];

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool Running { get; set; }

        public bool Closed { get; set; }
    }
}
