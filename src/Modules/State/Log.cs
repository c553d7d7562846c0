using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.State;

/// <summary>This module's log messages. Event IDs are unique across all projects.</summary>
internal static partial class Log
{
    [LoggerMessage(3023, LogLevel.Information, "State sync of root {Root} on chain {ChainId} ended: {State}. {Text}")]
    public static partial void StateEnded(ILogger logger, Hash32 root, ulong chainId, StateSyncState state, string text);

    [LoggerMessage(3024, LogLevel.Information, "Pruned {Deleted} unreferenced state items of chain {ChainId}")]
    public static partial void StatesPruned(ILogger logger, long deleted, ulong chainId);
}
