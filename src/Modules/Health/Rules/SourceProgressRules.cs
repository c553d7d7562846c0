using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Tracking;

namespace OpSync.Modules.Health.Rules;

/// <summary>Warns about a trusted source that still derives blocks, but is far behind and makes no progress.</summary>
/// <remarks>The source keeps its vote, because its heads are correct.</remarks>
internal sealed class SourceProgressRules(ProgressTracker progress)
{
    /// <summary>A source is far behind from this distance to its L1 head. A confirmation depth is usually smaller.</summary>
    private static readonly TimeSpan L1LagMin = TimeSpan.FromMinutes(5);

    /// <summary>
    /// A safe head that has not moved for this long may be waiting for a rare batch. It is shorter than
    /// <see cref="ProgressTracker.Limit"/>, so that the last batch before such a wait opens no warning.
    /// </summary>
    private static readonly TimeSpan BatchGapMax = TimeSpan.FromMinutes(5);

    /// <summary>The safe head of each source that hides its L1 position.</summary>
    private readonly Dictionary<(ulong Chain, int Source), SafeHeadStepTracker> _safeHeads = [];

    /// <summary>The highest derived block of each other source, and the source's L1 head when that was first seen.</summary>
    private readonly Dictionary<(ulong Chain, int Source), (DateTimeOffset Time, DateTimeOffset ReachedAt)> _derived = [];

    /// <param name="clock">Monotonic time.</param>
    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        if (snapshot.Heads is not { Unsafe.Id.Number: var tip } heads) return [];
        List<SlowSource> slow = [];
        foreach ((int index, SourceReport source) in heads.Sources.Index())
        {
            if (source.Position is not { } position) continue;
            Observation seen = new(snapshot.Spec, tip, index, source.Host, position, clock);
            bool hasNoPosition = position.HidesDerivation || position.L1DerivedTime == 0;
            SlowSource? found = hasNoPosition ? CheckSafeHead(seen) : CheckL1Position(seen);

            // Any other problem of the source has its own incident.
            if (found is not null && source.Trouble is null) slow.Add(found);
        }

        if (slow is []) return [];
        return
        [
            new HealthFinding(Conditions.SourceLate, string.Join(' ', slow.Select(static s => s.Text)))
            {
                ChainId = heads.ChainId,
                IsPlanned = true,
                GracePeriod = slow.Exists(static s => s.IsCertain) ? TimeSpan.Zero : HealthFinding.KeepOpenOnly,
            },
        ];
    }

    /// <summary>While a source applies a long batch, its L1 position waits, and only its derived blocks show progress.</summary>
    private SlowSource? CheckL1Position(Observation seen)
    {
        DateTimeOffset l1Head = ToTime(seen.Position.L1Time);
        DateTimeOffset l1Position = ToTime(seen.Position.L1DerivedTime);
        var source = (seen.Chain.ChainId, seen.Index);
        if (!_derived.TryGetValue(source, out var derived) || derived.Time != seen.DerivedTime)
            _derived[source] = derived = (seen.DerivedTime, l1Head);
        if (l1Head - l1Position < L1LagMin)
        {
            progress.End(seen.KeyOf("l1"));
            progress.End(seen.KeyOf("derived"));
            return null;
        }

        bool readsSlowly = progress.IsLosingGround(seen.KeyOf("l1"), l1Position, l1Head, seen.Clock);
        bool derivesSlowly = progress.IsLosingGround(seen.KeyOf("derived"), derived.Time, l1Head, seen.Clock, derived.ReachedAt);
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"{seen.Host}: The source is {(l1Head - l1Position).TotalMinutes:N0} minutes behind L1, and derives more slowly "
                + $"than L1 advances.");
        return readsSlowly ? new SlowSource(text, IsCertain: derivesSlowly) : null;
    }

    /// <summary>An old safe head is normal between rare batches, so only its movement can show that it is slow.</summary>
    private SlowSource? CheckSafeHead(Observation seen)
    {
        if (seen.Position.Safe is not { Id.Number: var height }) return null;
        var source = (seen.Chain.ChainId, seen.Index);
        if (!_safeHeads.TryGetValue(source, out SafeHeadStepTracker? steps))
            _safeHeads[source] = steps = new SafeHeadStepTracker(NodeDerivationRules.LagMin);
        DateTimeOffset tipTime = seen.Chain.TimeOf(seen.Tip);
        steps.Observe(height, seen.DerivedTime, tipTime, seen.Clock);
        if (steps.MovedAt is not { } movedAt) return null;

        ProgressKey key = seen.KeyOf("batches");
        TimeSpan lag = tipTime - seen.DerivedTime;
        bool isFarBehind = lag >= NodeDerivationRules.LagMin;
        bool isMeasured = isFarBehind && seen.Clock - movedAt < BatchGapMax;
        if (!isMeasured) progress.End(key);
        bool movesSlowly = isMeasured && progress.IsLosingGround(key, seen.DerivedTime, tipTime, seen.Clock);
        if (!movesSlowly && !(isFarBehind && steps.IsLosingGround)) return null;

        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"{seen.Host}: The source's safe head is {lag.TotalMinutes:N0} minutes behind the tip, and advances more slowly "
                + $"than the chain. Either the source is too slow, or the batcher has a backlog.");
        return new SlowSource(text, IsCertain: true);
    }

    private static DateTimeOffset ToTime(ulong unixSeconds) =>
        DateTimeOffset.UnixEpoch.AddSeconds(Math.Min(unixSeconds, uint.MaxValue));

    /// <param name="IsCertain">False if the finding may only keep an open incident from resolving.</param>
    private sealed record SlowSource(string Text, bool IsCertain);

    /// <param name="Index">Distinguishes sources whose URLs differ only in the path, which may be secret.</param>
    private sealed record Observation(ChainSpec Chain, ulong Tip, int Index, string Host, SourcePosition Position, TimeSpan Clock)
    {
        /// <summary>The timestamp of the highest block that the source has derived.</summary>
        public DateTimeOffset DerivedTime =>
            Chain.TimeOf(Math.Max(Chain.Genesis.Number, Math.Max(Position.PendingSafe, Position.Safe?.Id.Number ?? 0)));

        public ProgressKey KeyOf(string measure) => new(Chain.ChainId, $"{Index} {Host}", measure);
    }
}
