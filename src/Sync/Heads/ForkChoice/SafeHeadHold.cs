namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Limits how long the safe head is held above the sources' reports: rule S4 of ADR 10.</summary>
/// <remarks>A restarted source derives again from its finalized head, and proxyd bans a replica whose safe head falls.</remarks>
/// <param name="L1Time">Unix time of the L1 head at which the safe head was last reported.</param>
/// <param name="Since">Since when the sources report only lower safe heads; null while one reports this head.</param>
public sealed record SafeHeadHold(ulong L1Time, Instant? Since = null)
{
    /// <summary>True if a report with a lower safe head shows that the source will not derive the held one again.</summary>
    internal bool IsReleasedBy(SourceHeads report, Instant now)
    {
        // An execution client reports no L1 position.
        if (report.MayMixNodes) return now - Since >= ForkChoiceTimeouts.Default.SafeHeadHold;

        // A node that has not started to derive reports zero. A mock's L1 may never advance.
        ulong position = report.L1DerivedTime;
        return position > L1Time || (position == L1Time && position == report.L1Time);
    }
}
