namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Decides when a canonical safe head may fall, OpSync's or a client's: rule S4 of ADR 10.</summary>
/// <remarks>
/// A source that is late or restarting reports a lower safe head, and proxyd bans a replica whose safe head falls.
/// <code>
/// L1   ====B====T====C          The batch B of the safe head is not after the time T at which that head was first seen.
///                               A source that has read up to C without reaching the head shows that L1 has lost the batch.
/// </code>
/// </remarks>
/// <param name="L1Time">Unix time at which the safe head was first seen, or was last derived again.</param>
/// <param name="Since">Since when the sources report only lower safe heads; null while one reports this head.</param>
internal sealed record SafeHeadHold(ulong L1Time, Instant? Since = null)
{
    /// <summary>True if a majority of the sources will not derive the held head.</summary>
    /// <param name="height">The height of the held head.</param>
    internal bool IsReleased(ulong height, IEnumerable<SourceProgress> sources, Instant now) =>
        sources.Sum(s => IsReleasedBy(s, height, now) ? s.Weight : -s.Weight) > 0;

    private bool IsReleasedBy(SourceProgress source, ulong height, Instant now)
    {
        if (source.IsDiverged) return true;
        if (source.Height >= height || source.ReadBefore <= L1Time) return false;
        return !source.NeedsTimeout || now - Since >= ForkChoiceTimeouts.Default.SafeHeadHold;
    }
}
