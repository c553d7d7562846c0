using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace OpSync.Gateway.Tests.Kit;

/// <summary>A TCP proxy that can be disconnected. It listens before the target server exists.</summary>
internal sealed class BreakableProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentDictionary<TcpClient, bool> _open = new();
    private volatile Uri? _to;

    public BreakableProxy()
    {
        _listener.Start();
        _ = ServeAsync();
    }

    public Uri Near => new($"http://{_listener.LocalEndpoint}");

    /// <summary>The target server; null while disconnected.</summary>
    public Uri? To
    {
        get => _to;
        set
        {
            _to = value;
            if (value is not null) return;
            foreach (TcpClient client in _open.Keys) client.Dispose();
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        To = null;
    }

    private async Task ServeAsync()
    {
        try
        {
            while (true) _ = CarryAsync(await _listener.AcceptTcpClientAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private async Task CarryAsync(TcpClient near)
    {
        using TcpClient own = near, far = new();
        _open[near] = true;
        try
        {
            if (To is not { } to) return;
            await far.ConnectAsync(IPAddress.Loopback, to.Port);
            await Task.WhenAny(near.GetStream().CopyToAsync(far.GetStream()), far.GetStream().CopyToAsync(near.GetStream()));
        }
        catch (Exception e) when (e is IOException or SocketException or InvalidOperationException)
        {
            // One side closed the connection.
        }
        finally
        {
            _open.TryRemove(near, out _);
        }
    }
}
