namespace OpSync.Model;

/// <summary>How bad something is that is not well.</summary>
public enum Severity : byte
{
    /// <summary>Worth knowing, and nothing has to be done.</summary>
    Notice = 0,

    /// <summary>Somebody should look at it today.</summary>
    Warning = 1,

    /// <summary>Blocks do not reach somebody who needs them now.</summary>
    Critical = 2,
}
