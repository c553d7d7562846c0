namespace OpSync.Bench.Gossip.Scale;

/// <summary>The gateway's routes that stream blocks.</summary>
internal enum StreamRoute
{
    /// <summary><c>blocks?from=</c>, which sends only stored blocks.</summary>
    Blocks,

    /// <summary><c>stream?from=</c>, which 0.6.0 does not have.</summary>
    Stream,
}
