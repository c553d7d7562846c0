namespace OpSync.Devp2p.Records;

/// <summary>Result of validating a remote <see cref="ForkId"/>. Only the first value is compatible.</summary>
public enum ForkIdVerdict : byte
{
    /// <summary>The rules match so far, or one side has not yet reached hardforks that both know.</summary>
    Fits = 0,

    /// <summary>The remote is on our chain, but is missing an activated hardfork.</summary>
    RemoteOutdated,

    /// <summary>The remote is on another chain, or has a hardfork that we are missing.</summary>
    Unknown,
}
