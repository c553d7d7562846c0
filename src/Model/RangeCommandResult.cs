namespace OpSync.Model;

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

    /// <summary>Rejected, because the command would end an administrator's pause.</summary>
    PausedByAdministrator = 5,
}
