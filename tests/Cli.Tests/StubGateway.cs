using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using OpSync.TestKit;

namespace OpSync.Cli.Tests;

/// <summary>An HTTP server on a free loopback port, whose responses a test selects by method and path.</summary>
internal sealed class StubGateway : IAsyncDisposable
{
    private readonly WebApplication _server;
    private readonly ConcurrentQueue<string> _requests = [];

    private StubGateway(WebApplication server) => _server = server;

    public static (int Status, string Body) NotFound => Problem(404, "no-such-route", retry: false);

    public string Url => _server.Urls.Single();

    /// <summary>The method, path and decoded query of each request.</summary>
    public string[] Requests => [.. _requests];

    /// <param name="respond">Gets the method and the path, such as <c>GET /v1/status</c>.</param>
    public static async Task<StubGateway> StartAsync(Func<string, (int Status, string Body)> respond)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        StubGateway gateway = new(builder.Build());
        gateway._server.Run(context =>
        {
            string request = $"{context.Request.Method} {context.Request.Path.Value}";
            gateway._requests.Enqueue(request + Uri.UnescapeDataString(context.Request.QueryString.Value ?? ""));
            (int status, string body) = respond(request);
            context.Response.StatusCode = status;
            return context.Response.WriteAsync(body);
        });
        await gateway._server.StartAsync();
        return gateway;
    }

    public static (int Status, string Body) Problem(int status, string code, bool retry) =>
        (status, JsonSerializer.Serialize(new { type = "", title = "", status, code, detail = $"Text of {code}.", retry }));

    /// <summary>Returns the first response that a real gateway gave to a request that begins with this text.</summary>
    public static (int Status, string Body) Recorded(string request) =>
        (200, File.ReadLines(RepositoryRoot.Combine("tests", "Vectors", "rest", "answers.txt"))
            .SkipWhile(line => !line.StartsWith(request, StringComparison.Ordinal)).ElementAt(1));

    public async ValueTask DisposeAsync()
    {
        await _server.StopAsync(CancellationToken.None);
        await _server.DisposeAsync();
    }
}
