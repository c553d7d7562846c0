using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Everything that one fork choice computation reads.</summary>
internal sealed record ForkChoiceContext(
    ForkChoiceStore Inputs, SourceBallots Sources, AncestryIndex Ancestry, ChainSpec Chain, FollowOptions Options, Instant Now)
{
    /// <summary>The previous result, for its timers. Losing it only restarts them.</summary>
    public ForkChoiceResult Previous { get; init; } = new();

    /// <summary>The top of the contiguous canonical chain, or null.</summary>
    public BlockId? CanonicalHead { get; init; }

    /// <summary>The last selected head that has been stored, or null.</summary>
    public BlockId? StoredHead { get; init; }

    /// <summary>The first followed height. Lower blocks are stored only on demand.</summary>
    public ulong From { get; init; }

    /// <summary>Time since fork choice started.</summary>
    public TimeSpan Uptime { get; init; }

    /// <summary>True if fork choice has run before this start, so that earlier reports are lost.</summary>
    public bool IsRestarted { get; init; }

    /// <summary>True if there are no gossip peers.</summary>
    public bool IsGossipUnavailable { get; init; }

    /// <summary>The finalized head before this computation.</summary>
    public BlockId? Finalized => Inputs.Finalized?.Id;

    public ulong FinalizedHeight => Finalized?.Number ?? Chain.Genesis.Number;

    public DateTimeOffset WallClock => Now.TimeOfDay(Inputs.ClockAdjustment);

    /// <summary>True if gossip is configured, whether or not it works now.</summary>
    public bool HasGossip => Options is not { Signer: null, L1: null };

    /// <summary>True if the finality mode is <see cref="FinalityMode.Proven"/>, by configuration or by default.</summary>
    /// <remarks>The mode cannot be detected: a diverged source reports only old blocks, as a static chain does.</remarks>
    public bool NeedsProof => Options.Finality != FinalityMode.Source;

    /// <summary>True while gossip may still deliver its first block.</summary>
    public bool ExpectsFirstSignature => HasGossip && !Inputs.HasSeenSignature && !IsGossipUnavailable
        && Uptime < ForkChoiceTimeouts.Default.FirstSignature;

    /// <summary>True if other chains can invalidate this chain's blocks.</summary>
    public bool HasInterop =>
        Networks.HasInterop(Chain, WallClock) || (MayBePastLagoon && Sources.All.Any(static b => b.HasInterop));

    /// <summary>A rollup file that withdraws Lagoon may be outdated, so each source must confirm that.</summary>
    private bool MayBePastLagoon => Chain.IsLagoonWithdrawn || Chain.Forks[Fork.Lagoon] <= (ulong)WallClock.ToUnixTimeSeconds();

    /// <summary>True unless the next block of a signed branch is overdue.</summary>
    public bool IsSigning(SignedBranch branch)
    {
        ulong tip = branch.Tip.Id.Number;
        return Now - branch.ReceivedAt < ForkChoiceTimeouts.Default.SequencerSilence
            + (Chain.TimeOf(tip + 1) - Chain.TimeOf(tip));
    }

    /// <summary>True if links show that a block is on the finalized branch, as far down as blocks are kept.</summary>
    public bool ExtendsFinalized(BlockId block)
    {
        if (Finalized is not { } final || final == Chain.Genesis) return true;
        if (Ancestry.Diverge(block, final)) return false;
        ulong lowest = Ancestry.AncestorAt(block, final.Number).Number;
        return lowest <= final.Number || lowest < From;
    }

    /// <summary>Returns a block's timestamp. A development chain may not keep its schedule.</summary>
    public ulong TimestampOf(BlockId block) =>
        Ancestry.Find(block) is { Block.Timestamp: > 0 and var timestamp } ? timestamp : Chain.TimestampOf(block.Number);

    /// <summary>Returns the height of the last block before a Unix time.</summary>
    public ulong HeightBefore(ulong time) => Chain.ExpectedNumberAt(Math.Max(time, 1) - 1) ?? Chain.Genesis.Number;
}
