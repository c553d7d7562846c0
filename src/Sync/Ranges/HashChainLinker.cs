using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>Moves the cursor down over blocks that match their child's parent hash, and over stored runs.</summary>
internal sealed class HashChainLinker(RangeSyncContext range, BlockWindow blocks, Promotions promotions, FaultAttribution faults)
{
    private readonly RequestWindow _window = range.Requests.Window;
    private readonly UnlinkedRuns _runs = new();
    private readonly KnownHashes _known = new();
    private SpanSet _withheld = SpanSet.Empty;

    /// <summary>
    /// Human-readable reason why the range does not attach to its lower link; null unless it has failed to attach.
    /// </summary>
    public string? Detached { get; private set; }

    /// <summary>Number of heights below the cursor that need no download, if their stored blocks turn out to link.</summary>
    public ulong StoredUnlinked => _runs.CountFrom(range.Target.Range.First);

    /// <summary>True if another range fetches this height.</summary>
    public bool IsWithheld(long depth) =>
        blocks[depth] is { State: SlotState.Open, IsExcluded: true } && _withheld.Covers(range.HeightAt(depth));

    /// <summary>Gets the hash that headers provided for a depth, if any.</summary>
    public bool TryGetKnown(long depth, out Hash32 hash) => _known.TryGet(depth, out hash);

    /// <summary>
    /// Returns the expected block hash at a depth, known from linked headers or from a block that was promoted and lost.
    /// Otherwise returns zero, as it does at the anchor's height, where the anchor may be wrong.
    /// </summary>
    public Hash32 GetTrusted(long depth)
    {
        if (blocks[depth].State == SlotState.Lost) return blocks[depth].First.Hash;
        return _known.TryGet(depth, out Hash32 known) ? known : default;
    }

    /// <summary>Adds a stored run. It can be linked only through its highest block.</summary>
    public void AddRun(BlockRun run)
    {
        BlockRange wanted = range.Target.Range;
        if (range.Cursor == range.End) return;
        if (run.Range.Last > range.HeightAt(range.Cursor) || run.Range.Last < wanted.First) return;

        // Such a run's parent hash is below the lower link, so the two could not be compared.
        if (run.Range.First < wanted.First && range.Target.LowerLink is not null) return;
        _runs.Add(run);
        UpdateExclusions(run.Range);
    }

    /// <summary>Replaces the set of heights that other ranges fetch.</summary>
    public void SetWithheld(IReadOnlyList<BlockRange> heights)
    {
        _withheld = SpanSet.Of(heights);
        UpdateExclusions(_window.Base, _window.Next);
    }

    /// <summary>
    /// Records hashes that headers have linked to the anchor, and verifies the quarantined candidates at those heights.
    /// </summary>
    /// <param name="hashes">The hashes, in descending order of height.</param>
    public void OnHashesKnown(ulong top, IReadOnlyList<Hash32> hashes)
    {
        for (int i = 0; i < hashes.Count && top >= (ulong)i; i++)
        {
            long depth = range.DepthOf(top - (ulong)i);
            if (depth <= range.Cursor) continue;
            _known.Set(depth, hashes[i]);
            if (_window.Contains(depth) && blocks[depth].State == SlotState.Held) DecideHeld(depth, hashes[i]);
        }
    }

    /// <summary>Moves the cursor down as far as stored runs and received blocks allow.</summary>
    public void Link()
    {
        while (range.Cursor < range.End)
        {
            ulong height = range.HeightAt(range.Cursor);
            if (_runs.TryPeekTop(out BlockRun run) && run.Range.Last >= height)
            {
                _runs.RemoveTop();
                if (run.Range.Last == height && run.LastHash == range.CursorHash)
                {
                    Jump(run);
                    continue;
                }

                if (run.Range.Last == height)
                    range.ReportConflict(new HashConflict(height, range.CursorHash, run.LastHash, "store"));
                UpdateExclusions(run.Range);
                continue;
            }

            if (!_window.Contains(range.Cursor) || !LinkCursor()) return;
        }
    }

