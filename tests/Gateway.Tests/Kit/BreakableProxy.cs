using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace OpSync.Gateway.Tests.Kit;

/// <summary>A line to a server that can be cut. Its near end is there before the server is.</summary>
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

    /// <summary>The server; null while the line is cut.</summary>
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
            // One end is gone.
        }
        finally
        {
            _open.TryRemove(near, out _);
        }
    }
}
