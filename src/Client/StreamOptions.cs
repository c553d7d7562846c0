namespace OpSync.Client;

/// <summary>Selects the blocks of a stream.</summary>
public sealed record StreamOptions
{
    /// <summary>The first block. A time selects the first block at or after it.</summary>
    public required StreamBound From { get; init; }

    /// <summary>
    /// The last block. A time selects the last block before it. By default, the stream follows the chain and never ends.
    /// </summary>
    public StreamBound? To { get; init; }

    /// <summary>The hash of the caller's block below <see cref="From"/>. Set it to detect reorgs since an earlier run.</summary>
    public string? Parent { get; init; }

    /// <summary>
    /// No block above this head is sent. The default is <see cref="ChainHead.Finalized"/> if <see cref="To"/> is a time that has
    /// passed and OpSync follows the chain with a trusted source. Otherwise it is <see cref="ChainHead.Unsafe"/>.
    /// </summary>
    public ChainHead? Head { get; init; }

    /// <summary>True for the format <c>header</c>. The default is <c>json</c>, the execution payload with transactions.</summary>
    public bool HeadersOnly { get; init; }

    /// <summary>The data that comes with each block. The default is none.</summary>
    public BlockParts Include { get; init; }

    /// <summary>
    /// Selects the logs of any of these contracts. An empty list, the default, selects all. A log must match this list and that
    /// of each topic. Filters require <see cref="BlockParts.Logs"/>, and the gateway accepts 50 values in total.
    /// </summary>
    public IReadOnlyList<string> Addresses { get; init; } = [];

    /// <summary>Selects the logs whose first topic, which identifies the event, is any of these.</summary>
    public IReadOnlyList<string> Topic0 { get; init; } = [];

    /// <summary>Selects the logs whose second topic is any of these.</summary>
    public IReadOnlyList<string> Topic1 { get; init; } = [];

    /// <summary>Selects the logs whose third topic is any of these.</summary>
    public IReadOnlyList<string> Topic2 { get; init; } = [];

    /// <summary>Selects the logs whose fourth topic is any of these.</summary>
    public IReadOnlyList<string> Topic3 { get; init; } = [];

    /// <summary>
    /// How long to retry while the gateway is unreachable or reports temporary errors. The default is 5 minutes, and
    /// <see cref="Timeout.InfiniteTimeSpan"/> never gives up. Waiting for blocks on a working connection does not count.
    /// </summary>
    public TimeSpan RetryTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Called during the enumeration when the gateway reports its progress, and before each retry.</summary>
    public Action<StreamStatus>? OnStatus { get; init; }
}
