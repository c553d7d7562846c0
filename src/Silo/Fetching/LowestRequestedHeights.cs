using System.Collections.Concurrent;

namespace OpSync.Silo.Fetching;

/// <summary>Remembers the lowest height that was asked for on behalf of each range. Thread-safe.</summary>
/// <remarks>When the silo stops, it still asks for missing blocks above that height. Without such a block, those below it that
/// have already come could not be linked, and would be lost. Ranges beyond <see cref="RangesMax"/> are not remembered.</remarks>
internal sealed class LowestRequestedHeights
{
    /// <summary>Most ranges remembered.</summary>
    public const int RangesMax = 4_096;

    private readonly ConcurrentDictionary<RangeKey, ulong> _lowest = new();

    /// <summary>Notes that a height was asked for.</summary>
    public void Add(RangeKey range, ulong number)
    {
        if (_lowest.TryGetValue(range, out ulong lowest) ? number >= lowest : _lowest.Count >= RangesMax) return;
        _lowest.AddOrUpdate(range, number, (_, known) => Math.Min(known, number));
    }

    /// <summary>Forgets a range.</summary>
    public void Remove(RangeKey range) => _lowest.TryRemove(range, out _);

    /// <summary>True if the height lies above the lowest one asked for.</summary>
    public bool IsAbove(RangeKey range, ulong number) => _lowest.TryGetValue(range, out ulong lowest) && number > lowest;
}
