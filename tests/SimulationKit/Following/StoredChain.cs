using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Following;

/// <summary>
/// A minimal block store for one chain: blocks by hash, and the canonical block and rank per height. It follows the rules of the
/// real stores (<see cref="CanonicalAppendRules"/>, <see cref="CanonicalSwitch"/>, <see cref="RankPropagation"/>) and checks
/// after each change that adjacent canonical blocks link.
/// </summary>
/// <param name="pointed">Called whenever a block becomes canonical.</param>
internal sealed class StoredChain(Action<BlockId>? pointed = null)
{
    private readonly RowTable _rows = new();
    private readonly Dictionary<Hash32, Hash32> _parents = [];   // of every stored block
    private readonly List<StoredReorg> _changes = [];

    // Cached results are valid below the lowest height written since, so a step costs the same for a chain of any length.
    private readonly List<ulong> _written = [];
    private readonly Dictionary<TrustRank, (int Version, List<BlockRun> Runs)> _runs = [];
    private readonly Dictionary<(Anchor, ulong), int> _raised = [];

    /// <summary>
    /// True to append like older store versions: a higher rank replaces a block immediately, without link checks.
    /// </summary>
    public bool IsCareless { get; set; }

    /// <summary>Heights of broken links left by an older version, which the process that opens the store must repair.</summary>
    public HashSet<ulong> OldBreaks { get; } = [];

    public bool Has(Hash32 hash) => _parents.ContainsKey(hash);

    /// <summary>Stores a block.</summary>
    /// <returns>True if the block is canonical afterwards.</returns>
    public bool Append(BlockId block, Hash32 parent, TrustRank rank) => Place(block, parent, rank).Conflict is null;

    /// <summary>Stores a block and returns its placement.</summary>
    public Placement Place(BlockId block, Hash32 parent, TrustRank rank)
    {
        _parents[block.Hash] = parent;
        CanonicalRow? stands = Row(block.Number);
        Placement put = IsCareless
            ? new Placement(stands is null || rank > stands.Value.Rank, rank, null, null)
            : CanonicalAppendRules.Place(
                block.Hash, parent, rank, stands, block.Number == 0 ? null : Row(block.Number - 1), Row(block.Number + 1));
        if (put.IsCanonical) Set(block, put.Rank);
        Check(block.Number);
        return put;
    }

    /// <summary>Makes stored blocks canonical, all or none.</summary>
    public bool Repoint(IReadOnlyList<BlockId> blocks, TrustRank rank)
    {
        CanonicalSwitch change = new([.. blocks.Select(b => (b, _parents[b.Hash]))], rank);
        foreach ((ulong number, CanonicalRow row) in _rows.In(new BlockRange(change.From, ulong.MaxValue)))
        {
            if (!change.Visit(number, row)) break;
        }

        if (!change.IsAllowed) return false;
        foreach (BlockId block in change.Raised.Concat(change.Replacements.Select(static t => t.Block))) Set(block, rank);
        if (change.Doubted is { } below) SetRank(below, TrustRank.Doubted);
        if (change.Above is { } above)
        {
            for (ulong n = above.Heights.First; n <= above.Heights.Last; n++) SetRank(n, above.Rank);
        }

        Note(change.Change);
        Check(blocks[0].Number, (change.Above?.Heights.Last ?? blocks[^1].Number) + 1);
        return true;
    }

    /// <summary>Makes a stored block and its ancestors canonical, as requested.</summary>
    public SetCanonicalResult Switch(SetCanonicalRequest order)
    {
        ReorgPlanner walk = new(order, int.MaxValue);
        while (walk.Outcome is null)
        {
            if (walk.Take(Find(walk.At.Number)))
                walk.Descend(_parents.TryGetValue(walk.At.Hash, out Hash32 parent) ? parent : null);
        }

        SetCanonicalResult outcome = walk.Outcome.Value;
        if (outcome.Kind != SetCanonicalOutcome.Done || Repoint(walk.Changes, order.Rank)) return outcome;
        foreach (ulong number in (ulong[])[walk.Changes[0].Number - 1, walk.Changes[^1].Number + 1])
        {
            if (Row(number) is { } row && row.Rank > order.Rank)
                return new SetCanonicalResult(
                    order.Target, SetCanonicalOutcome.Forbidden, walk.Changes[0], new BlockId(number, row.Hash), row.Rank);
        }

        return new SetCanonicalResult(order.Target, SetCanonicalOutcome.Missing, walk.Changes[^1]);
    }

    /// <summary>Returns true if blocks were reorged out after the given change.</summary>
    public bool HasChangedSince(long sequence) => _changes is [.., var last] && last.Sequence > sequence;

    /// <summary>Returns the reorgs after the given change.</summary>
    public StoredReorg[] ChangesAfter(long sequence) => [.. _changes.Where(c => c.Sequence > sequence)];

    /// <summary>Returns the canonical entry at a height, even if it is rejected.</summary>
    public CanonicalEntry? Find(ulong number) => Row(number) is { } row ? new CanonicalEntry(number, row.Hash, row.Rank) : null;

    /// <summary>Lowers ranks, as the real stores do.</summary>
    public void Lower(BlockRange range, TrustRank most)
    {
        List<(BlockId Block, CanonicalRow Row)> lowered =
        [
            .. _rows.In(range).Where(r => r.Row.Rank > most && r.Row.Rank is > TrustRank.Caller and < TrustRank.Finalized)
                .Select(static r => (new BlockId(r.Number, r.Row.Hash), r.Row)).Reverse(),
        ];
        foreach ((BlockId block, _) in lowered) SetRank(block.Number, most);
        if (most < TrustRank.Signed) Note(StoredReorg.FromLowered(lowered));
    }

