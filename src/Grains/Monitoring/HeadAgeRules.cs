using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;

namespace OpSync.Grains.Monitoring;

/// <summary>
/// Warns when the safe or finalized head falls far behind. Blocks whose batches do not reach L1 within the sequencing window are
/// reorged out.
/// </summary>
internal sealed class HeadAgeRules
{
    /// <summary>Fractions of the sequencing window: 4.8 h and 9 h of the usual 12 h.</summary>
    private const double WarningShare = 0.4, CriticalShare = 0.75;

    /// <summary>Minimum number of L1 blocks from which the L1 block time is measured.</summary>
    private const ulong SampleMin = 1_000;

    private const double EthereumBlockSeconds = 12;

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
        if (snapshot.Heads is not { Unsafe: { } tip, Safe: { } safe } heads) return [];

        // A failed or disputed trusted source also holds these heads, and has its own incident.
        bool isUnknown = heads.Dispute is not null || heads.Source?.Problem is not null;
        ChainSpec chain = snapshot.Spec;
        double window = chain.SequencingWindow * L1BlockSeconds(chain, safe.Block);
        double gain = GainShare * window;
        HealthFinding? safety = Check(Conditions.SafeHeadStalled, "safe head", safe, "tip", tip, !isUnknown);
        HealthFinding? finality = heads.Finalized is not { } finalized ? null
            : Check(Conditions.FinalityStalled, "finalized head", finalized, "safe head", safe, !isUnknown && safety is null);
        return new[] { safety, finality }.OfType<HealthFinding>();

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

    /// <summary>
    /// Returns the average L1 block time since genesis. The rollup config omits it, and L1 may be another rollup.
    /// </summary>
    private static double L1BlockSeconds(ChainSpec chain, L2BlockRef block) =>
        block.L1Origin is { } origin && origin.Number >= chain.L1Genesis.Number + SampleMin
            ? (chain.TimeOf(block.Id.Number) - chain.TimeOf(chain.Genesis.Number)).TotalSeconds
                / (origin.Number - chain.L1Genesis.Number)
            : EthereumBlockSeconds;

    private static string Format(double seconds) => seconds < 3_600
        ? string.Create(CultureInfo.InvariantCulture, $"{seconds / 60:0} min")
        : string.Create(CultureInfo.InvariantCulture, $"{seconds / 3_600:0.#} h");
}
