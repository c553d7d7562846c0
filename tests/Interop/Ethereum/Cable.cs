using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace OpSync.Interop.Ethereum;

/// <summary>A TCP proxy to a node that a test can cut, which closes its connections and rejects new ones.</summary>
internal sealed class Cable : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentDictionary<TcpClient, bool> _open = [];
    private readonly Uri _node;
    private readonly Task _serving;
    private volatile bool _isCut;

    public Cable(Uri node)
    {
        _node = node;
        _listener.Start();
        Url = new Uri($"http://{_listener.LocalEndpoint}");
        _serving = ServeAsync();
    }

    public Uri Url { get; }

    public void Cut()
    {
        _isCut = true;
        foreach (TcpClient client in _open.Keys) client.Dispose();
    }

    public void Reconnect() => _isCut = false;

    public async ValueTask DisposeAsync()
    {
        _listener.Stop();
        Cut();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync()
    {
        while (true) _ = CarryAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task CarryAsync(TcpClient caller)
    {
        using TcpClient node = new();
        _open[caller] = _open[node] = true;
        try
        {
            if (_isCut) return;
            await node.ConnectAsync(_node.Host, _node.Port);
            await Task.WhenAny(
                caller.GetStream().CopyToAsync(node.GetStream()), node.GetStream().CopyToAsync(caller.GetStream()));
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // One side disconnected.
        }
        finally
        {
            caller.Dispose();
            _open.TryRemove(caller, out _);
            _open.TryRemove(node, out _);
        }
    }
}
