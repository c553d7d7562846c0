namespace OpSync.Sync.Chains;

/// <summary>Counts the blocks that a chain's ranges have fetched since it was activated, for each of their owners.</summary>
/// <param name="startedAt">Time of the activation. What an older range has fetched until its first poll is not counted.</param>
internal sealed class FetchedBlockCounter(DateTimeOffset startedAt)
{
    /// <summary>Several times the limit of tokens, because the names of removed tokens stay.</summary>
    private const int NamesMax = 1_024;

    private readonly Dictionary<string, long> _byOwner = [];

    public IReadOnlyDictionary<string, long> ByOwner => _byOwner;

    public void Count(OpenRange range, RangeProgress progress)
    {
        long before = range.CountedBlocks ?? (range.Began >= startedAt ? 0 : progress.Fetched);
        range.CountedBlocks = Math.Max(before, progress.Fetched);
        if (progress.Fetched <= before) return;
        foreach (string owner in RangeOwners.ListCallers(range) ?? [])
        {
            if (_byOwner.Count < NamesMax || _byOwner.ContainsKey(owner))
                _byOwner[owner] = _byOwner.GetValueOrDefault(owner) + progress.Fetched - before;
        }
    }
}
