using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>
/// Simulates one range with honest peers whose responses are occasionally much slower, in virtual time from one seed. Measures
/// how long the cursor stalls.
/// </summary>
internal sealed class Latency(int seed, int peers, int inFlight, int slowOneIn, double slowFactor)
{
    private readonly PriorityQueue<RangeEvent, (TimeSpan At, long Order)> _events = new();
    private readonly Random _random = new(seed);
    private readonly HashSet<ulong> _cancelled = [];
    private readonly List<TimeSpan> _waits = [];
    private readonly List<TimeSpan> _answers = [];
    private readonly HashSet<ulong> _open = [];
    private long _order;

    public RangeSyncOptions Options { get; init; } = new();

    /// <summary>Mean response time; actual times vary by up to a third.</summary>
    public TimeSpan RoundTrip { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>Overrides a peer's response time, for peers whose speed changes.</summary>
    public Func<PeerKey, TimeSpan, TimeSpan>? Pace { get; init; }

    /// <summary>Whether one response can carry consecutive blocks.</summary>
    public bool GiveRuns { get; init; }

    public TimeSpan Now { get; private set; }

    /// <summary>One entry per request, in order: true for a hedged request.</summary>
    public List<bool> Requests { get; } = [];

    /// <summary>The peer and time of each request, in order.</summary>
    public List<(PeerKey Peer, TimeSpan At)> Asked { get; } = [];

    /// <summary>Number of consecutive-height runs requested from a peer in one batch, each of which fits one response.</summary>
    public int Runs { get; private set; }

    public TimeSpan MedianAnswer => Quantile(_answers, 0.5);

    public int Stalls => _waits.Count;

    /// <summary>Returns a quantile of the cursor's stall durations.</summary>
    public TimeSpan CursorStall(double share) => Quantile(_waits, share);

    public void Run(int blocks, Action<RangeSync, TimeSpan>? look = null)
    {
        RangeSync core = new(Script.Target(1, (ulong)blocks), Options, [], seed);
        Post(TimeSpan.Zero, new RangeEvent.PeersChanged(
            [.. Enumerable.Range(0, peers).Select(i => new AvailablePeer(new PeerKey($"p{i}"), inFlight, Headers: GiveRuns))]));
        ulong? cursor = (ulong)blocks;
        TimeSpan cursorSince = TimeSpan.Zero, wake = TimeSpan.MaxValue;
        while (core.Result == RangeResult.None)
        {
            RangeEvent next = new RangeEvent.Tick();
            if (_events.TryPeek(out _, out (TimeSpan At, long) at) && at.At <= wake) (Now, next) = (at.At, _events.Dequeue());
            else Now = wake > Now ? wake : Now;
            if (next is RangeEvent.Replied replied && _cancelled.Remove(replied.Items[0].RequestId)) continue;

            RangeCommands todo = core.Step(next, Now);
            wake = todo.WakeAt;
            Carry(todo);
            look?.Invoke(core, Now);
            ulong? reached = core.GetStatus(Now).Cursor;
            if (reached == cursor) continue;

            if (Now > cursorSince) _waits.Add(Now - cursorSince);
            (cursor, cursorSince) = (reached, Now);
        }

        Assert.Equal(RangeResult.Complete, core.Result);
    }

    private void Carry(RangeCommands todo)
    {
        if (todo.Promote.Count > 0)
            Post(TimeSpan.FromMilliseconds(2), new RangeEvent.Acknowledged([.. todo.Promote.Select(b => new StoreAck(b, null))]));
        foreach (RequestCancellation needless in todo.Cancel) _cancelled.UnionWith(needless.RequestIds);
        foreach (RequestBatch ask in todo.Requests)
        {
            ulong[] heights = [.. ask.Items.Select(static i => i.Number).Order()];
            Runs += 1 + heights.Skip(1).Zip(heights, static (next, last) => next - last).Count(static gap => gap > 1);
            foreach (BlockRequest item in ask.Items)
            {
                Requests.Add(!_open.Add(item.Number));
                Asked.Add((ask.Peer, Now));
                TimeSpan time = RoundTrip * (2.0 / 3 + _random.NextDouble() * 2 / 3);
                if (slowOneIn > 0 && _random.Next(slowOneIn) == 0) time *= slowFactor;
                if (Pace is not null) time = Pace(ask.Peer, Now);
                _answers.Add(time);
                Post(time, new RangeEvent.Replied(
                    [new FetchReply(item.RequestId, ask.Peer, item.Number, FetchOutcome.Good, TestChain.Block(item.Number))]));
            }
        }
    }

    private void Post(TimeSpan delay, RangeEvent e) => _events.Enqueue(e, (Now + delay, _order++));

    private static TimeSpan Quantile(List<TimeSpan> times, double share)
    {
        List<TimeSpan> sorted = [.. times.Order()];
        return sorted[(int)((sorted.Count - 1) * share)];
    }
}
