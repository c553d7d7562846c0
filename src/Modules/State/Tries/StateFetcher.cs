using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Tries;

/// <summary>Fetches the entire state under a root, node by node, from untrusted data sources.</summary>
/// <remarks>
/// <see cref="TrieSync"/> tracks what is missing, and <see cref="StateRequests"/> selects the sources. A response is processed in
/// the step that delivers it, regardless of the store; a slow store only delays new requests. The class owns all its state, is
/// single-threaded, and receives the time with each event. After a crash, a new fetcher with the same root resumes without
/// refetching durable items. The store must not be pruned while a fetch runs.
/// </remarks>
internal sealed class StateFetcher
{
    /// <summary>Maximum number of keys per lookup.</summary>
    private const int LookupKeysMax = 1_024;

    /// <summary>Maximum number of concurrent lookups.</summary>
    private const int LookupsMax = 4;

    private readonly StateFetchOptions _options;
    private readonly TrieSync _trie;
    private readonly StateRequests _requests;
    private readonly StateProgress _progress = new();
    private readonly StateFetchCommands _out = new();
    private readonly Dictionary<long, IReadOnlyList<Hash32>> _lookups = [];
    private StateBatch? _storing;
    private StateFetchResult _result;
    private Hash32 _failedHash;
    private TimeSpan _now = TimeSpan.MinValue;
    private long _lastId;

