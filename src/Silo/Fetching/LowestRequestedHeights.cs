using System.Collections.Concurrent;

namespace OpSync.Silo.Fetching;

/// <summary>Tracks the lowest height requested for each range. Thread-safe.</summary>
/// <remarks>
/// During shutdown, the silo still requests missing blocks above that height. Otherwise the blocks already received below them
/// could not be linked and would be lost. At most <see cref="RangesMax"/> ranges are tracked.
/// </remarks>
internal sealed class LowestRequestedHeights
{
    /// <summary>Maximum number of ranges tracked.</summary>
    public const int RangesMax = 4_096;

    private readonly ConcurrentDictionary<RangeKey, ulong> _lowest = new();

    /// <summary>Records a requested height.</summary>
    public void Add(RangeKey range, ulong number)
    {
        if (_lowest.TryGetValue(range, out ulong lowest) ? number >= lowest : _lowest.Count >= RangesMax) return;
        _lowest.AddOrUpdate(range, number, (_, known) => Math.Min(known, number));
    }

    /// <summary>Stops tracking a range.</summary>
    public void Remove(RangeKey range) => _lowest.TryRemove(range, out _);

    /// <summary>True if the height is above the lowest one requested.</summary>
    public bool IsAbove(RangeKey range, ulong number) => _lowest.TryGetValue(range, out ulong lowest) && number > lowest;
}
