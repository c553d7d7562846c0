using System.Globalization;
using System.Text.Json;
using OpSync.Gateway.Json;

namespace OpSync.Gateway.Live;

/// <summary>
/// A compacted event log that keeps only the latest event per key. Subscribers are just cursors, so a slow one uses no memory and
/// skips stale states, and a reconnecting one receives exactly what changed.
/// </summary>
/// <remarks>
/// Thread-safe. Bounded by the number of keys: removed items are evicted first, then the least recently changed. A subscriber
/// whose cursor predates an eviction receives the full state again.
/// </remarks>
internal sealed class LiveLog(string epoch, int keysMax)
{
    private readonly Lock _lock = new();
    private readonly List<LiveEvent> _events = [];   // by sequence
    private readonly Dictionary<string, LiveEvent> _latest = [];
    private readonly AsyncSignal _changed = new();
    private long _sequence;
    private long _dropped;

    /// <summary>A task that ends with the next change, or the next pulse.</summary>
    public Task Changed => _changed.Next;

    /// <summary>Sequence number of the latest event. A subscriber that starts here receives only new events.</summary>
    public long Last => Interlocked.Read(ref _sequence);

    public int KeysMax => keysMax;

    /// <summary>Sets an item's state. Does nothing if the state is unchanged.</summary>
    public void Set(string key, string type, byte[] json)
    {
        lock (_lock)
        {
            if (!Put(key, type, json)) return;
        }

        Pulse();
    }

    /// <summary>Publishes a removal event for every known item that is not in the set.</summary>
    public void Retain(IReadOnlySet<string> keys)
    {
        bool changed = false;
        lock (_lock)
        {
            foreach (string key in _latest.Values.Where(
                e => !e.IsGone && e.Type != LiveEvent.Reorg && !keys.Contains(e.Key)).Select(e => e.Key).ToArray())
            {
                changed |= Put(
                    key, LiveEvent.Gone, JsonSerializer.SerializeToUtf8Bytes(GoneJson.Of(key), GatewayJson.Default.GoneJson));
            }
        }

        if (changed) Pulse();
    }

    /// <summary>Wakes all subscribers, so that they can send new events or a keep-alive.</summary>
    public void Pulse() => _changed.Pulse();

    public LiveEvent[] After(long sequence, int countMax)
    {
        lock (_lock)
        {
            int first = IndexAfter(sequence);
            return [.. _events[first..Math.Min(_events.Count, first + countMax)]];
        }
    }

    /// <summary>True if no event after the cursor was evicted.</summary>
    public bool HasAllAfter(long sequence)
    {
        lock (_lock) return sequence >= _dropped;
    }

    /// <summary>
    /// Converts a Last-Event-ID to a cursor. Returns the start if the ID is missing, too old or from another feed instance.
    /// </summary>
    public long CursorOf(string? lastEventId)
    {
        if (lastEventId is null || !lastEventId.StartsWith(epoch + "-", StringComparison.Ordinal)) return 0;
        if (!long.TryParse(
            lastEventId.AsSpan(epoch.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long sequence))
        {
            return 0;
        }

        lock (_lock) return sequence < _dropped || sequence > _sequence ? 0 : sequence;
    }

    private bool Put(string key, string type, byte[] json)
    {
        if (_latest.TryGetValue(key, out LiveEvent? before))
        {
            if (before.Json.AsSpan().SequenceEqual(json)) return false;
            _events.RemoveAt(IndexAfter(before.Sequence - 1));
        }
        else if (_latest.Count >= keysMax)
        {
            int drop = Math.Max(0, _events.FindIndex(static e => e.IsGone));
            _dropped = Math.Max(_dropped, _events[drop].Sequence);
            _latest.Remove(_events[drop].Key);
            _events.RemoveAt(drop);
        }

        LiveEvent change = new(epoch, ++_sequence, type, key, json);
        _latest[key] = change;
        _events.Add(change);
        return true;
    }

    private int IndexAfter(long sequence)
    {
        int low = 0;
        int high = _events.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_events[middle].Sequence <= sequence) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
