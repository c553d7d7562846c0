using Microsoft.Extensions.Logging;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Storing;

/// <summary>Log messages of the retention policy.</summary>
internal static partial class RetentionLog
{
    [LoggerMessage(3060, LogLevel.Information,
        "Pruning blocks {First} to {Last} of chain {ChainId} because 'keep' is {Rule}. {Left} blocks remain, up to {Head}")]
    public static partial void PruningStarted(
        ILogger logger, ulong chainId, RetentionPolicy rule, ulong first, ulong last, ulong left, ulong head);

    [LoggerMessage(3061, LogLevel.Warning,
        "Pruning of chain {ChainId} is suspended because deleting blocks made no progress toward 'keep' ({Rule}). It "
            + "resumes when the setting changes or OpSync restarts. Check the store's reported size, and report this as a bug")]
    public static partial void PruningSuspended(ILogger logger, ulong chainId, RetentionPolicy rule);
}
