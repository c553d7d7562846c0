using Microsoft.Extensions.Logging;

namespace OpSync.Modules.Fleet;

/// <summary>This module's log messages. Event IDs are unique across all projects.</summary>
internal static partial class Log
{
    [LoggerMessage(3090, LogLevel.Error, "Prevented an inconsistent forkchoice update of node {Node}; report this bug: {Reason}")]
    public static partial void ForkchoiceViolation(ILogger logger, string node, string reason);

    [LoggerMessage(5023, LogLevel.Debug, "Failed to refresh the nodes that serve blocks: {Reason}")]
    public static partial void NodeSourcesNotRefreshed(ILogger logger, string reason);

    [LoggerMessage(5047, LogLevel.Information, "Added node {Node}: {Host} resolves to its address")]
    public static partial void NodeFound(ILogger logger, string node, string host);

    [LoggerMessage(5048, LogLevel.Information, "Removed node {Node}: {Host} no longer resolves to its address")]
    public static partial void NodeRemoved(ILogger logger, string node, string host);

    [LoggerMessage(5049, LogLevel.Warning, "DNS discovery for '{Group}' failed; its nodes are unchanged: {Reason}")]
    public static partial void NodesNotFound(ILogger logger, string group, string reason);

    [LoggerMessage(5108, LogLevel.Information, "Handed over to the other instance of the HA pair at {Address}")]
    public static partial void PairHandedOver(ILogger logger, string address);

    [LoggerMessage(
        5109, LogLevel.Warning,
        "Failed to hand over to the other instance of the HA pair at {Address}: {Reason}. If it is running, it takes over the "
            + "clients that stall")]
    public static partial void PairHandoverFailed(ILogger logger, string address, string reason);
}
