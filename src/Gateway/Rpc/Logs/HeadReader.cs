using OpSync.Codec.Primitives;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Live;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>One chunk of results for a subscription or filter.</summary>
/// <param name="Items">Heads or logs in order; null if they are unavailable.</param>
/// <param name="IsComplete">False if the next call continues the same event.</param>
internal readonly record struct SubscriptionChunk(IReadOnlyList<byte[]>? Items, bool IsComplete = true)
{
    /// <summary>The required receipts are currently unavailable.</summary>
    public static readonly SubscriptionChunk Unavailable = new(null, IsComplete: false);

    /// <summary>Events were missed and cannot be reconstructed. The reader must start over.</summary>
    public static readonly SubscriptionChunk Lost = new(null);

    /// <summary>The blocks being read were reorged out. The reader must catch up.</summary>
    public static readonly SubscriptionChunk Behind = new([], IsComplete: false) { IsBehind = true };

    public bool IsLost => Items is null && IsComplete;

    public bool IsBehind { get; private init; }
}

/// <summary>One reader's cursor into a chain's new heads. A log reader misses no logs, however far it lags.</summary>
/// <param name="logs">The logs of new blocks; null to read the heads themselves.</param>
/// <param name="write">Serializes a head for a head reader.</param>
internal sealed class HeadReader(HeadFeed feed, LogTail? logs, Func<LiveEvent, byte[]> write)
{
    private long _cursor = Begin(feed, logs);
    private LiveEvent? _open;   // the event being delivered
    private bool _isBehind;

    /// <summary>Reads the next chunk.</summary>
    /// <returns>Null if there is nothing new.</returns>
    public async Task<SubscriptionChunk?> NextAsync()
    {
        if (_open is null)
        {
            LiveEvent? next = feed.Log.After(_cursor, 1) is [var first] ? first : null;
            if (_isBehind || !feed.Log.HasAllAfter(_cursor))
            {
                if (logs is null) return SubscriptionChunk.Lost;
                (next, bool isLost) = await logs.CatchUpAsync(feed.Log, _cursor);
                if (next is null) return isLost ? SubscriptionChunk.Lost : SubscriptionChunk.Unavailable;
                _isBehind = next.Type != HeadFeed.Gap;   // reorged-out blocks first, then the gap
            }

            if ((_open = next) is null) return null;
        }

        SubscriptionChunk chunk;
        if (logs is not null) chunk = await logs.TakeAsync(_open);
        else chunk = new SubscriptionChunk(_open.Type == HeadFeed.Head ? [write(_open)] : []);

        if (chunk is { Items: not null, IsComplete: true })
        {
            _cursor = _open.Sequence;
            _open = null;
        }

        if (chunk.IsBehind)
        {
            _isBehind = true;
            _open = null;
        }

        return chunk;
    }

    /// <summary>Records the starting block, so that a log reader can catch up even before its first read.</summary>
    private static long Begin(HeadFeed feed, LogTail? logs)
    {
        (long sequence, BlockId? block) = feed.Cursor;
        logs?.BeginAbove(block);
        return sequence;
    }
}
