using OpSync.Codec.Primitives;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Live;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>What a reader of new heads gets at once.</summary>
/// <param name="Things">Heads or logs, in their order; null while nobody gives them.</param>
/// <param name="IsWhole">False if more of the same event comes with the next call.</param>
internal readonly record struct HeadPart(IReadOnlyList<byte[]>? Things, bool IsWhole = true)
{
    /// <summary>Nobody gives the receipts that are needed. They may come later.</summary>
    public static readonly HeadPart Lacking = new(null, IsWhole: false);

    /// <summary>Something was missed, and nobody can say what. The reader has to begin anew.</summary>
    public static readonly HeadPart Lost = new(null);

    /// <summary>The chain has left what was being read. The reader finds out what it has missed.</summary>
    public static readonly HeadPart Behind = new([], IsWhole: false) { IsBehind = true };

    public bool IsLost => Things is null && IsWhole;

    public bool IsBehind { get; private init; }
}

/// <summary>One reader's place among the new heads of a chain. Who reads logs misses none, however long it was away.</summary>
/// <param name="logs">The logs of new blocks; null for the blocks themselves.</param>
/// <param name="write">Writes a head for a reader of blocks.</param>
internal sealed class HeadReader(HeadFeed feed, LogTail? logs, Func<LiveEvent, byte[]> write)
{
    private long _place = Begin(feed, logs);
    private LiveEvent? _open;   // the event that is being told
    private bool _isBehind;

    /// <summary>Reads on.</summary>
    /// <returns>Null if there is nothing new.</returns>
    public async Task<HeadPart?> NextAsync()
    {
        if (_open is null)
        {
            LiveEvent? next = feed.Log.After(_place, 1) is [var first] ? first : null;
            if (_isBehind || !feed.Log.HasAllAfter(_place))
            {
                if (logs is null) return HeadPart.Lost;
                (next, bool isLost) = await logs.CatchUpAsync(feed.Log, _place);
                if (next is null) return isLost ? HeadPart.Lost : HeadPart.Lacking;
                _isBehind = next.Type != HeadFeed.Gap;   // first what the chain has left, then the rest
            }

            if ((_open = next) is null) return null;
        }

        HeadPart part = logs is not null ? await logs.TakeAsync(_open)
            : new HeadPart(_open.Type == HeadFeed.Head ? [write(_open)] : []);
        if (part is { Things: not null, IsWhole: true }) (_place, _open) = (_open.Sequence, null);
        if (part.IsBehind) (_isBehind, _open) = (true, null);
        return part;
    }

    /// <summary>A reader of logs can catch up from its first block, also if it has read nothing yet.</summary>
    private static long Begin(HeadFeed feed, LogTail? logs)
    {
        (long sequence, BlockId? block) = feed.Place;
        logs?.BeginAbove(block);
        return sequence;
    }
}
