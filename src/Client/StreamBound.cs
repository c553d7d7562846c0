using System.Globalization;

namespace OpSync.Client;

/// <summary>The first or last block of a stream: a height, or a head or a time, which the gateway resolves once.</summary>
public readonly record struct StreamBound
{
    private readonly ulong _number;

    /// <summary>A head or a time, as the gateway accepts it; null for a height.</summary>
    private readonly string? _unresolved;

    private StreamBound(ulong number, string? unresolved)
    {
        _number = number;
        _unresolved = unresolved;
    }

    /// <summary>The height, or null for a head or a time.</summary>
    internal ulong? Number => _unresolved is null ? _number : null;

    /// <summary>True for a time, and false for a height or a head.</summary>
    internal bool IsTime { get; private init; }

    /// <summary>The block at a height.</summary>
    public static implicit operator StreamBound(ulong number) => new(number, null);

    /// <summary>The block that is this head when the stream begins.</summary>
    public static implicit operator StreamBound(ChainHead head) => new(0, head.ToString().ToLowerInvariant());

    /// <summary>The first block at or after a time, or as the end of a stream, the last block before it.</summary>
    public static implicit operator StreamBound(DateTimeOffset time) =>
        new(0, time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture)) { IsTime = true };

    /// <summary>The time at which a day begins in UTC.</summary>
    public static implicit operator StreamBound(DateOnly day) => new DateTimeOffset(day, TimeOnly.MinValue, TimeSpan.Zero);

    /// <summary>Returns the height, the head's name in lowercase, or the time in UTC.</summary>
    public override string ToString() => _unresolved ?? _number.ToString(CultureInfo.InvariantCulture);
}
