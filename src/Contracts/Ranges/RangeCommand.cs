namespace OpSync.Contracts.Ranges;

/// <summary>A caller's command for a range.</summary>
/// <param name="Caller">See <see cref="RangePost.Caller"/>.</param>
/// <param name="IsAdministrator">True if the caller has the scope admin.</param>
/// <param name="IsForced">True to stop the range for all its owners, which only an administrator may do.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-command")]
public sealed record RangeCommand(
    [property: Id(0)] string RangeId,
    [property: Id(1)] RangeAction Action,
    [property: Id(2)] string Caller,
    [property: Id(3)] bool IsAdministrator = false,
    [property: Id(4)] bool IsForced = false);
