namespace OpSync.Modules.Heads.Following;

/// <summary>Tracks the resolved addresses of a chain's trusted sources, to find two names of one node.</summary>
internal sealed class SourceAddressTracker
{
    /// <summary>How long a previous address counts. After a node has moved, its names do not all change at once.</summary>
    private static readonly TimeSpan Overlap = TimeSpan.FromMinutes(2);

    private readonly Dictionary<string, (string Current, string? Previous, Instant ChangedAt)> _known =
        new(StringComparer.Ordinal);

    /// <param name="address">Null if the lookup failed, which keeps the last address.</param>
    public void Set(string source, string? address, Instant now)
    {
        string? before = _known.GetValueOrDefault(source).Current;
        if (address is not null && address != before) _known[source] = (address, before, now);
    }

    public bool AreSameNode(string first, string second, Instant now) =>
        ListRecent(first, now).Intersect(ListRecent(second, now), StringComparer.Ordinal).Any();

    private string[] ListRecent(string source, Instant now)
    {
        if (!_known.TryGetValue(source, out var known)) return [];
        return known.Previous is { } previous && now - known.ChangedAt < Overlap ? [known.Current, previous] : [known.Current];
    }
}
