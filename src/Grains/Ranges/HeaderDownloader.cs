using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Grains.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Walks down the headers of a range ahead of its blocks, within the turns of the range's grain: one question after the
/// other. If no peer gives headers, it does nothing, and the range links its blocks in quarantine.</summary>
/// <param name="onHashesKnown">Tells the range core which hashes are known.</param>
internal sealed class HeaderDownloader(
    RangeKey range, HeaderSyncCursor headerCursor, SourceFailoverClient failoverClient, TimeProvider time, Action<RangeEvent> onHashesKnown)
{
    /// <summary>Fewer headers in an answer, though there are more, are a crumb: whoever gives one at a time must not be asked in
    /// a loop.</summary>
    private const int SmallResponseThreshold = 32;

    private const int DoublingsMax = 3;

    /// <summary>If nobody has the next headers, they are asked for again after this time, doubling to eight times.</summary>
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(1);

    private static readonly SourceRetryOptions s_retryOptions = new(TimeSpan.FromSeconds(5))
    {
        DoublingsMax = 2,
        RetryRoundsMax = 2,
        TimeMax = TimeSpan.FromSeconds(30),
    };

    private List<PeerKey> _sources = [];   // whoever gives headers stays in front
    private bool _isRequesting;
    private int _failures;

    /// <summary>Headers linked so far.</summary>
    public long Linked { get; private set; }

    /// <summary>Takes the whole set of peers. Those known before keep their places.</summary>
    public void SetSources(AvailablePeer[] peers)
    {
        PeerKey[] serving = [.. peers.Where(static p => p.Headers).Select(static p => p.Peer)];
        _sources = [.. _sources.Intersect(serving), .. serving.Except(_sources)];
    }

    /// <summary>Asks for the next headers, unless that is under way or they are not needed yet.</summary>
    /// <param name="cursor">The highest block that the range lacks; null if there is none.</param>
    public async Task ContinueAsync(BlockId? cursor)
    {
        if (_isRequesting || _sources.Count == 0 || cursor is not { } missing || headerCursor.Next(missing) is not var (from, count)) return;
        _isRequesting = true;
        HeadersResponse? found = null;
        bool isTooSmall = false;
        GetHeadersRequest request = new(from.Number, from.Hash, count) { Range = range };
        await foreach ((PeerKey source, PeerResponse response) in failoverClient.SendAsync(range.ChainId, request, s_retryOptions, [.. _sources]))
        {
            found = response.Value as HeadersResponse;
            isTooSmall = found is { HasMore: true, Hashes.Length: < SmallResponseThreshold };
            if (found is not null && !isTooSmall) break;
            if (_sources.Remove(source)) _sources.Add(source);
            if (isTooSmall) break;
        }

        if (found is null || isTooSmall) await Task.Delay(InitialBackoff * (1 << Math.Min(_failures++, DoublingsMax)), time);
        else _failures = 0;
        _isRequesting = false;
        if (found is null) return;   // the range's next step asks again

        Linked += found.Hashes.Length;
        Hash32[] hashes = [.. found.Hashes, found.BottomParent];
        headerCursor.MoveTo(from.Number, hashes);
        onHashesKnown(new RangeEvent.HashesKnown(from.Number, hashes));
    }
}
