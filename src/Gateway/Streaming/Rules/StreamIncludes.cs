using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>What a stream sends in addition to its blocks: the parameter <c>include</c>, and the filter of logs.</summary>
internal sealed record StreamIncludes
{
    public static StreamIncludes None { get; } = new();

    public bool HasTransactions { get; init; }

    public bool HasReceipts { get; init; }

    /// <summary>Selects the logs to send; null unless logs are included.</summary>
    public LogFilter? Logs { get; init; }

    public bool HasHeads { get; init; }

    /// <summary>True if a block record has members beside the block.</summary>
    public bool HasMembers => HasTransactions || NeedsReceipts;

    public bool NeedsReceipts => HasReceipts || Logs is not null;
}
