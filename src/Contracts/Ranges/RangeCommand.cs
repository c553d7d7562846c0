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

/// <summary>The action of a <see cref="RangeCommand"/>.</summary>
public enum RangeAction : byte
{
    /// <summary>Stops fetching until the range is resumed.</summary>
    Pause = 0,

    /// <summary>Ends a pause.</summary>
    Resume = 1,

    /// <summary>Ends the range, or withdraws one of its several owners.</summary>
    Cancel = 2,
}

/// <summary>Result of a caller's command for a range.</summary>
public enum RangeCommandResult : byte
{
    /// <summary>The command has taken effect.</summary>
    Done = 0,

    /// <summary>Rejected, because the range is not open.</summary>
    Ended = 1,

    /// <summary>Rejected, because the range has several owners.</summary>
    Shared = 2,

    /// <summary>Rejected, because the caller is no owner of the range, or the command needs an administrator.</summary>
    Forbidden = 3,

    /// <summary>The caller has withdrawn from the range, which stays open for its other owners.</summary>
    Withdrawn = 4,
}
