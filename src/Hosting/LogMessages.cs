using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting;

/// <summary>Every log message of the command line; event ids 7000 to 7999.</summary>
internal static partial class LogMessages
{
    [LoggerMessage(
        7001, LogLevel.Error,
        "The configured anchor {Number} {Hash} of {Chain} is refused: {Other} of equal or higher rank stands there")]
    public static partial void AnchorRefused(ILogger logger, ulong number, Hash32 hash, string chain, Hash32 other);

    [LoggerMessage(
        7002, LogLevel.Error, "The configured peer {Peer} of {Chain} is left out: what is stored of it cannot be read")]
    public static partial void PeerSkipped(ILogger logger, string peer, string chain, Exception reason);

    [LoggerMessage(7003, LogLevel.Error, "The configured node {Node} is left out: what is stored of it cannot be read")]
    public static partial void NodeSkipped(ILogger logger, string node, Exception reason);

    [LoggerMessage(7004, LogLevel.Information, "{Text}")]
    public static partial void Note(ILogger logger, string text);

    [LoggerMessage(7005, LogLevel.Warning, "{Text}")]
    public static partial void Warning(ILogger logger, string text);

    [LoggerMessage(7006, LogLevel.Critical, "{Text}")]
    public static partial void Ended(ILogger logger, string text, Exception? fault);

    [LoggerMessage(7007, LogLevel.Debug, "The service could not be told of certificates that run out")]
    public static partial void CertificateReportFailed(ILogger logger, Exception reason);
}
