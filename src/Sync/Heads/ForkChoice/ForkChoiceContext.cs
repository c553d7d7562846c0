using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Everything that one fork choice computation reads.</summary>
public sealed record ForkChoiceContext(
    ForkChoiceStore Inputs, AncestryIndex Ancestry, ChainSpec Chain, FollowOptions Options, Instant Now)
{
    /// <summary>The top of the canonical chain, or null.</summary>
    public BlockId? CanonicalHead { get; init; }

    /// <summary>The safe head that was last published, or null.</summary>
    public BlockId? PreviousSafe { get; init; }

    /// <summary>Blocks below this height are not stored.</summary>
    public ulong From { get; init; }

    /// <summary>True if there are no gossip peers.</summary>
    public bool IsGossipUnavailable { get; init; }

    /// <summary>True unless the sequencer's next block is overdue.</summary>
    public bool IsSequencerSigning => Inputs.HighestSigned is { Number: var tip }
        && Silence < ForkChoiceTimeouts.Default.SequencerSilence + (Chain.TimeOf(tip + 1) - Chain.TimeOf(tip));

    /// <summary>True after hours without a signature.</summary>
    public bool IsSequencerAbsent => Inputs.IsSequencerAbsent(Now);

    /// <summary>True if finality requires a signed descendant.</summary>
    public bool IsSignatureExpected => Inputs.HasSeenSignature ? !IsSequencerAbsent
        : Options is not { Signer: null, L1: null } && !IsGossipUnavailable
            && Silence < ForkChoiceTimeouts.Default.FirstSignature;

    private TimeSpan Silence => Now - Inputs.LastSignedAt;
}
