using System.Net.Sockets;
using System.Net.WebSockets;

namespace OpSync.Silo.Asking;

/// <summary>Why a connection fails, in words that an operator can use.</summary>
public static class ConnectionWords
{
    /// <summary>The reason, to stand in a sentence. It names neither host nor path: those may be secrets.</summary>
    public static string Of(Exception e) => e switch
    {
        SocketException socket => Of(socket.SocketErrorCode),
        WebSocketException { InnerException: HttpRequestException opening } => Of(opening),
        HttpRequestException { InnerException: SocketException socket } => Of(socket.SocketErrorCode),
        HttpRequestException { InnerException: CertificateFault fault } => fault.Message,
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            "it does not speak TLS: is https right, and the port?",
        OperationCanceledException { InnerException: TimeoutException } =>
            "it takes the connection and then says nothing: is https right, and the port?",
        HttpRequestException { HttpRequestError: HttpRequestError.NameResolutionError } => Of(SocketError.HostNotFound),
        HttpRequestException { HttpRequestError: not HttpRequestError.Unknown and var error } =>
            $"the connection fails ({error})",
        _ => "the connection broke",
    };

    private static string Of(SocketError error) => error switch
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
