using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Heads;

/// <summary>Computes the heads on which a majority of a chain's trusted sources agrees.</summary>
/// <remarks>
/// <code>
/// our chain  ====|====|====|====|====H
/// A          ====|====|====S             Each source is compared with our chain. The safe head is the highest block that a
/// B          ====|====S                  majority has reached: B's. Duplicate sources share one vote.
/// C          ====\----|----S
/// </code>
/// </remarks>
public sealed class SourceQuorum(ChainSpec chain, Instant start)
{
    /// <summary>Parts of a vote. Up to 16 duplicates can share it evenly.</summary>
    private const int Vote = 720_720;

    private const int RemovedMax = 64;

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    private readonly OrderedDictionary<string, SourceHistory> _sources = new(StringComparer.Ordinal);
    private readonly Instant _start = start;
    private Instant _chainAdvancedAt = start;
    private Instant? _disagreedAt;   // when sources were last seen on different branches

    /// <summary>Increases with each response.</summary>
    public long Version { get; private set; }

    /// <summary>The disagreement that no majority has decided yet, or null.</summary>
    public SourceSplit? Split { get; private set; }

    /// <summary>The sources' records after the last vote, to be persisted; null if no vote was taken.</summary>
    public ImmutableList<SourceRecord>? Records { get; private set; }

    /// <param name="groupOf">Returns the name of the source that another duplicates, or its own name.</param>
    public void SetSources(IReadOnlyCollection<string> names, Func<string, string>? groupOf = null)
    {
        foreach (string gone in _sources.Keys.Except(names).ToArray()) _sources.Remove(gone);
        foreach (string name in names)
        {
            _sources.TryAdd(name, new SourceHistory(name, _start));
            _sources[name].Group = groupOf?.Invoke(name) ?? name;
        }
    }

    /// <summary>Records a source's response; null if the poll failed.</summary>
    public void OnResponse(string name, SourceHeads? heads, Instant now)
    {
        if (!_sources.TryGetValue(name, out SourceHistory? source)) return;
        Version++;
        if (source.Add(heads, chain, now)) _chainAdvancedAt = now;
    }

    /// <summary>Records that the chain has a newer block.</summary>
    public void OnChainAdvanced(Instant now) => _chainAdvancedAt = now;

    public SourceHealth HealthOf(string name, Instant now) =>
        _sources.TryGetValue(name, out SourceHistory? source)
            ? source.HealthAt(now, _chainAdvancedAt)
            : SourceHealth.Unresponsive;

