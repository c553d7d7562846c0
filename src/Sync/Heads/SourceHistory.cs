using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Heads;

/// <summary>The recent reports of one trusted source. Several nodes may respond behind its URL.</summary>
internal sealed class SourceHistory(string name, Instant start)
{
    private const int ReportsMax = 64;

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    private readonly List<(SourceHeads Heads, Instant At)> _reports = [];
    private readonly List<(ulong Height, Instant Since)> _missed = [];   // safe heights of others that it has not reached
    private readonly string _id = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, 16);
    private Instant _movedAt = start;
    private Instant _derivedAt = start;
    private Instant _votedAt = start;
    private Instant? _flappedAt;   // when its reports last alternated between our chain and another branch
    private int _unindexed;   // number of latest reports whose blocks are not in the ancestry index yet
    private bool _isWrongChain;
    private bool _isOnSuspectBranch;

    public string Name => name;

    /// <summary>Sources of the same group share one vote.</summary>
    public string Group { get; set; } = "";

    /// <summary>True once a poll has succeeded or failed.</summary>
    public bool IsPolled { get; private set; }

    /// <summary>True if its latest safe head does not count, because of a hardfork mismatch.</summary>
    public bool IsUntrusted { get; private set; }

    /// <summary>Number of recent reports.</summary>
    public int ReportCount => _reports.Count;

    /// <summary>Its persisted record, as updated by the last vote.</summary>
    public SourceRecord Record { get; set; } = new("");

    public bool IsOutvoted { get; set; }

    /// <summary>Records a response; null if the poll failed.</summary>
    /// <returns>True if it reports anything new.</returns>
    public bool Add(SourceHeads? heads, ChainSpec chain, Instant now)
    {
        IsPolled = true;
        if (heads is null) return false;
        _isWrongChain = !heads.HasUnknownBlockTime
            && heads.Blocks.Any(b => b is { Timestamp: not 0 } block && block.Timestamp != chain.TimestampOf(block.Id.Number));
        if (_isWrongChain) return false;
        SourceHeads? last = _reports is [.., var (previous, _)] ? previous : null;
        bool hasDerived = (last?.Safe, last?.L1) != (heads.Safe, heads.L1);
        bool hasMoved = hasDerived || last?.Unsafe != heads.Unsafe;
        if (hasDerived) _derivedAt = now;
        if (hasMoved) _movedAt = now;
        if (heads.Safe is not null) _votedAt = now;
        _reports.RemoveAll(r => now - r.At >= Timeouts.ReportLifetime);
        if (_reports.Count == ReportsMax) _reports.RemoveAt(0);
        _reports.Add((heads, now));
        _unindexed++;
        return hasMoved;
    }

    public bool IsAdvancing(Instant now) => now - _movedAt < Timeouts.ReportLifetime;

    /// <summary>True if the source keeps its vote while it reports no safe head.</summary>
    public bool IsAwaited(Instant now) => (!IsPolled || Record.MayDisagree) && now - _votedAt < Timeouts.MissingVote;

    /// <summary>Records the highest safe head of the other sources until this one reaches it.</summary>
    public void TrackLag(ulong own, ulong highest, Instant now)
    {
        _missed.RemoveAll(m => m.Height <= own || m.Height > highest);
        if (own < highest && _missed.Count < ReportsMax && !_missed.Exists(m => m.Height == highest)) _missed.Add((highest, now));
    }

    public SourceHealth HealthAt(Instant now, Instant chainAdvancedAt)
    {
        if (_isWrongChain) return SourceHealth.WrongChain;
        if (_reports is not [.., var (last, at)] || now - at >= Timeouts.ReportLifetime) return SourceHealth.Unresponsive;
        if (_isOnSuspectBranch) return SourceHealth.Suspect;
        if (IsOutvoted || IsFlapping(now)) return SourceHealth.Diverged;

        // A source that has lost L1 may still receive new blocks.
        Instant progress = last.L1 > 0 ? _derivedAt : _movedAt;
        if (now - progress >= Timeouts.ReportLifetime && chainAdvancedAt - progress >= Timeouts.ReportLifetime / 2)
            return SourceHealth.Stopped;
        return _missed is [var (_, since), ..] && now - since >= Timeouts.SourceLag ? SourceHealth.Lagging : SourceHealth.Healthy;
    }

    /// <summary>Selects the report with which the source votes; null if it has none.</summary>
    /// <param name="isSigned">True if the sequencer is signing our chain.</param>
    public SourceBallot? Select(ForkChoiceContext context, bool isSigned)
    {
        AncestryIndex ancestry = context.Ancestry;
        Record = context.Inputs.Sources.Find(r => r.Id == _id) ?? new SourceRecord(_id);
        if (_reports.Exists(static r => r.Heads.IsSupernode)) Record = Record with { IsSupernode = true };

        if (context.Options.FollowsSourcesInConflict || !Record.HasMismatchAbove(context.Inputs.Finalized?.Id))
            Record = Record with { Suspect = null, MismatchHeight = null };
        if (_reports is not [.., var (newest, at)] || context.Now - at >= Timeouts.ReportLifetime) return null;
        foreach ((SourceHeads heads, _) in _reports.TakeLast(_unindexed)) ancestry.Add(heads.Blocks);
        _unindexed = 0;
        TrackMismatch(newest, context);

        // Two nodes may have contributed to one response.
        SourceBallot[] ballots = [.. _reports.Select(static r => r.Heads)
            .Where(h => ancestry.Relate(h.Safe?.Id, h.Finalized?.Id) != Ancestry.Diverged)
            .Select(h => ToBallot(h, h.TrustedBefore ?? newest.TrustedBefore, context))];
        if (ballots is not [.., var latest]) return null;
        IsUntrusted = latest.Heads.Safe is null && newest.Safe is not null;
        _isOnSuspectBranch = IsUntrusted && newest.TrustedBefore is null && Record.Suspect is not null;
        BallotSelector selector = new(ballots, context);
        if (selector.HasReturnedToOtherBranch() || (Record.IsFlapping && _flappedAt is null)) _flappedAt = context.Now;
        Record = Record with { IsFlapping = IsFlapping(context.Now) };

        // While the sequencer is signing, a conflict moves nothing, so flapping is harmless.
        return !isSigned && IsFlapping(context.Now)
            ? selector.SelectWhileFlapping()
            : selector.Select(isSigned, isAlternating: _flappedAt == context.Now);
    }

    /// <summary>An upgraded source gets no suspect block if its safe head is signed or still below the hardfork.</summary>
    private void TrackMismatch(SourceHeads heads, ForkChoiceContext context)
    {
        if (Record.Suspect is not null) return;
        ChainSpec chain = context.Chain;
        if (heads is { TrustedBefore: { } time, HasOurHardforkTimes: false })
            Record = Record with { MismatchHeight = (chain.ExpectedNumberAt(Math.Max(time, 1) - 1) ?? chain.Genesis.Number) + 1 };
        if (Record.MismatchHeight is not { } height || heads.Safe?.Id is not { } safe) return;
        if (safe.Number >= height && !context.Ancestry.Descends(context.Inputs.HighestSigned, safe))
            Record = Record with { Suspect = safe };
        else if (heads.HasOurHardforkTimes)
            Record = Record with { MismatchHeight = null };
    }

    /// <summary>A load balancer may pick the same node many times in a row, so this outlasts the reports.</summary>
    private bool IsFlapping(Instant now) => now - _flappedAt < Timeouts.SourceLag;

    private SourceBallot ToBallot(SourceHeads heads, ulong? trustedBefore, ForkChoiceContext context)
    {
        // Below the stored blocks, only the other heads of the same node can link a finalized block to our chain.
        if (heads.MayMixNodes && heads.Finalized?.Id is { } final
            && final.Number < context.From && final != context.Chain.Genesis)
        {
            heads = heads with { Finalized = null };
        }

        if (heads.Safe?.Id is not { } safe) return new SourceBallot(this, heads, Ancestry.Unknown);
        AncestryIndex ancestry = context.Ancestry;

        // The published safe head is on our chain even while its branch is still being backfilled.
        bool isStored = safe.Number >= context.From;
        Ancestry relation = safe == context.PreviousSafe && isStored ? Ancestry.SameBranch
            : ancestry.Relate(context.CanonicalHead, safe, heads.MayMixNodes && isStored ? null : heads.Unsafe?.Id);
        bool isPastMismatch = trustedBefore is { } limit && context.Chain.TimestampOf(safe.Number) >= limit;

        // Leaving the suspect block is not enough: it may have come from a healthy node behind the same URL.
        bool isSuspect = Record.Suspect is { } suspect && (relation != Ancestry.SameBranch || !HasLeft(suspect));
        return !(isPastMismatch || isSuspect) || ancestry.Descends(context.Inputs.HighestSigned, safe)
            ? new SourceBallot(this, heads, relation)
            : new SourceBallot(this, heads with { Safe = null, Finalized = null }, Ancestry.Unknown);

        // A restarted op-node derives its latest blocks again, so compare as near the activation block as links allow.
        bool HasLeft(BlockId block)
        {
            ulong finalized = context.Inputs.Finalized?.Id.Number ?? 0;
            ulong height = Record.MismatchHeight is { } mismatch && mismatch > finalized ? mismatch : block.Number;
            return height + 1 >= context.From && ancestry.Relate(safe, ancestry.AncestorAt(block, height)) == Ancestry.Diverged;
        }
    }
}

/// <summary>The report with which a source votes.</summary>
/// <param name="Relation">The relation of its safe block to our chain.</param>
internal sealed record SourceBallot(SourceHistory Source, SourceHeads Heads, Ancestry Relation)
{
    /// <summary>The source's unsafe head, which may be from another report.</summary>
    public L2BlockRef? Unsafe { get; init; } = Heads.Unsafe;

    /// <summary>The source's latest block at the requested height.</summary>
    public L2BlockRef? At { get; init; } = Heads.At;

    public BlockId Safe { get; } = Heads.Safe?.Id ?? default;

    public bool IsOnChain => Relation == Ancestry.SameBranch;

    public bool IsOffChain => Relation == Ancestry.Diverged;

    /// <summary>True if this source's safe block is another's or descends from it.</summary>
    public bool HasReached(SourceBallot other, AncestryIndex ancestry) =>
        Safe.Number >= other.Safe.Number && ancestry.Relate(Safe, other.Safe) switch
        {
            Ancestry.SameBranch => true,
            Ancestry.Unknown => IsOnChain && other.IsOnChain,
            _ => false,
        };
}
