using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Sync.Heads;

namespace OpSync.Grains.Monitoring;

/// <summary>
/// Warns when the safe or finalized head falls far behind. Blocks whose batches do not reach L1 within the sequencing window are
/// reorged out.
/// </summary>
internal sealed class HeadAgeRules
{
    /// <summary>Fraction of the sequencing window for a warning: 4.8 h of the usual 12 h.</summary>
    private const double WarningShare = 0.4;

    /// <summary>The same for a critical incident: 9 h.</summary>
    private const double CriticalShare = 0.75;

    /// <summary>
    /// A head that gains this fraction of the window, 10 minutes of 12 h, within the same time is catching up, as it does after
    /// the first start of a trusted source. A slower one is stalled or has a backlog.
    /// </summary>
    private const double GainShare = 1.0 / 72;

    /// <summary>For each head above the warning threshold: its age when it last gained, and when that was.</summary>
    private readonly Dictionary<(ulong Chain, string Code), (double Age, TimeSpan At)> _gains = [];

    /// <param name="clock">Monotonic time.</param>
    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        if (snapshot.Heads is not { Unsafe: { } tip } heads) return [];
        ChainSpec chain = snapshot.Spec;
        bool isUnknown = HasSourceIncident(heads, tip);
        double window = chain.SequencingWindow * SequencingWindows.L1BlockSeconds(chain, (heads.Safe ?? tip).Block);
        double gain = GainShare * window;
        HealthFinding? safety =
            heads.Safe is { } safe ? Check(Conditions.SafeHeadStalled, "safe head", safe, "tip", tip, !isUnknown) : null;
        bool mayOpenFinality = !isUnknown && safety is null;
        HealthFinding? finality = heads is { Finalized: { } finalized, Safe: { } above }
            ? Check(Conditions.FinalityStalled, "finalized head", finalized, "safe head", above, mayOpenFinality)
            : CheckMissingFinality(heads, window, mayOpenFinality);
        return new[] { safety, WithCause(finality, heads.FinalityWait) }.OfType<HealthFinding>();

        // Measured between heads, not against the clock: a halted chain has its own incident.
        HealthFinding? Check(Condition condition, string name, Head head, string referenceName, Head reference, bool mayOpen)
        {
            double age = (chain.TimeOf(reference.Id.Number) - chain.TimeOf(head.Id.Number)).TotalSeconds;
            bool wasOld = _gains.Remove((chain.ChainId, condition.Code), out (double Age, TimeSpan At) last);
            if (age <= WarningShare * window) return null;
            if (!wasOld || !mayOpen || age <= last.Age - gain) last = (age, clock);
            _gains.Add((chain.ChainId, condition.Code), last);
            return new HealthFinding(condition, string.Create(
                CultureInfo.InvariantCulture,
                $"The {name}, block {head.Id.Number:N0}, is {Format(age)} behind the {referenceName}. "
                    + $"The sequencing window is {Format(window)}."))
            {
                IsUrgent = age > CriticalShare * window,
                IsDelay = true,
                GracePeriod = (clock - last.At).TotalSeconds > gain ? TimeSpan.Zero : HealthFinding.KeepOpenOnly,
            };
        }
    }

    /// <summary>A failed, disputed or outdated trusted source also holds these heads, and has its own incident.</summary>
    private static bool HasSourceIncident(HeadsReport heads, Head tip) => heads.Dispute is not null
        || heads.Source?.Problem is not null || heads.Sources.Any(s => s.HardforkTime <= tip.Block.Timestamp);

    private static HealthFinding? CheckMissingFinality(HeadsReport heads, double window, bool mayOpen)
    {
        if (heads.FinalityWait is null) return null;
        return new HealthFinding(Conditions.FinalityStalled, "The chain has no finalized head yet.")
        {
            IsDelay = true,
            GracePeriod = mayOpen ? TimeSpan.FromSeconds(WarningShare * window) : HealthFinding.KeepOpenOnly,
        };
    }

    /// <summary>A known cause includes its remedy, which replaces the general advice.</summary>
    private static HealthFinding? WithCause(HealthFinding? finding, string? cause) =>
        finding is null || cause is null ? finding : finding with { Text = $"{finding.Text} {cause}", Advice = null };

    private static string Format(double seconds) => seconds < 3_600
        ? string.Create(CultureInfo.InvariantCulture, $"{seconds / 60:0} min")
        : string.Create(CultureInfo.InvariantCulture, $"{seconds / 3_600:0.#} h");
}
