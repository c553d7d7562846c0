using System.Net.Sockets;
using System.Net.WebSockets;

namespace OpSync.Silo.Http;

/// <summary>Describes connection failures for operators.</summary>
public static class ConnectionErrorMessages
{
    internal const string Refused = "connection refused";
    internal const string Stalled = "the connection timed out: the server stopped reading, or a firewall drops the packets";

    /// <summary>True if the kernel timed out an established connection. A failure to connect has no I/O exception.</summary>
    internal static bool IsStalled(Exception e) =>
        e is IOException { InnerException: SocketException { SocketErrorCode: SocketError.TimedOut } }
        || (e.InnerException is { } inner && IsStalled(inner));

    /// <summary>Returns the reason as a sentence fragment. It omits the host and path, which may be secret.</summary>
    public static string Describe(Exception e) => e switch
    {
        SocketException socket => Describe(socket.SocketErrorCode),
        WebSocketException { InnerException: HttpRequestException opening } => Describe(opening),
        HttpRequestException { InnerException: SocketException socket } => Describe(socket.SocketErrorCode),
        HttpRequestException when e.GetBaseException() is CertificateValidationException fault => fault.Message,
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            "the TLS handshake failed: check the URL's scheme and port",
        OperationCanceledException { InnerException: TimeoutException } =>
            "the server accepted the connection but did not respond: check the URL's scheme and port",
        HttpRequestException { HttpRequestError: HttpRequestError.NameResolutionError } => Describe(SocketError.HostNotFound),
        HttpRequestException { HttpRequestError: not HttpRequestError.Unknown and var error } =>
            $"the connection failed ({error})",
        _ => "the connection was lost",
    };

    private static string Describe(SocketError error) => error switch
    {
        SocketError.ConnectionRefused => Refused,
        SocketError.HostNotFound or SocketError.NoData => "the host name does not resolve",
        SocketError.TryAgain => "the DNS lookup failed: the DNS server did not respond",
        SocketError.NetworkUnreachable or SocketError.HostUnreachable => "no route to host",
        SocketError.ConnectionReset => "the connection was lost",
        SocketError.TimedOut => "the connection timed out: the host is down, or a firewall drops the packets",
        _ => $"the connection failed ({error})",
    };
}
