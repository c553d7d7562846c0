using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>Finds the highest block that a node shares with the stored chain, by comparing some heights.</summary>
/// <remarks>
/// <code>
/// node    ......=====|-----x    x: its newest block; from there down in steps of 1, 2, 4 ... to one that both have,
/// stored  ===========|------    |: and between the last two by halving the distance
/// </code>
/// A block counts as shared if it is not stored here. The parent hash of the next stored block shows whether that was right.
/// A height at which the node's block is unavailable only limits the search from below.
/// </remarks>
/// <param name="newest">The node's newest block.</param>
/// <param name="genesis">Height of the first block of the chain.</param>
internal sealed class CommonAncestorSearch(BlockId newest, ulong genesis)
{
    private ulong? _low;                           // the common ancestor is searched from this height up
    private AncestorSearchResult.Found? _shared;   // the block at that height; null if it was unavailable
    private BlockId? _diverged;                    // the node's lowest block that is known to differ
    private ulong? _nextHeight;
    private ulong _step = 1;

    /// <summary>Null until the search has finished.</summary>
    public AncestorSearchResult? Result { get; private set; }

    /// <summary>True if the node is ahead of the stored chain on the same branch.</summary>
    public bool IsAhead => Result is AncestorSearchResult.Found found && !IsFork && found.Block.Number < newest.Number;

    /// <summary>True if the node diverges from the stored chain above the common ancestor.</summary>
    public bool IsFork => _diverged is not null;

    /// <summary>True if the node has blocks above the common ancestor that the stored chain does not have.</summary>
    public bool NeedsReorg => IsFork || IsAhead;

    /// <summary>Returns the next comparison.</summary>
    /// <param name="top">Height of the highest stored block.</param>
    public NodeStep.Compare Next(ulong top)
    {
        _nextHeight ??= Math.Min(newest.Number, top);
        return new NodeStep.Compare(_nextHeight.Value) { Descendant = _diverged ?? newest };
    }

    /// <summary>Records the node's block and the stored block at that height.</summary>
    public void OnCompared(BlockId? theirs, BlockId? ours)
    {
        if (theirs is not { } block)
        {
            Result = new AncestorSearchResult.BlocksLost();
        }
        else if (ours is null || ours == block)
        {
            _shared = new AncestorSearchResult.Found(block, IsAssumed: ours is null);
            Bisect(block.Number);
        }
        else
        {
            OnMismatch(block);
        }
    }

    /// <summary>Records that the node's block at that height is unavailable.</summary>
    public void OnUnavailable(ulong height)
    {
        _shared = null;
        if (_diverged?.Number > height + 1)
        {
            Bisect(height);
            return;
        }

        Result = new AncestorSearchResult.Pruned(height);
    }

    private void OnMismatch(BlockId block)
    {
        _diverged = block;
        ulong at = block.Number;
        if (_low is { } low && low < at)
        {
            Bisect(low);
            return;
        }

        _low = null;
        if (at <= genesis) Result = new AncestorSearchResult.NoSharedBlock();
        _nextHeight = at - Math.Min(_step, at - Math.Min(at, genesis));
        _step *= 2;
    }

    private void Bisect(ulong low)
    {
        _low = low;
        ulong distance = _diverged?.Number - low ?? 1;

        // At a distance of 1, an unavailable height is compared again: its child may be stored, and then names it as its parent.
        _nextHeight = low + (distance / 2);
        if (distance == 1) Result = _shared;
    }
}
