namespace OpSync.Cli.Output;

/// <summary>What is stored, for <c>opsync blocks count|islands|missing|fill|verify|prune --json</c>.</summary>
internal sealed record StoreJson
{
    public required ulong ChainId { get; init; }

    public long? Blocks { get; init; }

    public IReadOnlyList<Span>? Islands { get; init; }

    /// <summary>The gaps, each with the expected hash of its last block, taken from the block above.</summary>
    public IReadOnlyList<Span>? Missing { get; init; }

    public long? Filled { get; init; }

    public long? Verified { get; init; }

    public long? Pruned { get; init; }

    public string? Problem { get; init; }

    internal sealed record Span(ulong First, ulong Last, string LastHash);
}
