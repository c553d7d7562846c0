using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace OpSync.Silo.Fetching;

/// <summary>Collects items per receiver, so that one call brings a grain many of them.</summary>
/// <remarks>
/// Each receiver has a lane, which exists only while it has items. A lane sends one batch at a time, in order. While a call is
/// under way, the next batch fills.
///
/// A call that fails is repeated a few times, then its batch is dropped. If a lane is full, new items are dropped. Receivers have
/// deadlines for what never arrives. Drops are counted, and logged at most once a minute.
///
/// Batch numbers rise, and a repeated batch keeps its number, so that the receiver counts it only once.
/// </remarks>
internal sealed class GrainBatcher<TKey, TItem>(
    Func<TKey, TItem[], long, Task> send, TimeProvider time, ILogger log)
    where TKey : notnull
{
    /// <summary>Most items in one call.</summary>
    public const int BatchMax = 64;

    /// <summary>Most items that wait in one lane; further ones are dropped. Other limits keep requests far below this.</summary>
    public const int LaneMax = 16_384;

    private const int TriesMax = 3;

    /// <summary>A batch that is not full waits this long for more items.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(2);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan DropLogInterval = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<TKey, Lane> _lanes = new();
    private readonly Lock _dropping = new();
    private long _sequence;
    private long _dropped;
    private long _droppedLogged;
    private long? _loggedAt;

    /// <summary>Items that never arrived, so far.</summary>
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

    /// <summary>Waits until each lane that exists now has delivered its items or given up.</summary>
    public Task DrainAsync() => Task.WhenAll(_lanes.Values.Select(lane => lane.Done.Task));

    private async Task RunAsync(TKey key, Lane lane)
    {
        while (true)
        {
            int waiting;
            lock (lane) waiting = lane.Items.Count;
            if (waiting < BatchMax) await Task.Delay(Linger, time).ConfigureAwait(false);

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
                // The lane goes on, whatever the call failed with: receivers have deadlines for what never arrives.
                Log.DeliveryFailed(log, typeof(TItem).Name, attempt, e);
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
