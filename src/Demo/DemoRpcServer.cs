using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;

namespace OpSync.Demo;

/// <summary>A JSON-RPC server on a free loopback port, for the demo's stubs.</summary>
internal sealed class DemoRpcServer : IAsyncDisposable
{
    private readonly HttpListener _listener = new();
    private readonly CancellationTokenSource _closed = new();
    private readonly Func<string, JsonElement, Task<string?>> _handle;
    private readonly Task _serving;

    /// <param name="handle">Takes a method and its parameters. Returns the JSON result, or null if it is unsupported.</param>
    public DemoRpcServer(Func<string, JsonElement, Task<string?>> handle)
    {
        _handle = handle;
        Url = $"http://127.0.0.1:{FindFreePort()}/";
        _listener.Prefixes.Add(Url);
        _listener.Start();
        _serving = Task.Run(ServeAsync);
    }

    public string Url { get; }

    /// <summary>False to fail every request. The port stays bound, so that no other program takes it.</summary>
    public bool IsUp { get; set; } = true;

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _closed.CancelAsync();   // an accept that starts while the listener is closing never completes
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context = await _listener.GetContextAsync().WaitAsync(_closed.Token);
            try
            {
                using JsonDocument request = await JsonDocument.ParseAsync(context.Request.InputStream);
                string body = "";
                if (IsUp) body = await RespondAsync(request.RootElement);
                else context.Response.StatusCode = (int)HttpStatusCode.ServiceUnavailable;
                context.Response.Close(Encoding.UTF8.GetBytes(body), willBlock: false);
            }
            catch (Exception e) when (e is HttpListenerException or IOException or JsonException)
            {
                // The status table shows this URL, so a browser may open it. Keep serving OpSync.
                context.Response.Abort();
            }
        }
    }

    private async Task<string> RespondAsync(JsonElement call)
    {
        if (call.ValueKind == JsonValueKind.Array)
            return $"[{string.Join(',', await Task.WhenAll(call.EnumerateArray().Select(RespondAsync)))}]";
        string body;
        try
        {
            string? result = await _handle(call.GetProperty("method").GetString()!, call.GetProperty("params"));
            body = result is null ? "\"error\":{\"code\":-32601,\"message\":\"method not found\"}" : $"\"result\":{result}";
        }
        catch (FormatException)
        {
            // OpSync recognizes an op-node by this response to a block tag.
            body = "\"error\":{\"code\":-32602,\"message\":\"invalid argument\"}";
        }

        return $"{{\"jsonrpc\":\"2.0\",\"id\":{call.GetProperty("id").GetRawText()},{body}}}";
    }

    private static int FindFreePort()
    {
        using TcpListener probe = new(IPAddress.Loopback, 0);
        probe.Start();
        return ((IPEndPoint)probe.LocalEndpoint).Port;
    }
}
