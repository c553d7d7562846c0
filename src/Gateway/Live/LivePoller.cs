using OpSync.Gateway.Json;

namespace OpSync.Gateway.Live;

/// <summary>
/// Runs a feed's reads, publishes their results, and tracks the age of each. A read that fails or hangs keeps its last result,
/// and does not hold up the others.
/// </summary>
/// <remarks>Not thread-safe: one pass runs at a time.</remarks>
internal sealed class LivePoller(LiveLog log, TimeProvider time)
{
    /// <summary>An item is stale after this time without a successful read, so that a single failure is harmless.</summary>
    public static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(5);

    /// <summary>The same while another item is stale, because a late read then probably has the same cause.</summary>
    private static readonly TimeSpan ImpairedAgeMax = TimeSpan.FromSeconds(2);

    /// <summary>Maximum wait for a new read. A later pass publishes a later result.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(500);

    private ReadState[] _roots = [];

    /// <summary>Runs one pass, and returns the items that are stale after it.</summary>
    public async Task<StaleItemJson[]> PollAsync(IEnumerable<LiveRead> reads)
    {
        _roots = await RefreshAsync(_roots, reads);
        HashSet<string> known = [];
        List<StaleItemJson> stale = [];
        List<StaleItemJson> late = [];
        foreach (ReadState root in _roots) Publish(root, known, stale, late);
        log.Retain(known);
        if (stale.Count > 0) stale.AddRange(late);
        return [.. stale.Distinct()];
    }

    private Task<ReadState[]> RefreshAsync(ReadState[] previous, IEnumerable<LiveRead> reads)
    {
        Dictionary<string, ReadState> states = previous.ToDictionary(static s => s.Read.Key);
        return Task.WhenAll(reads.DistinctBy(static r => r.Key).Select(read =>
            RefreshAsync(states.GetValueOrDefault(read.Key) ?? new ReadState(read, new Response(null, time)))));
    }

    private async Task<ReadState> RefreshAsync(ReadState state)
    {
        if (state.Pending is null)
        {
            state.AskedAt ??= time.GetTimestamp();
            state.Pending = RunAsync(state.Read);
            Task waiting = state.Pending.WaitAsync(WaitMax, time);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (state.Pending.IsCompleted)
        {
            Response response = await state.Pending;
            state.Pending = null;
            if (response.Result is not null)
            {
                state.Last = response;
                state.AskedAt = null;
                state.HasFinalResult = state.HasLeft;
            }
        }

        state.Children = await RefreshAsync(state.Children, state.Last.Result is { } result ? ListChildren(state, result) : []);
        return state;
    }

    /// <summary>Returns a result's children, and those that it no longer reads until they have been read once more.</summary>
    /// <remarks>Without that read, a range that ends together with many others would keep its last event as running.</remarks>
    private static List<LiveRead> ListChildren(ReadState parent, LiveResult result)
    {
        List<LiveRead> reads = [.. result.Children];
        HashSet<string> unread = [.. result.UnreadKeys.Except(reads.Select(static r => r.Key))];
        foreach (ReadState child in parent.Children)
        {
            bool hasLeft = unread.Contains(child.Read.Key);
            if (hasLeft && !child.HasLeft) child.Pending = null;   // its result may predate the change
            child.HasLeft = hasLeft;
            child.HasFinalResult &= hasLeft;
            if (hasLeft && !child.HasFinalResult) reads.Add(child.Read);
        }

        return reads;
    }

    private async Task<Response> RunAsync(LiveRead read) => new(await read.RunAsync(), time);

    private void Publish(ReadState state, HashSet<string> known, List<StaleItemJson> stale, List<StaleItemJson> late)
    {
        TimeSpan age = time.GetElapsedTime(state.Last.Timestamp);

        // A result is also old after a time without subscribers, which is no reason to publish a failure.
        bool isOverdue = state.AskedAt is { } askedAt && time.GetElapsedTime(askedAt) > AgeMax;
        if (state.Last.Result is not { } result)
        {
            known.Add(state.Read.Key);

            // A subscriber may still have the item from an earlier feed, so a heartbeat must not imply that it is current.
            stale.Add(StaleItemJson.Of(state.Read.Key, age: null));
            if (isOverdue && state.Read.Substitute is { } substitute) Set(state.Read.Key, substitute(state.Last.At));
            return;
        }

        known.UnionWith(result.UnreadKeys);
        foreach (LiveItem item in result.Items)
        {
            known.Add(item.Key);
            if (item.Json is null)
            {
                stale.Add(StaleItemJson.Of(item.Key, age: null));
                continue;
            }

            TimeSpan before = item.StaleFor.GetValueOrDefault();
            Set(item.Key, isOverdue && item.WhenStale is { } whenStale ? whenStale(state.Last.At - before) : item.Json);
            if (TypeOf(item.Key) == LiveEvent.Reorg) continue;
            if (age > AgeMax || item.StaleFor is not null) stale.Add(StaleItemJson.Of(item.Key, age + before));
            else if (age > ImpairedAgeMax && state.AskedAt is not null) late.Add(StaleItemJson.Of(item.Key, age));
        }

        foreach (ReadState child in state.Children) Publish(child, known, stale, late);
    }

    private void Set(string key, byte[] json) => log.Set(key, TypeOf(key), json);

    private static string TypeOf(string key) => key[..key.IndexOf('/', StringComparison.Ordinal)];

    private sealed record Response(LiveResult? Result, long Timestamp, DateTimeOffset At)
    {
        public Response(LiveResult? result, TimeProvider time) : this(result, time.GetTimestamp(), time.GetUtcNow())
        {
        }
    }

    private sealed class ReadState(LiveRead read, Response start)
    {
        public LiveRead Read => read;

        /// <summary>The last successful response. Before it: no result, and the time of the first attempt.</summary>
        public Response Last { get; set; } = start;

        public Task<Response>? Pending { get; set; }

        /// <summary>When the first attempt since the last successful response started.</summary>
        public long? AskedAt { get; set; }

        /// <summary>True if the item still exists, but its parent no longer lists the read.</summary>
        public bool HasLeft { get; set; }

        /// <summary>True if a read has succeeded since then.</summary>
        public bool HasFinalResult { get; set; }

        public ReadState[] Children { get; set; } = [];
    }
}
