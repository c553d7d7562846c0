namespace OpSync.Gateway.Live;

/// <summary>One request of a feed. It fails or hangs independently of the others.</summary>
/// <param name="Key">The key of the item that it reads, or else a key of the same format for its list.</param>
/// <param name="RunAsync">Returns null if the read failed.</param>
internal sealed record LiveRead(string Key, Func<Task<LiveResult?>> RunAsync)
{
    /// <summary>Returns the event that stands in for an item that could not be read at all since the given time.</summary>
    public Func<DateTimeOffset, byte[]>? Substitute { get; init; }
}

/// <summary>The result of a <see cref="LiveRead"/>.</summary>
internal sealed record LiveResult(params LiveItem[] Items)
{
    /// <summary>The reads that follow from this result, such as a chain's ranges. They continue while this read fails.</summary>
    public LiveRead[] Children { get; init; } = [];

    /// <summary>Keys of items that exist although the feed does not read them, and so must not be reported as removed.</summary>
    public string[] UnreadKeys { get; init; } = [];
}

/// <summary>The state of one item.</summary>
/// <param name="Key">The event's type, a slash and the item's ID.</param>
/// <param name="Json">Null if the item exists, but its state is unknown.</param>
internal sealed record LiveItem(string Key, byte[]? Json)
{
    /// <summary>Age of the state if it is the last known one; null if it is current.</summary>
    public TimeSpan? StaleFor { get; init; }

    /// <summary>
    /// Returns the event that replaces this one once it is stale, given the time of its read. It is for subscribers that ignore
    /// heartbeats, and omits what holds only for a moment, such as a speed.
    /// </summary>
    public Func<DateTimeOffset, byte[]>? WhenStale { get; init; }
}
