using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;

namespace OpSync.Grains.Monitoring;

/// <summary>
/// Warns when the safe or finalized head falls far behind. Blocks whose batches do not reach L1 within the sequencing window are
/// reorged out.
/// </summary>
internal static class HeadAgeRules
{
    /// <summary>Fractions of the sequencing window: 4.8 h and 9 h of the usual 12 h.</summary>
    private const double WarningShare = 0.4, CriticalShare = 0.75;

    /// <summary>Minimum number of L1 blocks from which the L1 block time is measured.</summary>
    private const ulong SampleMin = 1_000;

    private const double EthereumBlockSeconds = 12;

    /// <summary>A head that advanced within this time may belong to a trusted source that is catching up.</summary>
    private static readonly TimeSpan StalledAfter = TimeSpan.FromMinutes(10);

    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, DateTimeOffset now)
    {
        if (snapshot.Heads is not { Unsafe: { } tip, Safe: { } safe } heads) return [];

        // A failed or disputed trusted source also holds these heads, and has its own incident.
        bool isUnknown = heads.Dispute is not null || heads.Source?.Problem is not null;
        ChainSpec chain = snapshot.Spec;
        double window = chain.SequencingWindow * L1BlockSeconds(chain, safe.Block);
        HealthFinding? found = Check(Conditions.SafeHeadStalled, "safe head", safe, "tip", tip)
            ?? (heads.Finalized is { } finalized
                ? Check(Conditions.FinalityStalled, "finalized head", finalized, "safe head", safe) : null);
        return found is null ? [] : [found];

        // Measured between heads, not against the clock: a halted chain has its own incident.
        HealthFinding? Check(Condition condition, string name, Head head, string referenceName, Head reference)
        {
            double age = (chain.TimeOf(reference.Id.Number) - chain.TimeOf(head.Id.Number)).TotalSeconds;
            return age <= WarningShare * window ? null : new HealthFinding(condition, string.Create(
                CultureInfo.InvariantCulture,
                $"The {name}, block {head.Id.Number:N0}, is {Format(age)} behind the {referenceName}. "
                    + $"The sequencing window is {Format(window)}."))
            {
                IsUrgent = age > CriticalShare * window,
                IsDelay = true,

                // An endless grace period opens no incident, but keeps an open one from resolving.
                GracePeriod = isUnknown || now - head.Since < StalledAfter ? TimeSpan.MaxValue : TimeSpan.Zero,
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
