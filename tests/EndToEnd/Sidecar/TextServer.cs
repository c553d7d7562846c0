using System.Net;
using System.Text;
using OpSync.TestKit;

namespace OpSync.EndToEnd.Sidecar;

/// <summary>An HTTP server that responds according to a request's path and body.</summary>
internal sealed class TextServer : IDisposable
{
    private readonly HttpListener _listener = new();

    public TextServer(Func<string, string, (int Status, string Body)> respond)
    {
        _listener.Prefixes.Add($"{Url}");
        _listener.Start();
        _ = Task.Run(async () =>
        {
            while (true) _ = RespondAsync(await _listener.AcceptAsync());
        });

        async Task RespondAsync(HttpListenerContext context)
        {
            using StreamReader reader = new(context.Request.InputStream);
            (int status, string body) = respond(context.Request.Url!.AbsolutePath, await reader.ReadToEndAsync());
            context.Response.StatusCode = status;
            context.Response.ContentType = "text/plain";
            context.Response.Close(Encoding.UTF8.GetBytes(body), willBlock: false);
        }
    }

    public Uri Url { get; } = new($"http://127.0.0.1:{FreePort.Find()}/");

    public void Dispose() => _listener.Close();
}
