using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace OpSync.Gateway.Streaming;

/// <summary>Until it is disposed, makes the operating system reset an HTTP/1.0 connection if this process dies.</summary>
/// <remarks>
/// HTTP/1.0, which nginx sends by default, has no chunks. The normal close after a crash would therefore mark a partial body as
/// complete.
/// </remarks>
internal sealed class ResetOnCrash : IDisposable
{
    private readonly Socket? _socket;

    public ResetOnCrash(HttpContext context)
    {
        if (HttpProtocol.IsHttp10(context.Request.Protocol)) _socket = context.Features.Get<IConnectionSocketFeature>()?.Socket;
        SetReset(isEnabled: true);
    }

    /// <summary>Restores the normal close, because a reset would discard the unsent end of a complete body.</summary>
    public void Dispose() => SetReset(isEnabled: false);

    private void SetReset(bool isEnabled)
    {
        try
        {
            _socket?.LingerState = new LingerOption(isEnabled, seconds: 0);
        }
        catch (Exception e) when (e is ObjectDisposedException or SocketException)
        {
            // The connection is already closed.
        }
    }
}