    /// <summary>Slides the window and admits new heights.</summary>
    public void MoveWindow()
    {
        blocks.Slide();
        _known.Slide(_window.Base);
        while (_window.TryAdmit(out long depth))
        {
            if (depth < range.Cursor) blocks[depth].State = SlotState.Durable;
            else blocks[depth].IsExcluded = IsExcluded(depth);
            blocks.Update(depth);
        }
    }

    /// <summary>Advances the cursor by one height if its block is verified or can be.</summary>
    private bool LinkCursor()
    {
        long cursor = range.Cursor;
        ref Slot slot = ref blocks[cursor];
        if (slot.State == SlotState.Open || (slot.State == SlotState.Held && !DecideHeld(cursor, range.CursorHash))) return false;
        ulong height = range.HeightAt(cursor);
        if (slot.First.Hash != range.CursorHash)
            throw new UnreachableException($"Block {height} was promoted with a hash that differs from its child's parent hash.");
        MoveCursor(cursor + 1, slot.First.Parent, isParentKnown: true);
        return true;
    }

    /// <summary>Moves the cursor past a stored run that links to it.</summary>
    private void Jump(BlockRun run)
    {
        BlockRange wanted = range.Target.Range;
        long to = run.Range.First <= wanted.First ? range.End : range.DepthOf(run.Range.First) + 1;
        promotions.OnRunLinked(run, to);
        MoveCursor(to, run.FirstParentHash, run.Range.First >= wanted.First);
    }

    private void MoveCursor(long to, Hash32 parent, bool isParentKnown)
    {
        if (range.Cursor == 0) faults.Anchor.Confirm();
        faults.Rules.ClearFrom(range.HeightAt(to - 1));
        range.SetCursor(to, parent);
        if (to != range.End || !isParentKnown || range.Target.LowerLink is not { } link || link.Hash == parent) return;
        Detached = $"The lowest block {range.Target.Range.First} has the parent {parent}, not {link.Hash} as given.";
        range.ReportConflict(new HashConflict(link.Number, parent, link.Hash, "lower link"));
    }

    /// <summary>Verifies the candidates at a height: promotes the matching one and penalizes the senders of the others.</summary>
    /// <returns>True if one of them matches.</returns>
    private bool DecideHeld(long depth, Hash32 trusted)
    {
        ref Slot slot = ref blocks[depth];
        int match = slot.First.Hash == trusted ? 0 : -1;
        for (int i = 0; match < 0 && i < slot.Others?.Count; i++)
        {
            if (slot.Others[i].Hash == trusted) match = i + 1;
        }

        Candidate kept = match switch
        {
            < 0 => default,
            0 => slot.First,
            _ => slot.Others![match - 1],
        };
        if (match != 0) RejectCandidate(depth, in slot.First, trusted);
        for (int i = 0; i < slot.Others?.Count; i++)
        {
            if (i + 1 != match) RejectCandidate(depth, slot.Others[i], trusted);
        }

        slot.Others = null;
        slot.First = kept;
        if (match < 0)
        {
            slot.State = SlotState.Open;
        }
        else
        {
            blocks.Uncount(in kept);
            promotions.Promote(depth);
        }

        blocks.Update(depth);
        return match >= 0;
    }

    private void RejectCandidate(long depth, in Candidate candidate, Hash32 trusted)
    {
        blocks.Drop(depth, in candidate);
        faults.PenalizeSenders(depth, in candidate, trusted);
    }

    private bool IsExcluded(long depth)
    {
        ulong height = range.HeightAt(depth);
        return _withheld.Covers(height) || _runs.Covers(height);
    }

    private void UpdateExclusions(BlockRange heights)
    {
        BlockRange wanted = range.Target.Range;
        ulong top = range.HeightAt(0);
        if (heights.Last < wanted.First || heights.First > top) return;
        long from = heights.Last >= top ? 0 : range.DepthOf(heights.Last);
        long to = heights.First <= wanted.First ? range.End : range.DepthOf(heights.First) + 1;
        UpdateExclusions(Math.Max(from, _window.Base), Math.Min(to, _window.Next));
    }

    private void UpdateExclusions(long from, long to)
    {
        for (long depth = Math.Max(from, range.Cursor); depth < to; depth++)
        {
            blocks[depth].IsExcluded = IsExcluded(depth);
            blocks.Update(depth);
        }
    }
}
