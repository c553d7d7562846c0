using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OpSync.Client.Tests;

/// <summary>An HTTP server that sends one prepared response per request, and then closes the connection.</summary>
internal sealed class ScriptedGateway : IAsyncDisposable
{
    /// <summary>Ends a response whose connection stays open until the client closes it.</summary>
    public const string KeepOpen = "<keep open>";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string[]> _requests = [];
    private readonly Task _serving;

    /// <param name="responses">Any further request gets a permanent error.</param>
    public ScriptedGateway(params string[] responses)
    {
        _listener.Start();
        Url = new Uri($"http://{_listener.LocalEndpoint}");
        _serving = ServeAsync(new Queue<string>(responses));
    }

    public Uri Url { get; }

    /// <summary>The request line and headers of each request.</summary>
    public string[][] Requests => [.. _requests];

    /// <summary>The query of each request, without the default head and format.</summary>
    public string[] Queries => [.. _requests.Select(static r => r[0].Split(' ', '?')[2].Replace("&head=unsafe&format=json", ""))];

    public static string Ok(params IEnumerable<string> lines) =>
        Response(200, "application/x-ndjson", string.Concat(lines.Select(static line => line + "\n")));

    public static string Response(int status, string type, string body, string headers = "") =>
        $"HTTP/1.1 {status} Status\r\nContent-Type: {type}\r\nConnection: close\r\n{headers}\r\n{body}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task ServeAsync(Queue<string> responses)
    {
        while (true)
        {
            using TcpClient client = await _listener.AcceptTcpClientAsync(_stop.Token);
            NetworkStream stream = client.GetStream();
            using StreamReader reader = new(stream);
            List<string> request = [];
            while (await reader.ReadLineAsync(_stop.Token) is { Length: > 0 } line) request.Add(line);
            _requests.Enqueue([.. request]);

            string response = responses.TryDequeue(out string? next) ? next : Records.Refusal(400, "unexpected-request", false);
            try
            {
                await stream.WriteAsync(Encoding.UTF8.GetBytes(response.Replace(KeepOpen, "")), _stop.Token);
                if (response.EndsWith(KeepOpen, StringComparison.Ordinal)) await reader.ReadToEndAsync(_stop.Token);
            }
            catch (IOException)
            {
                // The client has closed the connection.
            }
        }
    }
}
