using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.State.Tries;

/// <summary>Simulates a state download with its store and sources, in virtual time from one seed.</summary>
internal sealed class FetchWorld
{
    private readonly PriorityQueue<(int Life, StateFetchEvent Event), (TimeSpan At, int Order)> _events = new();
    private readonly Dictionary<PeerKey, int> _open = [];
    private readonly StateFetchOptions _options;
    private readonly Random _random;
    private readonly int _seed;
    private TimeSpan _wakeAt;
    private int _life;
    private int _order;

    public FetchWorld(int seed, TestState state, StateFetchOptions? options, params string[] sources)
    {
        _seed = seed;
        _random = Seeds.Create(seed);
        _options = options ?? new StateFetchOptions();
        State = state;
        Sources = [.. sources.Select((s, i) => new AvailablePeer(new PeerKey($"{s}-{i}"), 2))];
        Core = new StateFetcher(state.Root, _options, seed);
        Step(new StateFetchEvent.SourcesChanged(Sources));
    }

    public TestState State { get; }

    public StateFetcher Core { get; private set; }

    public AvailablePeer[] Sources { get; private set; }

    public Dictionary<Hash32, byte[]> Store { get; } = [];

    public TimeSpan Now { get; private set; } = TimeSpan.FromSeconds(100);

    /// <summary>Time the store takes to write a batch.</summary>
    public TimeSpan StoreTakes { get; set; } = TimeSpan.FromMilliseconds(5);

    /// <summary>Number of items received from sources, including duplicates.</summary>
    public int Given { get; private set; }

    /// <summary>Number of requests that timed out.</summary>
    public int TimedOut { get; private set; }

    /// <summary>Number of items served by each source.</summary>
    public Dictionary<string, int> GivenBy { get; } = [];

    /// <summary>Runs the simulation until a condition holds or the download ends.</summary>
    public FetchWorld Run(Func<bool>? until = null)
    {
        for (int steps = 0; Core.Result == StateFetchResult.None && until?.Invoke() != true; steps++)
        {
            Assert.True(steps < 200_000, $"No end, {Seeds.Describe(_seed)}: {Core.Status}");
            StateFetchEvent next = new StateFetchEvent.Tick();
            TimeSpan at = _wakeAt;
            if (_events.TryPeek(out (int Life, StateFetchEvent Event) e, out (TimeSpan At, int) due) && due.At <= _wakeAt)
            {
                _events.Dequeue();
                if (e.Life != _life) continue;
                (next, at) = (e.Event, due.At);
            }

            Assert.True(at < TimeSpan.MaxValue, $"Nothing will ever happen, {Seeds.Describe(_seed)}: {Core.Status}");
            if (at > Now) Now = at;
            Step(next);
        }

        return this;
    }

    /// <summary>Restarts the process, keeping only what is stored.</summary>
    public void Crash()
    {
        _life++;
        _open.Clear();
        Core = new StateFetcher(State.Root, _options, _seed + _life);
        Step(new StateFetchEvent.SourcesChanged(Sources));
    }

    public void MoveRoot(int accounts)
    {
        State.Change(accounts);
        Step(new StateFetchEvent.RootMoved(State.Root));
    }

    public void SetSources(params AvailablePeer[] sources)
    {
        Sources = sources;
        Step(new StateFetchEvent.SourcesChanged(sources));
    }

    public void Step(StateFetchEvent e)
    {
        if (e is StateFetchEvent.Replied replied && _open.ContainsKey(replied.Reply.Peer)) _open[replied.Reply.Peer]--;
        StateFetchCommands todo = Core.Step(e, Now);
        _wakeAt = todo.WakeAt;
        bool isHasty = e is StateFetchEvent.Tick && _wakeAt <= Now;
        Assert.False(isHasty, "It requests immediate wake-ups endlessly.");
        foreach (StateStoreLookup look in todo.Lookups)
        {
            Assert.InRange(look.Keys.Count, 1, 1_024);
            Later(_random.Next(1, 5),
                new StateFetchEvent.LookupCompleted(look.LookupId, [.. look.Keys.Select(Store.ContainsKey)]));
        }

        if (todo.Store is { } batch)
        {
            // Items are durable before the store acknowledges them.
            foreach (TrieItem item in batch.Items) Store[item.Hash] = item.Bytes.ToArray();
            Enqueue(StoreTakes, new StateFetchEvent.Stored(batch.BatchId));
        }

        foreach (StateItemsFetch ask in todo.Requests) Answer(ask);
    }

    private void Answer(StateItemsFetch ask)
    {
        string manner = ask.Peer.Value.Split('-')[0];
        _open[ask.Peer] = _open.GetValueOrDefault(ask.Peer) + 1;
        Assert.InRange(ask.Items.Count, 1, _options.ItemsMax);
        Assert.InRange(ask.TimeLimit, _options.TimeLimitMin, StateFetchOptions.TimeLimitMax);
        switch (manner)
        {
            case "silent" when _random.Next(3) == 0:
                return;   // not even the timeout is reported
            case "silent":
                Reply(FetchOutcome.Timeout, 0, 0, ask.TimeLimit);
                return;
            case "empty":
                Reply(FetchOutcome.Good, 0, ask.Items.Count, Ms(30));
                return;
            case "lying":
                Reply(FetchOutcome.HashMismatch, _random.Next(ask.Items.Count), 0, Ms(30));
                return;
            case "flaky" when _random.Next(2) == 0:
                Reply(FetchOutcome.Failed, 0, 0, Ms(30));
                return;
            case "limited" when _random.Next(2) == 0:
                Reply(FetchOutcome.RateLimited, 0, 0, Ms(10), Ms(_random.Next(2_000)));
                return;
            case "partial":
                int count = _random.Next(ask.Items.Count + 1);
                Reply(FetchOutcome.Good, count, count, Ms(30));
                return;
        }

        int work = ask.Items.Count / (manner == "fast" ? 20 : 2);
        TimeSpan taken = manner == "slow" ? Ms(_random.Next(800, 3_000)) : Ms(_random.Next(20, 60) + work);
        if (taken > ask.TimeLimit) Reply(FetchOutcome.Timeout, 0, 0, ask.TimeLimit);
        else Reply(FetchOutcome.Good, ask.Items.Count, ask.Items.Count, taken);

        void Reply(FetchOutcome outcome, int items, int covered, TimeSpan after, TimeSpan retryAfter = default)
        {
            IEnumerable<byte[]> given = ask.Items.Take(items).Where(Has).Select(k => State.Items[k]);
            StateItem[] pieces = [.. given.Select(b => new StateItem(Keccak256.Hash(b), b))];
            Given += pieces.Length;
            GivenBy[ask.Peer.Value] = GivenBy.GetValueOrDefault(ask.Peer.Value) + pieces.Length;
            if (outcome == FetchOutcome.Timeout) TimedOut++;
            StateReply reply = new(ask.RequestId, ask.Peer, outcome, pieces, covered, after, retryAfter);
            Enqueue(after, new StateFetchEvent.Replied(reply));
        }

        // A source with gaps is always missing the same items.
        bool Has(StateItemKey key) => State.Items.ContainsKey(key) && (manner != "holey" || key.Hash.Bytes[7] % 3 > 0);
    }

    private static TimeSpan Ms(int time) => TimeSpan.FromMilliseconds(time);

    private void Later(int milliseconds, StateFetchEvent e) => Enqueue(Ms(milliseconds), e);

    private void Enqueue(TimeSpan after, StateFetchEvent e) => _events.Enqueue((_life, e), (Now + after, _order++));
}
