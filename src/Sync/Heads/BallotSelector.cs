using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Heads;

/// <summary>Selects the recent report with which a trusted source votes (ADR 10, rule 5).</summary>
/// <param name="ballots">The source's recent reports, oldest first; at least one.</param>
internal sealed class BallotSelector(SourceBallot[] ballots, ForkChoiceContext context)
{
    private readonly SourceBallot[] _voting = WithSafeHead(ballots, context.Ancestry);
    private readonly SourceBallot _latest = ballots[^1];

    private int LastOnChain => Array.FindLastIndex(_voting, static b => !b.IsOffChain);

    private ulong HighestUnsafeOnChain => _voting.Where(static b => !b.IsOffChain).Max(static b => b.Unsafe?.Id.Number) ?? 0;

    /// <summary>True if the source went from another branch to our chain and back. Reorgs and restarts do not do that.</summary>
    public bool HasReturnedToOtherBranch()
    {
        if (_voting is not [.., { IsOffChain: true, Safe: var other }]) return false;
        int ours = Array.FindLastIndex(_voting, b => b.IsOnChain && (Diverge(b.Safe, other) || Diverge(b.Unsafe?.Id, other)));
        return _voting.Take(ours).Any(b => b.IsOffChain && !Diverge(b.Safe, other));
    }

    /// <summary>Selects the highest report on our chain, unless the source has moved to another branch.</summary>
    /// <param name="isSigned">True if the sequencer is signing our chain.</param>
    /// <param name="isAlternating">True if the latest report is a return to another branch.</param>
    public SourceBallot Select(bool isSigned, bool isAlternating)
    {
        if (_voting is not [.., var last]) return _latest;
        if (FindHighest(static b => !b.IsOffChain) is not { } ours) return last with { Unsafe = _latest.Unsafe };
        if (!last.IsOffChain) return ours;

        // Without a signature, a node that is behind may be outdated. An interop replacement is always behind.
        bool mayBeOutdated = !last.Heads.IsSupernode && (last.Heads.MayMixNodes || last.Unsafe?.Id.Number < HighestUnsafeOnChain);
        bool isRepeated = LastOnChain < _voting.Length - 2;
        bool hasMoved = isSigned ? isRepeated || last.Safe.Number > ours.Safe.Number : isRepeated && !mayBeOutdated;
        return IsAhead(last) || (hasMoved && !isAlternating) ? last : ours;
    }

    /// <summary>Finalizes nothing, and selects another branch only once a later report on our chain is behind it.</summary>
    public SourceBallot SelectWhileFlapping()
    {
        SourceBallot? ballot = _voting.Length == 0 ? _latest
            : _voting.Take(LastOnChain).LastOrDefault(IsAhead) ?? FindHighest(static b => b.IsOnChain);
        return ballot is null
            ? new SourceBallot(_latest.Source, new SourceHeads(_latest.Unsafe, null, null), Ancestry.Unknown)
            : ballot with { Heads = ballot.Heads with { Finalized = null } };
    }

    /// <summary>A restarted op-node reports a lower safe head, but still counts with the previous one on that branch.</summary>
    private static SourceBallot[] WithSafeHead(SourceBallot[] ballots, AncestryIndex ancestry)
    {
        SourceBallot[] voting = Array.FindAll(ballots, static b => b.Heads.Safe is not null);
        for (int i = 1; i < voting.Length; i++)
        {
            SourceBallot before = voting[i - 1];
            SourceBallot after = voting[i];
            if (after.Safe.Number < before.Safe.Number && ancestry.Descends(after.Unsafe?.Id, before.Safe))
                voting[i] = before with { Unsafe = after.Unsafe, At = after.At };
        }

        return voting;
    }

    /// <summary>
    /// Finds the highest safe head, so that a late node behind the URL does not lower it. A report stops counting when the source
    /// or the sequencer leaves its branch.
    /// </summary>
    private SourceBallot? FindHighest(Func<SourceBallot, bool> isEligible)
    {
        SourceBallot last = _voting[^1];
        IEnumerable<SourceBallot> newestFirst = Enumerable.Reverse(_voting).Where(isEligible);
        if (last.IsOffChain) return newestFirst.MaxBy(static b => b.Safe.Number);
        BlockId? signed = context.Inputs.Signed.MaxBy(static s => s.ReceivedAt)?.Tip.Id;
        if (context.Inputs.Replaced.Exists(r => context.Ancestry.Descends(signed, r))) signed = null;
        SourceBallot? highest = newestFirst
            .Where(b => b.Safe == last.Safe || !(Diverge(b.Safe, last.Safe) || Diverge(b.Safe, signed)))
            .MaxBy(static b => b.Safe.Number);

        // Likewise, a late node's unsafe head must not cancel the backfill of a higher one.
        L2BlockRef? tip = newestFirst.Prepend(_latest).Select(static b => b.Unsafe)
            .Where(u => !Diverge(u?.Id, _latest.Unsafe?.Id)).MaxBy(static u => u?.Id.Number);
        return highest is null ? null : highest with { Unsafe = tip, At = last.At };
    }

    private bool IsAhead(SourceBallot ballot) =>
        ballot is { IsOffChain: true, Heads.MayMixNodes: false } && ballot.Unsafe?.Id.Number > HighestUnsafeOnChain;

    private bool Diverge(BlockId? one, BlockId? other) => context.Ancestry.Relate(one, other) == Ancestry.Diverged;
}