    /// <summary>Raises the rank of canonical blocks that link to an anchor, if its own block is canonical.</summary>
    public void Raise(Anchor anchor, ulong first = 0)
    {
        if (_raised.TryGetValue((anchor, first), out int version) && LowestWrittenSince(version) > anchor.Number + 1)
        {
            _raised[(anchor, first)] = _written.Count;
            return;
        }

        RankPropagation raise = new(anchor.Block, first);
        for (ulong n = anchor.Number + 1; n != ulong.MaxValue; n--)
        {
            if (Row(n) is { } row ? !raise.Visit(n, row) : n <= anchor.Number) break;
        }

        bool hasRevealed = false;   // only a block that becomes visible can break a link
        for (ulong n = raise.Reached ?? ulong.MaxValue; n <= anchor.Number; n++)
        {
            CanonicalRow row = _rows[n]!.Value;
            if (row.Rank >= anchor.Rank || row.Rank < raise.RankMin) continue;
            SetRank(n, anchor.Rank);
            hasRevealed |= !row.IsVisible;
        }

        if (hasRevealed) Check(raise.Reached!.Value, anchor.Number + 1);
        _raised[(anchor, first)] = _written.Count;
    }

    /// <summary>Drops the blocks at some heights, simulating disk corruption.</summary>
    public void Lose(BlockRange heights)
    {
        foreach ((ulong number, CanonicalRow row) in _rows.In(heights))
        {
            _parents.Remove(row.Hash);
            _rows[number] = null;
        }

        _written.Add(heights.First);
    }

    /// <summary>Deletes the rows below a height.</summary>
    public void Prune(ulong end)
    {
        if (end > 0) foreach ((ulong number, _) in _rows.In(new BlockRange(0, end - 1))) _rows[number] = null;
        _written.Add(0);
    }

    /// <summary>Canonical runs, ascending, hash-linked.</summary>
    public List<BlockRun> Runs(BlockRange span, TrustRank rankMin = TrustRank.Signed)
    {
        List<BlockRun> islands = [];
        foreach (BlockRun run in AllRuns(rankMin))
        {
            if (!run.Range.Overlaps(span)) continue;
            ulong first = Math.Max(run.Range.First, span.First), last = Math.Min(run.Range.Last, span.Last);
            islands.Add(new BlockRun(new BlockRange(first, last), _rows[last]!.Value.Hash, _rows[first]!.Value.Parent));
        }

        return islands;
    }

    /// <summary>Describes the first break in the canonical chain from a head down to a height.</summary>
    /// <returns>Null if the chain is contiguous.</returns>
    public string? FindBreak(ulong from, BlockId head)
    {
        for (BlockId at = head; ; at = new BlockId(at.Number - 1, _parents[at.Hash]))
        {
            if (Row(at.Number) is not { IsVisible: true } row) return $"block {at.Number} is missing";
            if (row.Hash != at.Hash) return $"block {at.Number} is {row.Hash}, not {at.Hash}";
            if (at.Number <= from) return null;
        }
    }

    /// <summary>Returns the contiguous runs of the whole chain.</summary>
    private List<BlockRun> AllRuns(TrustRank rankMin)
    {
        (int version, List<BlockRun> runs) = _runs.TryGetValue(rankMin, out var known) ? known : (0, []);
        if (version == _written.Count) return runs;
        ulong from = LowestWrittenSince(version);
        while (runs is [.., var stale] && stale.Range.First >= from) runs.RemoveAt(runs.Count - 1);
        if (runs is [.., var top] && top.Range.Last >= from)
            runs[^1] = new BlockRun(new BlockRange(top.Range.First, from - 1), _rows[from - 1]!.Value.Hash, top.FirstParentHash);
        foreach ((ulong n, CanonicalRow row) in _rows.In(new BlockRange(from, ulong.MaxValue)))
        {
            if (row.Rank < rankMin) continue;
            if (runs is [.., { } last] && last.Range.Last == n - 1 && last.LastHash == row.Parent)
                runs[^1] = new BlockRun(new BlockRange(last.Range.First, n), row.Hash, last.FirstParentHash);
            else runs.Add(new BlockRun(new BlockRange(n, n), row.Hash, row.Parent));
        }

        _runs[rankMin] = (_written.Count, runs);
        return runs;
    }

    private ulong LowestWrittenSince(int version)
    {
        ulong lowest = ulong.MaxValue;
        for (int i = version; i < _written.Count; i++) lowest = Math.Min(lowest, _written[i]);
        return lowest;
    }

    private CanonicalRow? Row(ulong number) => _rows[number];

    private void Set(BlockId block, TrustRank rank)
    {
        _rows[block.Number] = new CanonicalRow(block.Hash, _parents[block.Hash], rank);
        _written.Add(block.Number);
        if (rank >= TrustRank.Signed) pointed?.Invoke(block);
    }

    private void SetRank(ulong number, TrustRank rank)
    {
        _rows[number] = _rows[number]!.Value with { Rank = rank };
        _written.Add(number);
    }

    private void Note(StoredReorg? change)
    {
        if (change is { } c) _changes.Add(c with { Sequence = _changes.Count + 1 });
    }

    /// <summary>Checks the store invariant: adjacent canonical blocks must link.</summary>
    private void Check(ulong first, ulong? last = null)
    {
        for (ulong n = Math.Max(1, first); n <= (last ?? first + 1); n++)
        {
            bool isBroken = Row(n - 1) is { IsVisible: true } below
                && Row(n) is { IsVisible: true } row && row.Parent != below.Hash;
            if (!isBroken) OldBreaks.Remove(n);
            else if (!OldBreaks.Contains(n))
                throw new SimulationException($"readers have block {n}, which does not descend from {n - 1}");
        }
    }
}