    /// <summary>Takes the vote. It may be repeated as more ancestry becomes known.</summary>
    public QuorumHeads Compute(ForkChoiceContext context)
    {
        AncestryIndex ancestry = context.Ancestry;
        Instant now = context.Now;

        // After a start, the first source to respond may be the faulty one.
        bool isStarting = now - _start < Timeouts.ReportLifetime;
        Records = null;
        if (isStarting && _sources.Values.Any(static s => !s.IsPolled)) return default;
        bool isSigned = context.IsSequencerSigning
            && ancestry.Relate(context.CanonicalHead, context.Inputs.HighestSigned) != Ancestry.Diverged;
        SourceBallot[] responding = [.. _sources.Values.Select(s => s.Select(context, isSigned)).OfType<SourceBallot>()];
        SourceHistory[] absent = [.. _sources.Values.Where(
            s => !responding.Any(b => b.Source == s && (b.Heads.Safe is not null || s.IsUntrusted)))];

        // Only an op-supernode knows which blocks interop has replaced. While none responds, the others finalize nothing.
        if (_sources.Values.Any(static s => s.Record.IsSupernode)
            && Networks.HasInterop(chain.ChainId, now.TimeOfDay(context.Inputs.ClockAdjustment)))
        {
            bool hasSupernode = responding.Any(static b => b.Heads.IsSupernode);
            responding = Array.ConvertAll(responding, b => b.Heads.IsSupernode ? b
                : b with { Heads = b.Heads with { Safe = hasSupernode ? null : b.Heads.Safe, Finalized = null } });
        }

        SourceBallot[] all = [.. responding.Where(static b => b.Heads.Safe is not null)];
        ulong highest = all.Where(static b => !b.IsOffChain).Select(static b => b.Safe.Number).DefaultIfEmpty().Max();
        foreach (SourceBallot ballot in all) ballot.Source.TrackLag(ballot.Safe.Number, ballot.IsOffChain ? 0 : highest, now);

        // After a disagreement, a majority of all configured sources is required. Otherwise a restart or an outage of the healthy
        // source would leave the decision to the faulty one. Reports are not persisted, so the same applies after a start.
        if (context.Inputs.Sources.Exists(static r => r.IsInTie)) _disagreedAt ??= _start;
        if (FindSplit(all, ancestry) is not null || all.DistinctBy(static b => b.IsOffChain).Count() > 1) _disagreedAt = now;
        bool hasDisagreed = now - _disagreedAt < Timeouts.MissingVote;
        bool awaitsAll = !isSigned && (isStarting || hasDisagreed);

        // Sources may also be on different branches without proof, if the blocks between their safe heads are not stored.
        SourceHistory[] awaited = isSigned ? [] : Array.FindAll(absent, s => awaitsAll || s.IsAwaited(now));
        foreach (SourceBallot a in all)
        {
            bool agrees = all.All(b => a.HasReached(b, ancestry) || b.HasReached(a, ancestry));
            if (!agrees || awaited.Length == 0) a.Source.Record = a.Source.Record with { MayDisagree = !agrees };
        }

        Records = _sources.Count == 0 ? null
            : [.. _sources.Values.Select(s => s.Record with { IsInTie = hasDisagreed }), .. FindRemoved(context.Inputs)];

        // A slow source is not awaited. One on another branch may be right, unless a signature or finality breaks the tie.
        SourceBallot[] voters =
            !awaitsAll && all.Any(b => b.IsOnChain && !IsSlow(b)) ? [.. all.Where(b => b.IsOffChain || !IsSlow(b))] : all;
        if (CountVotes(IsContradicted) <= CountVotes(b => !IsContradicted(b)))
            voters = [.. voters.Where(b => !IsContradicted(b))];
        int majority = (Electorate().Distinct().Count() * Vote / 2) + 1;
        SourceBallot? winner = voters.OrderByDescending(static b => b.Safe.Number)
            .FirstOrDefault(c => CountVotes(b => Supports(b, c)) >= majority);

        if (!awaitsAll || winner?.Safe.Number >= Split?.Number) Split = null;
        if (winner is null) Split = FindSplit(voters, ancestry) ?? Split;
        foreach (SourceBallot ballot in all)
        {
            ballot.Source.IsOutvoted = winner is not null
                && ((ballot.IsOffChain && winner.IsOnChain) || ancestry.Relate(ballot.Safe, winner.Safe) == Ancestry.Diverged);
        }

        // The unsafe head does not depend on the vote. A source whose safe head counts is less likely to be on a dead branch.
        L2BlockRef? tip = responding
            .Where(b => b.Unsafe is not null && (b.Heads.Safe is null || !b.Source.IsOutvoted))
            .MaxBy(b => (ancestry.Relate(b.Unsafe?.Id, winner?.Safe) != Ancestry.Diverged,
                b.Heads.Safe is not null && b.Source.IsAdvancing(now), b.Unsafe!.Value.Id.Number))?.Unsafe;

        // Reports are not persisted, so after a start a lower safe head waits as it would behind a recent higher report.
        L2BlockRef? current = context.Inputs.Safe;
        bool isLower = current?.Id.Number > winner?.Safe.Number;
        if (winner is null || (isLower && isStarting && ancestry.Relate(context.CanonicalHead, current?.Id) != Ancestry.Diverged))
            return new QuorumHeads(tip, null, null);

        // Likewise, a single report from another branch may come from one outdated node behind a load balancer.
        if (isStarting && !isSigned && winner is { IsOffChain: true, Source.ReportCount: 1 }) return default;

        SourceBallot[] side = [.. voters.Where(b => Supports(b, winner))];
        SourceBallot? finalizing = side.Where(b => b.Heads.Finalized?.Id.Number <= winner.Safe.Number)
            .OrderByDescending(static b => b.Heads.Finalized!.Value.Id.Number).FirstOrDefault(c => majority
                <= CountVotes(b => side.Contains(b) && b.Heads.Finalized?.Id.Number >= c.Heads.Finalized?.Id.Number));
        L2BlockRef? at = side.Select(static b => b.At).FirstOrDefault(
            a => a is not null && CountVotes(b => side.Contains(b) && b.At == a) >= majority);

        // A source that rejoins the vote does not lower the safe head while another one still reports it.
        bool isHeld = isLower && side.Any(b => b.IsOnChain && b.Safe.Number >= current?.Id.Number
            && ancestry.Relate(b.Safe, current?.Id) != Ancestry.Diverged);
        return new QuorumHeads(tip, isHeld ? current : winner.Heads.Safe, finalizing?.Heads.Finalized, at)
        {
            Witness = (finalizing ?? winner).Heads.Unsafe?.Id,
            IsSupernode = side.Any(static b => b.Heads.IsSupernode),
        };

        // A branch that contradicts the sequencer is not stored, so its blocks cannot be compared. The result is only a conflict.
        bool Supports(SourceBallot b, SourceBallot candidate) => b.HasReached(candidate, ancestry)
            || (isSigned && b.IsOffChain && candidate.IsOffChain && b.Safe.Number > candidate.Safe.Number
                && ancestry.Relate(b.Safe, candidate.Safe) == Ancestry.Unknown);

        bool IsContradicted(SourceBallot b) =>
            (isSigned && b.IsOffChain) || ancestry.Relate(b.Safe, context.Inputs.Finalized?.Id) == Ancestry.Diverged;

        bool IsSlow(SourceBallot b) => b.Source.HealthAt(now, _chainAdvancedAt) is SourceHealth.Stopped or SourceHealth.Lagging;

        // The group of each source that has a share of a vote. An awaited duplicate keeps its share.
        IEnumerable<string> Electorate() => voters.Select(static b => b.Source).Concat(awaited).Select(static s => s.Group);

        int CountVotes(Func<SourceBallot, bool> isInFavor) =>
            voters.Where(isInFavor).Sum(b => Vote / Electorate().Count(group => group == b.Source.Group));
    }

    /// <summary>A source that was removed for its upgrade may be added again with its dead branch.</summary>
    private IEnumerable<SourceRecord> FindRemoved(ForkChoiceStore inputs) => inputs.Sources
        .Where(r => r.HasMismatchAbove(inputs.Finalized?.Id) && _sources.Values.All(s => s.Record.Id != r.Id))
        .Select(static r => r with { IsInTie = false }).Take(RemovedMax);

    private static SourceSplit? FindSplit(SourceBallot[] voters, AncestryIndex ancestry)
    {
        foreach (SourceBallot one in voters.OrderBy(static b => b.Safe.Number))
        {
            ILookup<bool, string> sides = voters.ToLookup(
                b => ancestry.Relate(b.Safe, one.Safe) == Ancestry.Diverged, static b => b.Source.Name);
            if (sides.Contains(true)) return new SourceSplit(one.Safe.Number, [[.. sides[false]], [.. sides[true]]]);
        }

        return null;
    }
}
