using OpSync.Codec.StateTrie;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Modules.State.Tries;

/// <summary>The keys of one request for trie nodes and code.</summary>
/// <param name="IsFull">True if the request is as large as the source can serve in the target time.</param>
internal readonly record struct StateKeys(List<StateItemKey> Items, bool IsFull);

/// <summary>Creates requests for missing trie nodes and code, and handles their outcomes.</summary>
internal sealed class StateRequests
{
    private readonly StateFetchOptions _options;
    private readonly TrieSync _trie;
    private readonly List<StateItemsFetch> _batches;
    private readonly KeyRequests _requests;
    private readonly RetryPool _retries;

    public StateRequests(StateFetchOptions options, TrieSync trie, int seed, List<StateItemsFetch> batches)
    {
        _options = options;
        _trie = trie;
        _batches = batches;
        _requests = new KeyRequests(seed);
        Sources = new StateSources(options, _requests.Sources);
        _retries = new RetryPool(options, Sources);
    }

    public StateSources Sources { get; }

    public int Count => _requests.Count;

    /// <summary>An item that every source lacks.</summary>
    public StateItemKey? UnavailableItem => _retries.UnavailableItem;

    /// <summary>Handles a change of root. In-flight requests continue, because their items may still be useful.</summary>
    public void OnRootMoved()
    {
        _retries.Clear();
        Sources.ResetYields();
    }

    /// <summary>Replaces the set of data sources. Requests to removed sources are retried elsewhere.</summary>
    public void SetSources(IReadOnlyList<AvailablePeer> offers, TimeSpan now)
    {
        List<int> reassigned = [];
        IReadOnlyList<KeyRequest> ended = _requests.SetSources(offers, reassigned, out bool gained);
        Sources.Reset(reassigned);
        _retries.OnSourcesChanged(reassigned, gained, now);
        foreach (KeyRequest request in ended) Requeue(request, covered: 0, isTried: false, now);
    }

    /// <summary>Records that an item has been received.</summary>
    public void OnItem(StateItem item) => _retries.Remove(item.Hash);

    /// <summary>Handles the end of a request. Its items must have been processed already.</summary>
    public void OnReply(StateReply reply, TimeSpan now)
    {
        if (_requests.Close(reply.RequestId, reply.Peer) is not { } request) return;

        // A response that covers no items counts as a failure.
        bool isEmpty = reply is { Outcome: FetchOutcome.Good, Items.Count: 0, Covered: 0 };
        FetchOutcome outcome = isEmpty ? FetchOutcome.Failed : reply.Outcome;
        bool isTried = _requests.ApplyOutcome(request, outcome, reply.RetryAfter, now);
        bool isResponse = outcome is FetchOutcome.Good or FetchOutcome.NotFound;
        if (isResponse) RecordResponse(request, reply, now);
        else if (isTried)
            Sources.RecordFailure(request.Source, request.Keys.Items.Count, isLate: outcome == FetchOutcome.Timeout);
        Requeue(request, isResponse ? reply.Covered : 0, isTried, now);
    }

    /// <summary>Abandons requests whose responses were lost.</summary>
    public void Expire(TimeSpan now)
    {
        foreach (KeyRequest request in _requests.Expire(now))
        {
            Sources.RecordFailure(request.Source, request.Keys.Items.Count, isLate: true);
            Requeue(request, covered: 0, isTried: true, now);
        }
    }

    /// <summary>Sends requests to every free data source, each sized for the target response time.</summary>
    public void SendRequests(TimeSpan now)
    {
        Sources.RankByYield(now);
        foreach (int source in _requests.GetFreeSources(Sources.Size(_options.ItemsMax), now))
        {
            while (Sources.Peers[source].HasFreeSlot && TrySend(source, now))
            {
            }
        }
    }

    /// <summary>Returns the time of the next scheduled work, if no event arrives first.</summary>
    public TimeSpan NextDue(TimeSpan now) => Min(_requests.NextDue(now), _retries.NextDue(now));

    /// <summary>Sends a request to a data source: retries first, then new items, otherwise a hedge of a late request.</summary>
    private bool TrySend(int source, TimeSpan now)
    {
        int amount = Sources.BatchSize(source);
        bool takesAnything = Sources.AcceptsNewItems(source);
        KeyRequest? late = null;
        List<StateItemKey> items = [];
        _retries.Take(source, amount, _trie.IsRequested, items, now);
        if (items.Count < amount && takesAnything) _trie.TakeMissing(amount - items.Count, items);
        if (items.Count == 0 && takesAnything && _trie.IsWaitingForResponses)
        {
            late = _requests.FindLate(source, r => r.Keys.Items.Count(_trie.IsRequested), now);
            if (late is not null) items = [.. late.Keys.Items.Where(_trie.IsRequested)];
        }

        if (items.Count == 0) return false;
        StateKeys keys = new(items, IsFull: late is null && items.Count == amount);
        TimeSpan limit = Sources.TimeLimit(source, items.Count);
        TimeSpan lostAfter = limit + StateFetchOptions.LostReplyTimeout;
        KeyRequest created = _requests.Begin(source, keys, items.Count, Sources.Size(items.Count), lostAfter, late, now);
        _batches.Add(new StateItemsFetch(created.Id, created.Peer, items, limit));
        return true;
    }

    private void RecordResponse(KeyRequest request, StateReply reply, TimeSpan now)
    {
        int source = request.Source;
        int count = reply.Items.Count;
        int size = reply.Items.Sum(i => i.Bytes.Length);
        if (count > 0)
        {
            _requests.RecordResponse(source, size, reply.Elapsed);
            Sources.RecordSuccess(source, count, size, request.Keys.IsFull);
        }

        if (!Sources.RecordYield(source, count, reply.Covered))
            Sources.Peers.StartCooldown(source, After(now, StateFetchOptions.UnavailableRetryDelay), RefusalReason.Resting);
    }

    /// <summary>Queues the items that did not arrive for a retry, unless a duplicate request for them is in flight.</summary>
    private void Requeue(KeyRequest request, int covered, bool isTried, TimeSpan now)
    {
        if (request.Duplicate is not null) return;
        List<StateItemKey> items = request.Keys.Items;
        for (int i = 0; i < items.Count; i++)
        {
            if (!_trie.IsRequested(items[i])) continue;
            bool isLacking = i < covered;
            _retries.Add(items[i], request.Source, isTried && (isLacking || covered == 0), isLacking, now);
        }
    }
}
