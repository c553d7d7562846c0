namespace OpSync.Model;

/// <summary>Estimated time until a range completes, as an interval.</summary>
/// <param name="Low">Estimate at the fastest likely rate, based on recent progress; null if unknown.</param>
/// <param name="High">Estimate at the slowest likely rate; null if unknown.</param>
/// <param name="Unknown">Human-readable reason why there is no estimate; empty if there is one.</param>
public readonly record struct TimeLeft(TimeSpan? Low, TimeSpan? High, string Unknown);
