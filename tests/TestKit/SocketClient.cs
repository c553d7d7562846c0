using System.Net;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using Xunit;

namespace OpSync.TestKit;

/// <summary>A JSON-RPC client over a WebSocket.</summary>
internal sealed class SocketClient(ClientWebSocket socket) : IDisposable
{
    private readonly byte[] _buffer = new byte[1 << 20];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<SocketClient> OpenAsync(Uri address, string? token = null, string? origin = null)
    {
        ClientWebSocket socket = new();
        socket.Options.CollectHttpResponseDetails = true;
        if (token is not null) socket.Options.SetRequestHeader("Authorization", $"Bearer {token}");
        if (origin is not null) socket.Options.SetRequestHeader("Origin", origin);
        try
        {
            await socket.ConnectAsync(new UriBuilder(address) { Scheme = "ws" }.Uri, Token);
        }
        catch (WebSocketException)
        {
            throw new RefusedException(socket.HttpStatusCode);
        }

        return new SocketClient(socket);
    }

    public Task SendAsync(string text) =>
        socket.SendAsync(Encoding.UTF8.GetBytes(text), WebSocketMessageType.Text, true, Token);

    public async Task<JsonNode> CallAsync(string text)
    {
        await SendAsync(text);
        return await ReadAsync();
    }

    public async Task<JsonNode> ReadAsync()
    {
        int length = 0;
        while (true)
        {
            ValueWebSocketReceiveResult got = await socket.ReceiveAsync(_buffer.AsMemory(length), Token);
            Assert.Equal(WebSocketMessageType.Text, got.MessageType);
            length += got.Count;
            if (got.EndOfMessage) return JsonNode.Parse(_buffer.AsSpan(0, length))!;
        }
    }

    public async Task<BlockId> NextHeadAsync(string id)
    {
        JsonNode notification = await ReadAsync();
        Assert.Equal(
            ("eth_subscription", id), ((string)notification["method"]!, (string)notification["params"]!["subscription"]!));
        JsonNode head = notification["params"]!["result"]!;
        Assert.True(Hash32.TryParse((string)head["hash"]!, out Hash32 hash));
        return new BlockId(Convert.ToUInt64((string)head["number"]!, 16), hash);
    }

    public async Task<(WebSocketCloseStatus? Status, string? Why)> CloseStatusAsync()
    {
        ValueWebSocketReceiveResult got = await socket.ReceiveAsync(_buffer.AsMemory(), Token);
        Assert.Equal(WebSocketMessageType.Close, got.MessageType);
        await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, Token);
        return (socket.CloseStatus, socket.CloseStatusDescription);
    }

    public void Dispose() => socket.Dispose();
}

/// <summary>Thrown when the server rejects a WebSocket upgrade.</summary>
internal sealed class RefusedException(HttpStatusCode status) : Exception
{
    public HttpStatusCode Status => status;
}
