using Microsoft.Extensions.Logging;
using OpSync.Sync.Storing;

namespace OpSync.Grains;

/// <summary>Log messages that both the core and the modules write.</summary>
internal static partial class SharedLog
{
    /// <summary>
    /// While a store is full, every call that needs it fails repeatedly. The store writer logs that once, so these failures are
    /// logged at debug level.
    /// </summary>
    public static void CallFailed(ILogger logger, string grain, Exception exception) => CallFailed(
        logger, exception.GetBaseException() is StoreFullException ? LogLevel.Debug : LogLevel.Warning, grain, exception);

    [LoggerMessage(EventId = 3013, Message = "Call to {Grain} failed; other work continues")]
    private static partial void CallFailed(ILogger logger, LogLevel level, string grain, Exception exception);

    [LoggerMessage(3020, LogLevel.Warning, "Cannot backfill blocks {First} to {Last} of chain {ChainId}: {Reason}")]
    public static partial void BackfillRejected(ILogger logger, ulong chainId, ulong first, ulong last, string reason);

    [LoggerMessage(3043, LogLevel.Warning, "Failed to read or store receipts of chain {ChainId}; retrying with the next batch")]
    public static partial void ReceiptsFailed(ILogger logger, ulong chainId, Exception exception);

    [LoggerMessage(5001, LogLevel.Warning, "Failed to deliver {Items} to a grain, attempt {Attempt}")]
    public static partial void DeliveryFailed(ILogger logger, string items, int attempt, Exception exception);

    [LoggerMessage(5008, LogLevel.Error, "Handling a block failed unexpectedly")]
    public static partial void BlockHandlingFailed(ILogger logger, Exception exception);

    [LoggerMessage(5050, LogLevel.Error, "{Part} failed and is restarting")]
    public static partial void Failed(ILogger logger, string part, Exception exception);
}
