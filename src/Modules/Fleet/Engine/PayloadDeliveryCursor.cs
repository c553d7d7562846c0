using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Tracks the blocks that an execution client has accepted since it was located, and selects the next ones.</summary>
internal sealed class PayloadDeliveryCursor
{
    private readonly ulong _knownHeight;   // the client already had the blocks up to this height
    private ulong? _missingHeight;         // the lowest block that the client needs and that is not stored

    /// <summary>Starts delivery at the client's head, after execution-layer sync or on the tip path.</summary>
    public PayloadDeliveryCursor(BlockId head)
    {
        Delivered = head;
        _knownHeight = head.Number;
    }

    /// <summary>Starts delivery at the common ancestor that a search has found.</summary>
    /// <param name="head">The client's head.</param>
    public PayloadDeliveryCursor(CommonAncestorSearch search, BlockId head)
    {
        CommonAncestor = (AncestorSearchResult.Found)search.Result!;
        Delivered = CommonAncestor.Block;
        ForkPoint = search.NeedsReorg ? Delivered : null;
        _knownHeight = (ForkPoint ?? head).Number;
    }

    /// <summary>The highest block of the canonical branch that the client has.</summary>
    public BlockId Delivered { get; private set; }

    /// <summary>Where delivery started; null if there was no search.</summary>
    public AncestorSearchResult.Found? CommonAncestor { get; }

    /// <summary>The common ancestor, if the client had blocks above it that the stored chain does not have.</summary>
    public BlockId? ForkPoint { get; }

    /// <summary>Number of blocks accepted since the last forkchoice update.</summary>
    public int SinceForkchoice { get; private set; }

    /// <summary>Time that the client spent executing those blocks.</summary>
    public TimeSpan ExecutionTime { get; private set; }

    /// <summary>True if a forkchoice update must precede the next payload.</summary>
    public bool NeedsForkchoice { get; private set; }

    /// <summary>True if the client has accepted a block that it did not have when delivery started.</summary>
    public bool HasNewBlocks => Delivered.Number > _knownHeight;

    /// <summary>
    /// Returns the next stored blocks to send or backfill; null if there are none or a forkchoice update must come first.
    /// </summary>
    /// <param name="top">The highest stored block.</param>
    /// <param name="countMax">Number of payloads that may precede the next forkchoice update.</param>
    /// <param name="refused">Height of a block that the client rejected, or null.</param>
    public NodeStep? Next(BlockId top, int countMax, ulong? refused)
    {
        if (_missingHeight is { } missing) return SinceForkchoice == 0 ? new NodeStep.Fetch(missing, top.Number) : null;

        ulong last = Math.Min(top.Number, Delivered.Number + (ulong)countMax);
        if (refused > Delivered.Number) last = Math.Min(last, refused.Value - 1);
        return last > Delivered.Number ? new NodeStep.Push(Delivered.Number + 1, last, Delivered.Hash) : null;
    }

    /// <summary>Records sent payloads.</summary>
    /// <returns>True if the client did not have them before.</returns>
    public bool OnPushed(NodeStepResult.Pushed pushed)
    {
        if (pushed.End == PushStopReason.Missing) _missingHeight = (pushed.Last ?? Delivered).Number + 1;
        if (pushed.Last is not { } last) return false;
        Delivered = last;
        if (_missingHeight <= last.Number) _missingHeight = null;   // the tip path has supplied it
        if (!HasNewBlocks) return false;
        SinceForkchoice += pushed.Count;
        ExecutionTime += pushed.ExecutionTime;
        return true;
    }

    /// <summary>Makes a backfill from this height the next step.</summary>
    public void RequireBackfill(ulong first) => _missingHeight = first;

    /// <summary>Makes a forkchoice update the next step.</summary>
    public void RequireForkchoice() => NeedsForkchoice = true;

    /// <summary>Records that the client accepted the forkchoice update.</summary>
    public void OnForkchoiceAccepted()
    {
        SinceForkchoice = 0;
        ExecutionTime = default;
        NeedsForkchoice = false;
    }
}
