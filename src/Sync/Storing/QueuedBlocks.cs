using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>Tracks the blocks that a store writer has not made durable yet, and the ranges that wait for them.</summary>
/// <remarks>Thread-safe. The writer's queues bound its size.</remarks>
public sealed class QueuedBlocks
{
    /// <summary>Interval for <see cref="FindDelayed"/>. A range repeats a promotion only after missing several notices.</summary>
    public static readonly TimeSpan NoticePeriod = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly Dictionary<(ulong ChainId, Hash32 Hash), Entry> _blocks = [];

    public bool Contains(ulong chainId, Hash32 hash)
    {
        lock (_lock) return _blocks.ContainsKey((chainId, hash));
    }

    /// <summary>Adds a job's block, or joins the same block of an earlier job.</summary>
    /// <returns>False if it has joined.</returns>
    public bool Add(StoreJob job)
    {
        StoredBlock block = job.Item.Block;
        lock (_lock)
        {
            if (TryJoin(job.ChainId, block.Hash, job.Item.Rank, job.Range)) return false;
            Entry entry = new(block.Number) { Rank = job.Item.Rank, Ranges = job.Range is { } range ? [range] : [] };
            _blocks.Add((job.ChainId, block.Hash), entry);
            return true;
        }
    }

    /// <summary>Lets a range wait for a queued block too. The highest rank counts.</summary>
    /// <returns>False if the block is not queued.</returns>
    public bool TryJoin(ulong chainId, Hash32 hash, TrustRank rank, RangeKey? range)
    {
        lock (_lock)
        {
            if (!_blocks.TryGetValue((chainId, hash), out Entry? entry)) return false;
            if (rank > entry.Rank) entry.Rank = rank;
            if (range is { } waiting && !entry.Ranges.Contains(waiting)) entry.Ranges = [.. entry.Ranges, waiting];
            return true;
        }
    }

    /// <summary>Returns an item with the highest rank that its block was promoted with.</summary>
    public AppendItem WithHighestRank(ulong chainId, AppendItem item)
    {
        lock (_lock)
        {
            return _blocks.TryGetValue((chainId, item.Block.Hash), out Entry? entry) ? item with { Rank = entry.Rank } : item;
        }
    }

    /// <summary>Removes a durable block, and returns the ranges that waited for it.</summary>
    /// <returns>Null if the block was promoted with a higher rank meanwhile, and so must be appended again.</returns>
    public RangeKey[]? Complete(ulong chainId, AppendItem durable)
    {
        lock (_lock)
        {
            if (!_blocks.TryGetValue((chainId, durable.Block.Hash), out Entry? entry)) return [];
            if (entry.Rank > durable.Rank) return null;
            _blocks.Remove((chainId, durable.Block.Hash));
            return entry.Ranges;
        }
    }

    /// <summary>Removes a block that will not be stored.</summary>
    public void Remove(ulong chainId, Hash32 hash)
    {
        lock (_lock) _blocks.Remove((chainId, hash));
    }

    /// <summary>Returns each range's heights that were already queued at the previous call. A fast store has none.</summary>
    public ILookup<RangeKey, ulong> FindDelayed()
    {
        lock (_lock)
        {
            ILookup<RangeKey, ulong> delayed = GroupByRange(_blocks.Values.Where(static e => e.IsDelayed));
            foreach (Entry entry in _blocks.Values) entry.IsDelayed = true;
            return delayed;
        }
    }

    /// <summary>Returns each range's heights, and forgets the ranges. The blocks stay queued.</summary>
    public ILookup<RangeKey, ulong> ReleaseRanges()
    {
        lock (_lock)
        {
            ILookup<RangeKey, ulong> released = GroupByRange(_blocks.Values);
            foreach (Entry entry in _blocks.Values) entry.Ranges = [];
            return released;
        }
    }

    private static ILookup<RangeKey, ulong> GroupByRange(IEnumerable<Entry> entries) => entries
        .SelectMany(static e => e.Ranges, static (e, range) => (Range: range, e.Number))
        .ToLookup(static p => p.Range, static p => p.Number);

    private sealed class Entry(ulong number)
    {
        public ulong Number => number;

        public TrustRank Rank { get; set; }

        public RangeKey[] Ranges { get; set; } = [];

        public bool IsDelayed { get; set; }
    }
}
