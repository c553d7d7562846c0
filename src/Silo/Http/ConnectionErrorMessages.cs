using System.Net.Sockets;
using System.Net.WebSockets;

namespace OpSync.Silo.Http;

/// <summary>Describes connection failures for operators.</summary>
public static class ConnectionErrorMessages
{
    /// <summary>Returns the reason as a sentence fragment. It omits the host and path, which may be secret.</summary>
    public static string Describe(Exception e) => e switch
    {
        SocketException socket => Describe(socket.SocketErrorCode),
        WebSocketException { InnerException: HttpRequestException opening } => Describe(opening),
        HttpRequestException { InnerException: SocketException socket } => Describe(socket.SocketErrorCode),
        HttpRequestException { InnerException: CertificateValidationException fault } => fault.Message,
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            "it does not speak TLS: is https right, and the port?",
        OperationCanceledException { InnerException: TimeoutException } =>
            "it takes the connection and then says nothing: is https right, and the port?",
        HttpRequestException { HttpRequestError: HttpRequestError.NameResolutionError } => Describe(SocketError.HostNotFound),
        HttpRequestException { HttpRequestError: not HttpRequestError.Unknown and var error } =>
            $"the connection fails ({error})",
        _ => "the connection broke",
    };

    private static string Describe(SocketError error) => error switch
    {
        SocketError.ConnectionRefused => "connection refused",
        SocketError.HostNotFound or SocketError.NoData => "the name is not known",
        SocketError.TryAgain => "its name cannot be looked up: the name service does not answer",
        SocketError.NetworkUnreachable or SocketError.HostUnreachable => "there is no way to it",
        SocketError.ConnectionReset => "the connection broke",
        SocketError.TimedOut => "no connection comes about: its machine is off, or a firewall drops what is sent there",
        _ => $"the connection fails ({error})",
    };
}
