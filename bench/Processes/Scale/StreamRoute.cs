namespace OpSync.Bench.Processes.Scale;

/// <summary>The gateway's routes that stream blocks.</summary>
internal enum StreamRoute
{
    /// <summary><c>blocks?from=</c>, which sends only stored blocks.</summary>
    Blocks,

    /// <summary><c>stream?from=</c>, which also fetches missing blocks and follows the chain.</summary>
    Stream,
}
