using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Delays finality while no op-supernode verifies cross-chain messages: rule F3 of ADR 10.</summary>
/// <remarks>
/// An invalid message is replaced only after it was batched, which can be hours after its block. Sources do not report when that
/// was, but it was before they claimed the block, and before the block's sequencing window ended.
/// </remarks>
internal sealed class InteropDelay(ForkChoiceContext context, SelectedChain chain, SourceBallots voters)
{
    /// <summary>The limit by age advances in steps of this many seconds, because each new finalized head is a write.</summary>
    private const ulong StepSeconds = 60;

    /// <summary>Minimum time between two persisted claims. Ethereum finalizes every 384 s, so none is skipped there.</summary>
    private const ulong ClaimIntervalSeconds = 300;

    /// <summary>More than the delay can hold at that interval.</summary>
    private const int ClaimsMax = 64;

    private static readonly ulong DelaySeconds = (ulong)ForkChoiceTimeouts.Default.ReplacementLimit.TotalSeconds;

    private readonly bool _applies = context.NeedsProof && context.HasInterop && !voters.Reports.Any(static r => r.IsSupernode);

    /// <summary>The delay runs in chain time, because a halted sequencer cannot adopt a replacement.</summary>
    private readonly ulong _headTime = context.TimestampOf(chain.Head);

    /// <summary>Returns the highest height at which interop can no longer replace a block.</summary>
    public ulong FindLimit()
    {
        if (!_applies) return ulong.MaxValue;

        // A faster L1 only ends the window sooner.
        ulong window = (ulong)(context.Chain.BatchWindow * SequencingWindows.EthereumBlockSeconds);
        ulong time = _headTime / StepSeconds * StepSeconds;
        ulong settled = time - Math.Min(time, window + DelaySeconds);
        ulong byAge = context.HeightBefore(Math.Max(settled, context.Chain.Forks[Fork.Lagoon] ?? 0));
        ObservedClaim due = context.Inputs.DelayedClaims.FindLast(IsDue);
        return due.Claim.Number > byAge && !chain.Excludes(due.Claim) ? due.Claim.Number : byAge;
    }

    /// <summary>Returns the claims to persist: the last one that is due, and those that still wait.</summary>
    /// <param name="claim">The current claim of the majority, or null.</param>
    /// <param name="now">Unix time. A claim with a later time was seen before the clock was corrected.</param>
    public ImmutableList<ObservedClaim> Track(BlockId? claim, ulong now)
    {
        ImmutableList<ObservedClaim> claims = context.Inputs.DelayedClaims;
        ulong oldest = claims.FindLast(IsDue).SeenAt;
        claims = claims.RemoveAll(c => c.Claim.Number <= context.FinalizedHeight || c.SeenAt < oldest || c.SeenAt > now);
        if (!_applies || claim is not { } block || block.Number <= context.FinalizedHeight) return claims;
        bool isRedundant = claims is [.., var last] && (last.Claim == block || now < last.SeenAt + ClaimIntervalSeconds);
        return isRedundant || claims.Count >= ClaimsMax ? claims : claims.Add(new ObservedClaim(block, now));
    }

    private bool IsDue(ObservedClaim claim) => claim.SeenAt + DelaySeconds <= _headTime;
}
