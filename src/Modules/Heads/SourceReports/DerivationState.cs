namespace OpSync.Modules.Heads.SourceReports;

/// <summary>The state of a <see cref="DerivationProgress"/>. It has no instants, because a restart changes the clock.</summary>
/// <param name="Highest">The highest position.</param>
/// <param name="Changed">The current position; null in a loop or a long catch-up, where it keeps changing.</param>
/// <param name="Falls">How often the position has fallen since the highest one.</param>
/// <param name="RevisionsLeft">How often the highest position may still rise without counting as progress.</param>
internal sealed record DerivationState(DerivationMark Highest, DerivationMark? Changed, int Falls, int RevisionsLeft = 0);

/// <summary>A position of a source's derivation pipeline.</summary>
/// <param name="L1HeadTime">Unix time of the source's L1 head when it first reported the position.</param>
/// <param name="Age">The observed time since then.</param>
internal sealed record DerivationMark(ulong L1Time, ulong Height, ulong L1HeadTime, TimeSpan Age);
