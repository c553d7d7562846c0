using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Finds the highest block that a node shares with the stored chain, by comparing some heights.</summary>
/// <remarks>
/// <code>
/// node    ......=====|-----x    x: its newest block; from there down in steps of 1, 2, 4 ... to one that both have,
/// stored  ===========|------    |: and between the last two by halving the distance
/// </code>
/// A block counts as shared if it is not stored here or the node cannot report it: many clients prune old blocks. The next
/// payload shows whether that assumption was right.
/// </remarks>
/// <param name="newest">Height of the node's newest block.</param>
/// <param name="genesis">Height of the first block of the chain.</param>
/// <param name="deeper">
/// If the node cannot report the common ancestor, the search ends this many blocks below the highest candidate.
/// </param>
/// <param name="floor">The lowest height that such a guess may have.</param>
internal sealed class CommonAncestorSearch(ulong newest, ulong genesis, ulong deeper = 0, ulong floor = 0)
{
    private BlockId? _low;
    private ulong? _nextHeight;
    private ulong? _high;
    private ulong _step = 1;
    private bool _isLowering;   // the highest candidate is known, and the search continues for a lower guess


    /// <summary>True once the search has finished.</summary>
    public bool IsOver { get; private set; }

    /// <summary>
    /// The common ancestor; null until found, or if the genesis differs, the node lost blocks, or it cannot report its blocks.
    /// </summary>
    public BlockId? Found { get; private set; }

    /// <summary>True if the node no longer has a block at a height that it had before, which means it was rewound.</summary>
    public bool HasLost { get; private set; }

    /// <summary>True if the node cannot report its blocks.</summary>
    public bool IsUnavailable { get; private set; }

    /// <summary>The height at which the search ended because neither side has the block; null if it did not.</summary>
    public ulong? Unstored { get; private set; }

    /// <summary>True if the node is ahead of the stored chain on the same branch.</summary>
    public bool IsAhead => Found is { } found && _high is null && found.Number < newest;

    /// <summary>True if the node diverges from the stored chain above the common ancestor.</summary>
    public bool IsFork => _high is not null;

    /// <summary>True if the result was not verified on both sides.</summary>
    public bool IsAssumed { get; private set; }

    /// <summary>True if the result is a guess, because the node cannot report the blocks where the branches diverge.</summary>
    public bool IsBlind { get; private set; }

    /// <summary>Height to compare next.</summary>
    /// <param name="top">Height of the highest stored block.</param>
    public ulong Next(ulong top) => _nextHeight ??= Math.Min(newest, top);

    /// <summary>Records the node's block and the stored block at that height.</summary>
    public void OnCompared(BlockId? theirs, BlockId? ours)
    {
        if (theirs is not { } block)
        {
            HasLost = true;
            IsOver = true;
            return;
        }

        if (ours is null || ours == block) OnMatch(block, isAssumed: ours is null, isBlind: false);
        else OnMismatch(block.Number);
    }

    /// <summary>Records that the node cannot report its block at that height.</summary>
    public void OnUnavailable(BlockId? ours)
    {
        if (ours is { } block && block.Number < newest)
        {
            OnMatch(block, isAssumed: true, isBlind: true);
        }
        else
        {
            if (_nextHeight < newest) Unstored = _nextHeight;
            IsUnavailable = true;
            IsOver = true;
        }
    }

    private void OnMatch(BlockId block, bool isAssumed, bool isBlind)
    {
        _low = block;
        IsAssumed = isAssumed;
        IsBlind = isBlind || _isLowering;
        if (_isLowering) End(block);
        else if (_high is { } high) Bisect(block, high);
        else OnHighestCandidate(block);
    }

    private void OnMismatch(ulong at)
    {
        _high = at;
        _isLowering = false;
        if (_low is { } low && low.Number < at)
        {
            Bisect(low, at);
            return;
        }

        IsOver = at <= genesis;
        _nextHeight = at - Math.Min(_step, at - Math.Min(at, genesis));
        _step *= 2;
    }

    private void Bisect(BlockId low, ulong high)
    {
        if (high - low.Number == 1) OnHighestCandidate(low);
        else _nextHeight = low.Number + ((high - low.Number) / 2);
    }

    private void OnHighestCandidate(BlockId candidate)
    {
        ulong reachable = candidate.Number - Math.Min(deeper, candidate.Number);
        ulong guess = Math.Max(reachable, Math.Max(genesis, floor));
        _isLowering = IsBlind && guess < candidate.Number;
        if (_isLowering) _nextHeight = guess;
        else End(candidate);
    }

    private void End(BlockId found)
    {
        Found = found;
        IsOver = true;
    }
}
