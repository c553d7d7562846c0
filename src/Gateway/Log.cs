using Microsoft.Extensions.Logging;

namespace OpSync.Gateway;

/// <summary>Every log message of the gateway; event ids 6000 to 6999.</summary>
internal static partial class Log
{
    [LoggerMessage(6001, LogLevel.Error, "Request for {Path} failed")]
    public static partial void Failed(ILogger logger, string path, Exception exception);

    [LoggerMessage(6002, LogLevel.Warning, "Request for {Path} timed out")]
    public static partial void Unavailable(ILogger logger, string path, Exception exception);

    [LoggerMessage(6003, LogLevel.Warning,
        "http.openAdmin is set: every local program has full access, as has every caller of a local proxy")]
    public static partial void OpenAdmin(ILogger logger);

    [LoggerMessage(6004, LogLevel.Information, "HTTP on {Address}")]
    public static partial void Listening(ILogger logger, string address);

    [LoggerMessage(6006, LogLevel.Information, "Audit: {Name} ({Scope}) called {Method} {Path}: {Status}")]
    public static partial void Changed(ILogger logger, string name, string scope, string method, string path, int status);

    [LoggerMessage(6007, LogLevel.Information, "Exporting metrics and traces to {Endpoint}")]
    public static partial void Exporting(ILogger logger, string endpoint);

    [LoggerMessage(6008, LogLevel.Warning, "The final export of metrics and traces timed out")]
    public static partial void ExportCutShort(ILogger logger);

    [LoggerMessage(6010, LogLevel.Error, "{Part} failed and is restarting")]
    public static partial void PartFailed(ILogger logger, string part, Exception exception);

    [LoggerMessage(6030, LogLevel.Warning, "This gateway cannot read chain {ChainId} from the database: {Reason}")]
    public static partial void StoreUnreadable(ILogger logger, ulong chainId, string reason);

    [LoggerMessage(6011, LogLevel.Warning,
        "The open file limit of {Files} allows only {Connections} HTTP connections instead of {Wanted} "
            + "(http.limits.connections). Raise it with LimitNOFILE in a systemd unit, nofile in a container, or 'ulimit -n'")]
    public static partial void FewFiles(ILogger logger, int files, int connections, int wanted);

    [LoggerMessage(6012, LogLevel.Warning, "Reached the limit of {Connections} HTTP connections; rejecting new ones")]
    public static partial void ConnectionsFull(ILogger logger, int connections);

    [LoggerMessage(6040, LogLevel.Information, "Stream {StreamId} of token {Name} opened on chain {ChainId} at block {From}")]
    public static partial void StreamOpened(ILogger logger, string streamId, string name, ulong chainId, ulong from);

    [LoggerMessage(6041, LogLevel.Information,
        "Stream {StreamId} of token {Name} closed on chain {ChainId} after {Blocks} blocks and {Bytes} bytes")]
    public static partial void StreamClosed(ILogger logger, string streamId, string name, ulong chainId, long blocks, long bytes);

    [LoggerMessage(6042, LogLevel.Information,
        "Stream {StreamId} of token {Name} ended by an administrator on chain {ChainId} after {Blocks} blocks")]
    public static partial void StreamEnded(ILogger logger, string streamId, string name, ulong chainId, long blocks);

#pragma warning disable SYSLIB1015 // The identifiers appear only as JSON fields; {Subject} has them in the text.
    [LoggerMessage(6005, LogLevel.Warning, "Failed to read live updates of {Subject}")]
    public static partial void FeedFailed(ILogger logger, string subject, ulong? ChainId, string? RangeId, Exception exception);

    [LoggerMessage(6009, LogLevel.Warning,
        "Failed to read the status of {Subject}; it is listed as unavailable until it responds")]
    public static partial void Unreadable(
        ILogger logger, string subject, string? Node, ulong? ChainId, string? PeerId, string? RangeId, Exception exception);
#pragma warning restore SYSLIB1015
}
