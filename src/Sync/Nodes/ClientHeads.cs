using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>How the heads of a client stand to what it was told last.</summary>
internal enum HeadsVerdict
{
    /// <summary>They are as it was told.</summary>
    AsTold,

    /// <summary>It was told an ancestor of its head, and keeps a branch that the chain has left.</summary>
    Kept,

    /// <summary>They are others, or nobody knew them: it lost blocks, somebody else was there, or this is the first
    /// look.</summary>
    Changed,

    /// <summary>It called its new head valid, and stays at the old one, for the second time. An ancestor of its head is no new
    /// one: op-reth calls that valid too, and rightly stays.</summary>
    Unmoved,
}

/// <summary>The heads that an execution client has, as it said and was told since, and those that it hears of next.</summary>
internal sealed class ClientHeads
{
    private readonly VouchedHeads _vouched = new();
    private NodeStep.Choose? _telling;
    private BlockId? _seen, _told;
    private int _unmoved;

    /// <summary>What it has; null if nobody knows.</summary>
    public NodeHeads? Known { get; private set; }

    /// <summary>What its newest block was to the stored chain at the last look.</summary>
    public StoredPlace Place { get; private set; }

    /// <summary>The head that it heard of last.</summary>
    public BlockId Telling => _telling!.Head;

    /// <summary>The heads to tell, or what has to be known before; null if there is no news for the client.</summary>
    /// <param name="blocks">What it has taken.</param>
    /// <param name="tip">What the stored chain vouches for.</param>
    public NodeStep? Next(Handover blocks, in NodeTip tip, Instant now)
    {
        (BlockId taken, NodeHeads heads) = (blocks.Taken!.Value, Known!);
        bool isHead = blocks.Untold == 0 && !blocks.MustTell && heads.Unsafe == taken;
        if (isHead && !blocks.IsGoingOver && _vouched.Ask(taken, tip, now) is { } height)
            return new NodeStep.Confirm(taken, height);
        NodeStep.Choose wish = _vouched.Wish(taken, tip);
        bool isKnown = (wish.Safe ?? heads.Safe, wish.Finalized ?? heads.Finalized) == (heads.Safe, heads.Finalized);
        return isHead && isKnown ? null : Tell(wish);
    }

    /// <summary>It hears of these heads now.</summary>
    public NodeStep.Choose Tell(NodeStep.Choose heads) => _telling = heads;

    /// <summary>Takes its block of the height that had to be known.</summary>
    public void Take(BlockId? theirs, Instant now) => _vouched.Take(theirs, now);

    /// <summary>Takes what it says.</summary>
    /// <param name="place">What its newest block is to the stored chain.</param>
    /// <param name="blocks">What it has taken.</param>
    public HeadsVerdict Look(NodeHeads heads, StoredPlace place, Handover blocks)
    {
        (BlockId? expected, BlockId? before) = (blocks.Taken is null ? null : Known?.Unsafe, _seen);
        (_seen, Place) = (heads.Unsafe, place);
        if (heads.Unsafe == expected)
        {
            (Known, _unmoved) = (heads, 0);
            return HeadsVerdict.AsTold;
        }

        if (blocks.IsFork && expected == blocks.Shared && place is StoredPlace.Left or StoredPlace.Replaced)
        {
            _told = null;
            return HeadsVerdict.Kept;
        }

        bool isNew = _told?.Number > heads.Unsafe.Number || place != StoredPlace.Canonical;
        if (_told is { } valid) _unmoved = isNew && valid != heads.Unsafe && heads.Unsafe == before ? _unmoved + 1 : 0;
        Forget();
        Known = heads;
        if (_unmoved < 2) return HeadsVerdict.Changed;
        _unmoved = 1;
        return HeadsVerdict.Unmoved;
    }

    /// <summary>True if it has called a head valid since it was looked at anew.</summary>
    public bool HasTaken => _told is not null;

    /// <summary>It called the heads valid.</summary>
    /// <returns>True if it did so for the first time: its head may stay where it was all the same.</returns>
    public bool Accept()
    {
        (bool isFirst, NodeHeads heads, NodeStep.Choose told) = (_told is null, Known!, _telling!);
        _told = told.Head;
        Known = heads with { Unsafe = told.Head, Safe = told.Safe ?? heads.Safe, Finalized = told.Finalized ?? heads.Finalized };
        return isFirst;
    }

    /// <summary>It does not say which block it has at the height that had to be known.</summary>
    public void Assume() => _vouched.Assume();

    /// <summary>It did not accept the safe and finalized blocks.</summary>
    public void Refuse(Instant now) => _vouched.Refuse(now);

    /// <summary>Nobody knows what it has.</summary>
    public void Forget()
    {
        (Known, _told) = (null, null);
        _vouched.Forget();
    }
}
