using Microsoft.Extensions.Logging;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Storing;

/// <summary>Log messages of the retention policy.</summary>
internal static partial class RetentionLog
{
    [LoggerMessage(
        3060, LogLevel.Information,
        "Chain {ChainId}: 'keep' is {Rule}, so blocks {First} to {Last} are deleted now. {Left} blocks stay, up to {Head}")]
    public static partial void PruningStarted(
        ILogger logger, ulong chainId, RetentionPolicy rule, ulong first, ulong last, ulong left, ulong head);

    [LoggerMessage(
        3061, LogLevel.Warning,
        "Chain {ChainId}: 'keep' is {Rule}, and what was deleted for that brought it no nearer. Nothing more is deleted by it "
        + "until it is changed, or the service starts anew. Look at what the store says it holds, and report this")]
    public static partial void PruningSuspended(ILogger logger, ulong chainId, RetentionPolicy rule);
}
