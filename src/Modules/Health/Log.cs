using Microsoft.Extensions.Logging;

namespace OpSync.Modules.Health;

/// <summary>This module's log messages. Event IDs are unique across all projects.</summary>
internal static partial class Log
{
    [LoggerMessage(3044, LogLevel.Information, "Node {Node} is at the tip, at block {Number}")]
    public static partial void AtTip(ILogger logger, string node, ulong number);

    [LoggerMessage(3070, LogLevel.Warning,
        "Failover: OpSync took over node {Node} of chain {ChainId}; its driver ({Driver}) stopped at block {Number}")]
    public static partial void Failover(ILogger logger, string node, ulong chainId, string driver, ulong number);

    [LoggerMessage(3071, LogLevel.Information,
        "Failback: OpSync is on standby for node {Node} of chain {ChainId}; its driver ({Driver}) is back at block {Number}")]
    public static partial void Failback(ILogger logger, string node, ulong chainId, string driver, ulong number);

#pragma warning disable SYSLIB1015 // The identifiers appear only as JSON fields; {Subject} has them in the text.
    [LoggerMessage(3040, LogLevel.Warning, "Incident {Code} ({Severity}) opened for {Subject}: {Text} {Advice}")]
    public static partial void IncidentOpened(
        ILogger logger, string subject, string code, string severity, string text, string advice,
        string? Node, ulong? ChainId, string? PeerId);

    [LoggerMessage(3072, LogLevel.Warning, "Incident {Code} for {Subject} changed to {Severity}: {Text}")]
    public static partial void IncidentSeverityChanged(
        ILogger logger, string subject, string code, string severity, string text, string? Node, ulong? ChainId, string? PeerId);

    [LoggerMessage(3041, LogLevel.Information, "Incident {Code} resolved for {Subject} after {Duration}")]
    public static partial void IncidentResolved(
        ILogger logger, string subject, string code, TimeSpan duration, string? Node, ulong? ChainId, string? PeerId);
#pragma warning restore SYSLIB1015

    [LoggerMessage(5043, LogLevel.Warning, "Failed to send {Notes} to {Receiver}: {Reason}")]
    public static partial void WebhookFailed(ILogger logger, string receiver, string notes, string reason);

    [LoggerMessage(5044, LogLevel.Information, "{Receiver} accepts {Notes} again")]
    public static partial void WebhookRecovered(ILogger logger, string receiver, string notes);

    [LoggerMessage(5045, LogLevel.Warning, "The webhook at {Receiver} rejected an incident notification: {Reason}")]
    public static partial void IncidentNotDelivered(ILogger logger, string receiver, string reason);
}
