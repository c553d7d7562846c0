namespace OpSync.Model;

/// <summary>A caller's command for a range.</summary>
public enum RangeAction : byte
{
    /// <summary>Stops fetching until the range is resumed.</summary>
    Pause = 0,

    /// <summary>Ends a pause.</summary>
    Resume = 1,

    /// <summary>Ends the range, or withdraws one of its several owners.</summary>
    Cancel = 2,
}
