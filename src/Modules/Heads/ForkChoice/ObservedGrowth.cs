namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The progress of rule F2 in ADR 10. It is not persisted.</summary>
/// <param name="Steps">The steps so far, oldest first.</param>
/// <param name="RecentSafeHeight">The height of the last safe block that was too recent to be forced; 0 if none was.</param>
internal sealed record ObservedGrowth(ObservedClaim[] Steps, ulong RecentSafeHeight);
