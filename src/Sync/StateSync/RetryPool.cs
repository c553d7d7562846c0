using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.StateSync;

/// <summary>Items that somebody failed to give, and who did. They are asked of the others first.</summary>
internal sealed class RetryPool(StateFetchOptions options, StateSources sources)
{
    private readonly Dictionary<StateItemKey, FailedItem> _known = [];
    private readonly List<FailedItem> _waiting = [];

    /// <summary>Items that wait to be asked for again.</summary>
    public int Count => _waiting.Count;

    /// <summary>An item of which every source said that it lacks it, as often as the options say.</summary>
    public StateItemKey? UnavailableItem { get; private set; }

    /// <summary>Forgets all: another root was given.</summary>
    public void Clear()
    {
        _known.Clear();
        _waiting.Clear();
        UnavailableItem = null;
    }

    /// <summary>Forgets who failed: the item is here.</summary>
    public void Remove(Hash32 hash)
    {
        if (_known.Count == 0) return;
        if (_known.Remove(new StateItemKey(hash, IsCode: false), out FailedItem? node)) node.IsReceived = true;
        if (_known.Remove(new StateItemKey(hash, IsCode: true), out FailedItem? code)) code.IsReceived = true;
    }

    /// <summary>An item was asked for and did not come.</summary>
    /// <param name="isTried">False if the source had no chance to answer.</param>
    /// <param name="isLacking">True if the source says that it lacks the item.</param>
    public void Add(StateItemKey key, int source, bool isTried, bool isLacking, TimeSpan now)
    {
        if (!_known.TryGetValue(key, out FailedItem? item)) _known.Add(key, item = new FailedItem(key));
        if (isTried && !item.Tried.Contains(source)) item.Tried.Add(source);
        if (isLacking && !item.Lacking.Contains(source)) item.Lacking.Add(source);
        if (!item.IsWaiting) _waiting.Add(item);
        item.IsWaiting = true;
        EndRound(item, now);
    }

    /// <summary>The set of sources has changed. Newcomers may have what nobody had.</summary>
    /// <param name="reassigned">Numbers that mean somebody else now.</param>
    /// <param name="gained">True if somebody came.</param>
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

    /// <summary>Takes items for a source that was not tried for them.</summary>
    /// <param name="source">Who will be asked.</param>
    /// <param name="max">How many at most.</param>
    /// <param name="isNeeded">Whether an item is still needed. Others are dropped.</param>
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

    /// <summary>When the next item is to be asked for again.</summary>
    public TimeSpan NextDue(TimeSpan now)
    {
        TimeSpan due = TimeSpan.MaxValue;
        foreach (FailedItem item in _waiting)
        {
            if (item.Due > now && !item.IsReceived) due = Min(due, item.Due);
        }

        return due;
    }

    /// <summary>If nobody is left who was not tried, all are asked again after a pause. Silence is no sign that an item is
    /// missing: only if all of them say so does the fetch end.</summary>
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

        /// <summary>True once it came after all, from a source that was late.</summary>
        public bool IsReceived { get; set; }

        /// <summary>False while it is asked for.</summary>
        public bool IsWaiting { get; set; }

        public int Rounds { get; set; }

        public int LackingRounds { get; set; }

        public TimeSpan Due { get; set; } = TimeSpan.MinValue;
    }
}
