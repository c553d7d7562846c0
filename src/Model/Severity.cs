namespace OpSync.Model;

/// <summary>Severity of a problem.</summary>
public enum Severity : byte
{
    /// <summary>Informational; no action is required.</summary>
    Notice = 0,

    /// <summary>An operator should investigate the same day.</summary>
    Warning = 1,

    /// <summary>Blocks are not reaching a consumer that needs them immediately.</summary>
    Critical = 2,
}
