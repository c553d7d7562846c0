using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Grains.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>
/// Downloads a range's headers in descending order ahead of its blocks, one request at a time, within the turns of the range's
/// grain. If no peer serves headers, it does nothing, and the range links its blocks in quarantine.
/// </summary>
/// <param name="report">Reports expected and verified hashes to the range core.</param>
internal sealed class HeaderDownloader(
    RangeKey range, HeaderSyncCursor headerCursor, SourceFailoverClient failoverClient,
    TimeProvider time, Action<RangeEvent> report)
{
    /// <summary>
    /// A response with fewer headers than this, although more are available, triggers a backoff. This avoids a tight loop with a
    /// peer that serves one header at a time.
    /// </summary>
    private const int SmallResponseThreshold = 32;

    private const int DoublingsMax = 3;

    /// <summary>Initial backoff if no peer has the next headers. Doubles up to 8 times this value.</summary>
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(1);

    /// <summary>Blocks wait this long for their headers. After a slower or shorter response, they no longer wait.</summary>
    private static readonly TimeSpan FastResponseMax = TimeSpan.FromSeconds(1);

    private static readonly SourceRetryOptions RetryOptions = new(TimeSpan.FromSeconds(5))
    {
        DoublingsMax = 2,
        RetryRoundsMax = 2,
        TimeMax = TimeSpan.FromSeconds(30),
    };

    private List<PeerKey> _sources = [];   // peers that serve headers stay in front
    private bool _isRequesting;
    private bool _isFast = true;
    private int _failures;

    /// <summary>Headers linked so far.</summary>
    public long Linked { get; private set; }

    /// <summary>Replaces the set of peers. Previously known peers keep their order.</summary>
    public void SetSources(AvailablePeer[] peers)
    {
        PeerKey[] serving = [.. peers.Where(static p => p.Headers).Select(static p => p.Peer)];
        _sources = [.. _sources.Intersect(serving), .. serving.Except(_sources)];
    }

    /// <summary>Requests the next headers, unless a request is in flight or they are not needed yet.</summary>
    /// <param name="cursor">The highest block that the range is missing; null if there is none.</param>
    public async Task ContinueAsync(BlockId? cursor)
    {
        if (_isRequesting || _sources.Count == 0 || cursor is not { } missing
            || headerCursor.Next(missing) is not var (from, count))
        {
            return;
        }

        _isRequesting = true;
        long started = time.GetTimestamp();
        if (_isFast) report(new RangeEvent.HashesExpected(FastResponseMax));
        HeadersResponse? found = null;
        bool isTooSmall = false;
        int untried = _sources.Count;
        GetHeadersRequest request = new(from.Number, from.Hash, count) { Range = range };
        await foreach ((PeerKey source, PeerResponse response) in failoverClient.SendAsync(
            range.ChainId, request, RetryOptions, [.. _sources]))
        {
            found = response.Value as HeadersResponse;
            isTooSmall = found is { HasMore: true, Hashes.Length: < SmallResponseThreshold };
            if (found is not null && !isTooSmall) break;
            if (--untried == 0) report(new RangeEvent.HashesExpected(TimeSpan.Zero));
            if (_sources.Remove(source)) _sources.Add(source);
            if (isTooSmall) break;
        }

        _isFast = found?.Hashes.Length >= count / 2 && time.GetElapsedTime(started) < FastResponseMax;
        if (!_isFast) report(new RangeEvent.HashesExpected(TimeSpan.Zero));
        if (found is null || isTooSmall) await Task.Delay(new Backoff(InitialBackoff, DoublingsMax).After(_failures++), time);
        else _failures = 0;
        _isRequesting = false;
        if (found is null) return;   // the range's next step retries

        Linked += found.Hashes.Length;
        Hash32[] hashes = [.. found.Hashes, found.BottomParent];
        headerCursor.MoveTo(from.Number, hashes);
        report(new RangeEvent.HashesKnown(from.Number, hashes));
    }
}
