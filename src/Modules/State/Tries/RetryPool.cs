using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Modules.State.Tries;

/// <summary>
/// Tracks items whose requests failed and the data sources that were tried. Retries go to the other sources first.
/// </summary>
internal sealed class RetryPool(StateFetchOptions options, StateSources sources)
{
    private readonly Dictionary<StateItemKey, FailedItem> _known = [];
    private readonly List<FailedItem> _waiting = [];

    /// <summary>Number of items waiting for a retry.</summary>
    public int Count => _waiting.Count;

    /// <summary>An item that every data source reported as missing for the configured number of rounds, or null.</summary>
    public StateItemKey? UnavailableItem { get; private set; }

    /// <summary>Clears the pool after a change of root.</summary>
    public void Clear()
    {
        _known.Clear();
        _waiting.Clear();
        UnavailableItem = null;
    }

    /// <summary>Removes an item that has been received.</summary>
    public void Remove(Hash32 hash)
    {
        if (_known.Count == 0) return;
        if (_known.Remove(new StateItemKey(hash, IsCode: false), out FailedItem? node)) node.IsReceived = true;
        if (_known.Remove(new StateItemKey(hash, IsCode: true), out FailedItem? code)) code.IsReceived = true;
    }

    /// <summary>Adds an item that was requested but not received.</summary>
    /// <param name="isTried">False if the source had no chance to respond.</param>
    /// <param name="isLacking">True if the source reported that it does not have the item.</param>
    public void Add(StateItemKey key, int source, bool isTried, bool isLacking, TimeSpan now)
    {
        if (!_known.TryGetValue(key, out FailedItem? item)) _known.Add(key, item = new FailedItem(key));
        if (isTried && !item.Tried.Contains(source)) item.Tried.Add(source);
        if (isLacking && !item.Lacking.Contains(source)) item.Lacking.Add(source);
        if (!item.IsWaiting) _waiting.Add(item);
        item.IsWaiting = true;
        EndRound(item, now);
    }

    /// <summary>Handles a change in the set of data sources. New sources may have items that were unavailable.</summary>
    /// <param name="reassigned">Indexes that were reassigned.</param>
    /// <param name="gained">True if a source was added.</param>
    public void OnSourcesChanged(List<int> reassigned, bool gained, TimeSpan now)
    {
        foreach (FailedItem item in _known.Values)
        {
            item.Tried.RemoveAll(reassigned.Contains);
            item.Lacking.RemoveAll(reassigned.Contains);
        }

        foreach (FailedItem item in _waiting)
        {
            if (gained) item.Due = now;
            EndRound(item, now);
        }
    }

    /// <summary>Takes items that have not been tried with the given data source.</summary>
    /// <param name="source">The source that will receive the request.</param>
    /// <param name="max">Maximum number of items.</param>
    /// <param name="isNeeded">Returns whether an item is still needed. Other items are dropped.</param>
    public void Take(int source, int max, Func<StateItemKey, bool> isNeeded, List<StateItemKey> items, TimeSpan now)
    {
        int kept = 0;
        for (int i = 0; i < _waiting.Count; i++)
        {
            FailedItem item = _waiting[i];
            if (item.IsReceived) continue;
            bool isDue = items.Count < max && item.Due <= now && !item.Tried.Contains(source);
            if (isDue && sources.MayHave(source, item.Lacking.Count, item.Tried))
            {
                item.IsWaiting = false;
                if (isNeeded(item.Key)) items.Add(item.Key);
                else _known.Remove(item.Key);
            }
            else
            {
                _waiting[kept++] = item;
            }
        }

        _waiting.RemoveRange(kept, _waiting.Count - kept);
    }

    /// <summary>Returns the time of the next retry.</summary>
    public TimeSpan NextDue(TimeSpan now)
    {
        TimeSpan due = TimeSpan.MaxValue;
        foreach (FailedItem item in _waiting)
        {
            if (item.Due > now && !item.IsReceived) due = Min(due, item.Due);
        }

        return due;
    }

    /// <summary>
    /// Once every data source has been tried, schedules another round after a backoff. A missing response does not prove that an
    /// item is unavailable, so the fetch ends only if all sources report it as missing.
    /// </summary>
    private void EndRound(FailedItem item, TimeSpan now)
    {
        if (item.IsReceived || sources.Peers.Count == 0 || sources.AnyExcept(item.Tried)) return;
        bool allLack = item.Lacking.Count > 0 && !sources.AnyExcept(item.Lacking);
        if (allLack && ++item.LackingRounds >= options.LackingRoundsMax) UnavailableItem ??= item.Key;
        item.Due = After(now, RetryBackoff.BeforeRound(StateFetchOptions.UnavailableRetryDelay, item.Rounds));
        if (item.Rounds < RetryBackoff.DoublingsMax) item.Rounds++;
        item.Tried.Clear();
        item.Lacking.Clear();
    }

    private sealed class FailedItem(StateItemKey key)
    {
        public StateItemKey Key { get; } = key;

        public List<int> Tried { get; } = [];

        public List<int> Lacking { get; } = [];

        /// <summary>True once the item has arrived in a late response.</summary>
        public bool IsReceived { get; set; }

        /// <summary>False while a request for the item is in flight.</summary>
        public bool IsWaiting { get; set; }

        public int Rounds { get; set; }

        public int LackingRounds { get; set; }

        public TimeSpan Due { get; set; } = TimeSpan.MinValue;
    }
}