    /// <param name="root">State root of a trusted header.</param>
    /// <param name="seed">Breaks ties between equal data sources.</param>
    public StateFetcher(Hash32 root, StateFetchOptions options, int seed)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _trie = new TrieSync(options.BytesMax);
        _trie.Begin(root);
        _requests = new StateRequests(options, _trie, seed, _out.RequestList);
    }

    /// <summary>The outcome, if the fetch has ended.</summary>
    public StateFetchResult Result => _result;

    /// <summary>Hash of the node or code that made the fetch fail; zero if none did.</summary>
    public Hash32 FailedHash => _failedHash;

    /// <summary>Returns a status snapshot, without side effects.</summary>
    public StateFetchStatus Status
    {
        get
        {
            string text = Explain();
            (double items, double bytes) = _progress.Rate(_now);
            return new StateFetchStatus
            {
                Root = _trie.Root,
                Result = _result,
                Text = text,
                ShareDone = _trie.ShareDone,
                Stored = _progress.Stored,
                StoredBytes = _progress.StoredBytes,
                FetchedBytes = _progress.FetchedBytes,
                ItemsPerSecond = items,
                BytesPerSecond = bytes,
                TimeLeft = _result switch
                {
                    StateFetchResult.None => _progress.EstimateTimeLeft(text, _now),
                    StateFetchResult.Complete => new TimeLeft(TimeSpan.Zero, TimeSpan.Zero, ""),
                    _ => new TimeLeft(null, null, text),
                },
                Converges = _result == StateFetchResult.Complete ? true : _progress.Converges,
                Sources = _requests.Sources.Peers.Count,
                InFlight = _requests.Count,
                Bytes = _trie.Bytes,
            };
        }
    }

    /// <summary>Processes one event and returns the commands to execute.</summary>
    /// <param name="now">Monotonic time. A value earlier than the previous one is treated as the previous one.</param>
    /// <returns>A reused object, valid until the next step.</returns>
    public StateFetchCommands Step(StateFetchEvent e, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(e);
        if (now > _now) _now = now;
        _out.RequestList.Clear();
        _out.LookupList.Clear();
        _out.Store = null;
        _out.WakeAt = TimeSpan.MaxValue;
        Action? handle = e switch
        {
            StateFetchEvent.Tick => null,
            StateFetchEvent.RootMoved moved => () => OnRootMoved(moved.Root),
            StateFetchEvent.SourcesChanged changed => () => _requests.SetSources(changed.Sources, _now),
            StateFetchEvent.LookupCompleted lookup => () => OnLookupCompleted(lookup),
            StateFetchEvent.Replied replied => () => OnReply(replied.Reply),
            StateFetchEvent.Stored stored => () => OnStored(stored.BatchId),
        };
        handle?.Invoke();

        _requests.Expire(_now);
        _progress.OnShare(_trie.ShareDone, _now);
        if (_result == StateFetchResult.None)
        {
            if (_trie.IsComplete) _result = StateFetchResult.Complete;
            else if (_requests.UnavailableItem is { } lacking) End(StateFetchResult.NobodyHas, lacking.Hash);
        }

        if (_result == StateFetchResult.None)
        {
            StartLookups();
            _requests.SendRequests(_now);
        }

        // Store finished items even after the fetch has failed, because the next root will need them.
        Store();
        if (_result == StateFetchResult.None) _out.WakeAt = _requests.NextDue(_now);
        return _out;
    }

    private void OnRootMoved(Hash32 root)
    {
        if (root == _trie.Root && _result is StateFetchResult.None or StateFetchResult.Complete) return;
        if (root != _trie.Root) _progress.OnRootMoved();
        _trie.Begin(root);
        _requests.OnRootMoved();
        _lookups.Clear();
        _result = StateFetchResult.None;
        _failedHash = default;
    }

    private void OnLookupCompleted(StateFetchEvent.LookupCompleted lookup)
    {
        if (!_lookups.Remove(lookup.LookupId, out IReadOnlyList<Hash32>? keys)) return;
        if (lookup.AreStored.Count != keys.Count)
            throw new ArgumentException($"Expected {keys.Count} lookup results, got {lookup.AreStored.Count}.");
        for (int i = 0; i < keys.Count; i++) _trie.OnLookupCompleted(keys[i], lookup.AreStored[i]);
    }

    private void OnReply(StateReply reply)
    {
        foreach (StateItem item in reply.Items)
        {
            _progress.FetchedBytes += item.Bytes.Length;
            if (_result != StateFetchResult.None) continue;
            if (_trie.Process(item.Hash, item.Bytes) == TrieDeliveryResult.Malformed) End(StateFetchResult.Malformed, item.Hash);
            _requests.OnItem(item);
        }

        _requests.OnReply(reply, _now);
    }

    private void OnStored(long batchId)
    {
        if (_storing is not { } batch || batch.BatchId != batchId) return;
        long bytes = 0;
        foreach (TrieItem item in batch.Items)
        {
            _trie.OnStored(in item);
            bytes += item.Bytes.Length;
        }

        _progress.OnStored(batch.Items.Count, bytes, _now);
        _storing = null;
    }

    private void End(StateFetchResult result, Hash32 failedHash)
    {
        _result = result;
        _failedHash = failedHash;
    }

    private void StartLookups()
    {
        while (_lookups.Count < LookupsMax)
        {
            List<Hash32> keys = [];
            _trie.TakeLookups(LookupKeysMax, keys);
            if (keys.Count == 0) return;
            _lookups.Add(++_lastId, keys);
            _out.LookupList.Add(new StateStoreLookup(_lastId, keys));
        }
    }

    private void Store()
    {
        if (_storing is not null) return;
        List<TrieItem> items = [];
        _trie.TakeFinished(_options.StoreBytesMax, items);
        if (items.Count == 0) return;
        _out.Store = _storing = new StateBatch(++_lastId, items);
    }

    private string Explain()
    {
        switch (_result)
        {
            case StateFetchResult.Complete:
                return "";
            case StateFetchResult.NobodyHas:
                string what = _failedHash == _trie.Root ? "this state" : $"all of this state: {_failedHash} is missing";
                return $"No source has {what}. Sources keep only recent states: choose another block, try again "
                    + "later, or import a dump.";
            case StateFetchResult.Malformed:
                return $"{_trie.Root} is not a state root: {_failedHash} below it is not a state trie node. "
                    + "Check the block that was given.";
        }

        PeerTable peers = _requests.Sources.Peers;
        if (peers.Count == 0) return "No source of the state is known. Add one that has it.";
        if (_requests.Count > 0) return "";
        if (_storing is not null && _trie.Waiting > 0) return "Trie nodes arrive faster than the store writes them.";
        if (_lookups.Count > 0) return "";
        TimeSpan wait = peers.NextCooldownEnd(_now);
        return peers.CooldownReasons(_now) is { Count: > 0 } reasons && wait < TimeSpan.MaxValue
            ? $"None of {peers.Count} sources is available ({string.Join(", ", reasons)}). "
                + $"The next attempt is in {(wait - _now).TotalSeconds:0.#} s."
            : "";
    }
}
