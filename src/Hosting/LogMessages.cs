using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting;

/// <summary>Every log message of the command line; event ids 7000 to 7999.</summary>
internal static partial class LogMessages
{
    [LoggerMessage(7001, LogLevel.Error,
        "Rejected the configured anchor {Number} {Hash} of chain {Chain} ({ChainId}): block {Other} at that height has an "
            + "equal or higher trust rank")]
    public static partial void AnchorRefused(
        ILogger logger, ulong number, Hash32 hash, string chain, ulong chainId, Hash32 other);

    [LoggerMessage(7002, LogLevel.Error,
        "Skipped the configured peer {PeerId} of chain {Chain} ({ChainId}): its stored state is unreadable")]
    public static partial void PeerSkipped(ILogger logger, string peerId, string chain, ulong chainId, Exception reason);

    [LoggerMessage(7003, LogLevel.Error, "Skipped the configured node {Node}: its stored state is unreadable")]
    public static partial void NodeSkipped(ILogger logger, string node, Exception reason);

    [LoggerMessage(7004, LogLevel.Information, "{Text}")]
    public static partial void Note(ILogger logger, string text);

    [LoggerMessage(7005, LogLevel.Warning, "{Text}")]
    public static partial void Warning(ILogger logger, string text);

    [LoggerMessage(7006, LogLevel.Critical, "{Text}")]
    public static partial void Ended(ILogger logger, string text, Exception? fault);

    [LoggerMessage(7030, LogLevel.Information,
        "No token is configured: only local requests are accepted, and administration needs the token in {Path}")]
    public static partial void AdminTokenCreated(ILogger logger, string path);

    [LoggerMessage(7031, LogLevel.Warning,
        "Failed to write the admin token, so no caller has the scope admin: {Reason} Configure a token ('opsync token new'), or "
            + "set XDG_STATE_HOME to a writable directory")]
    public static partial void AdminTokenFailed(ILogger logger, string reason);

    [LoggerMessage(7040, LogLevel.Warning,
        "Rejected a connection from {Address} to a cluster port: the TLS handshake failed. If that is a silo or gateway, stop "
            + "it, and start it with this version of OpSync and the same cluster.secret or cluster.tls")]
    public static partial void MemberRejected(ILogger logger, string? address);

    [LoggerMessage(7041, LogLevel.Information, "Re-encrypted the stored settings of {Count} nodes with cluster.secret")]
    public static partial void Reencrypted(ILogger logger, int count);

    [LoggerMessage(7020, LogLevel.Information, "Shutting down: received a stop signal")]
    public static partial void Stopping(ILogger logger);

    [LoggerMessage(7007, LogLevel.Debug, "Failed to report expiring certificates to the health monitor")]
    public static partial void CertificateReportFailed(ILogger logger, Exception reason);
}
