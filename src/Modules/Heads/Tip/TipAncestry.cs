using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.Tip;

/// <summary>Keeps the parent links of recent blocks, and relates blocks to the last view from fork choice.</summary>
internal sealed class TipAncestry
{
    /// <summary>About 2 MB, for 55 minutes of 200 ms blocks. After a longer outage of fork choice, the tip is unlinked.</summary>
    private const int LinksMax = 16_384;

    /// <summary>Links kept below the selected and the stored head: twice the buffer, and more than an interop reorg.</summary>
    private const ulong DepthMax = 2_048;

    private readonly Dictionary<BlockId, Hash32> _parents = [];
    private readonly Queue<BlockId> _order = new();
    private readonly Dictionary<BlockId, TipRelation> _relations = [];   // all clients query the same few blocks
    private BlockId? _abandonedHead;   // selected before a reorg to a lower head, until the chain regains its height

    /// <summary>The last view; null before the first.</summary>
    public ForkChoiceView? View { get; private set; }

    public void SetView(ForkChoiceView view)
    {
        if (view.Head.Number >= _abandonedHead?.Number) _abandonedHead = null;
        if (view.Head.Number < View?.Head.Number) _abandonedHead ??= View.Head;
        View = view;
        _relations.Clear();
        if (view.HeadParent != default) Add(view.Head, view.HeadParent);

        ulong floor = Math.Min(view.Head.Number, view.Stored?.Number ?? 0);
        while (_order.TryPeek(out BlockId oldest) && oldest.Number + DepthMax < floor) _parents.Remove(_order.Dequeue());
    }

    public void Add(BlockId block, Hash32 parent)
    {
        if (!_parents.TryAdd(block, parent)) return;
        _order.Enqueue(block);
        if (_order.Count > LinksMax) _parents.Remove(_order.Dequeue());
        _relations.Clear();
    }

    public TipRelation Relate(BlockId block)
    {
        if (View is null) return TipRelation.Barred;
        if (_relations.TryGetValue(block, out TipRelation known)) return known;
        if (_relations.Count >= LinksMax) _relations.Clear();
        return _relations[block] = Relate(block, View);
    }

    /// <summary>Returns whether one block descends from the other; null if a link between them is missing.</summary>
    public bool? AreOnSameBranch(BlockId one, BlockId other)
    {
        BlockId upper = one.Number >= other.Number ? one : other;
        BlockId lower = one.Number >= other.Number ? other : one;
        while (upper.Number > lower.Number)
        {
            if (!_parents.TryGetValue(upper, out Hash32 parent)) return null;
            upper = new BlockId(upper.Number - 1, parent);
        }

        return upper == lower;
    }

    private TipRelation Relate(BlockId block, ForkChoiceView view)
    {
        // The stored chain may differ from the selected head, for example where an administrator has anchored another branch.
        if (view.Stored is { } stored && stored != view.Head && AreOnSameBranch(block, stored) == false)
        {
            return TipRelation.Barred;
        }

        if (!view.AreExclusionsKnown && block.Number > view.Head.Number) return TipRelation.Barred;
        return AreOnSameBranch(block, view.Head) switch
        {
            true when !view.Excluded.Any(IsAncestorAboveHead) => TipRelation.Linked,
            null when block.Number > view.Head.Number && view.Excluded.Count == 0 && !IsAbandoned() => TipRelation.Unlinked,
            _ => TipRelation.Barred,
        };

        // A reorg may be deeper than the links reach, for example on a silo that started recently.
        bool IsAbandoned() => _abandonedHead is { } old && AreOnSameBranch(block, old) == true;

        // Fork choice has checked the ancestors of its own head.
        bool IsAncestorAboveHead(BlockId root) =>
            root.Number > view.Head.Number && root.Number <= block.Number && AreOnSameBranch(block, root) == true;
    }
}
