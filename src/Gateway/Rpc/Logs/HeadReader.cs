using OpSync.Codec.Primitives;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Live;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>What a reader of new heads gets at once.</summary>
/// <param name="Items">Heads or logs, in their order; null while nobody gives them.</param>
/// <param name="IsComplete">False if more of the same event comes with the next call.</param>
internal readonly record struct SubscriptionChunk(IReadOnlyList<byte[]>? Items, bool IsComplete = true)
{
    /// <summary>Nobody gives the receipts that are needed. They may come later.</summary>
    public static readonly SubscriptionChunk Unavailable = new(null, IsComplete: false);

    /// <summary>Something was missed, and nobody can say what. The reader has to begin anew.</summary>
    public static readonly SubscriptionChunk Lost = new(null);

    /// <summary>The chain has left what was being read. The reader finds out what it has missed.</summary>
    public static readonly SubscriptionChunk Behind = new([], IsComplete: false) { IsBehind = true };

    public bool IsLost => Items is null && IsComplete;

    public bool IsBehind { get; private init; }
}

/// <summary>One reader's place among the new heads of a chain. Who reads logs misses none, however long it was away.</summary>
/// <param name="logs">The logs of new blocks; null for the blocks themselves.</param>
/// <param name="write">Writes a head for a reader of blocks.</param>
internal sealed class HeadReader(HeadFeed feed, LogTail? logs, Func<LiveEvent, byte[]> write)
{
    private long _cursor = Begin(feed, logs);
    private LiveEvent? _open;   // the event that is being told
    private bool _isBehind;

    /// <summary>Reads on.</summary>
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
                _isBehind = next.Type != HeadFeed.Gap;   // first what the chain has left, then the rest
            }

            if ((_open = next) is null) return null;
        }

        SubscriptionChunk chunk = logs is not null ? await logs.TakeAsync(_open)
            : new SubscriptionChunk(_open.Type == HeadFeed.Head ? [write(_open)] : []);
        if (chunk is { Items: not null, IsComplete: true }) (_cursor, _open) = (_open.Sequence, null);
        if (chunk.IsBehind) (_isBehind, _open) = (true, null);
        return chunk;
    }

    /// <summary>A reader of logs can catch up from its first block, also if it has read nothing yet.</summary>
    private static long Begin(HeadFeed feed, LogTail? logs)
    {
        (long sequence, BlockId? block) = feed.Cursor;
        logs?.BeginAbove(block);
        return sequence;
    }
}
