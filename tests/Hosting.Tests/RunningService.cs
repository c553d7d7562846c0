using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests;

/// <summary>Runs <c>opsync up</c> with hot reload inside the test process.</summary>
internal sealed class RunningService : IHostConsole, ILoggerProvider, ILogger, IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly HttpClient _http = new();
    private ConfigSource _source = null!;
    private WebApplication _app = null!;
    private Task _run = Task.CompletedTask;

    public IServiceProvider Services => _app.Services;

    public Uri Address => _http.BaseAddress!;

    public System.Collections.Concurrent.ConcurrentQueue<string> Lines { get; } = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <param name="file">The configuration file. A file named mountinfo beside it lists the mounts.</param>
    public static async Task<RunningService> StartAsync(string file)
    {
        SettingValues values = new();
        values.AddFile(file);
        string mounts = Path.Combine(Path.GetDirectoryName(file)!, "mountinfo");
        RunningService service = new() { _source = new ConfigSource(values, Role.Up) { MountInfo = mounts } };
        ServiceConfig? config = new ChainLoader(Role.Up).Load(values);
        Assert.True(config is not null, string.Join('\n', values.FormatErrors()));
        TaskCompletionSource<WebApplication> started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        service._run = Task.Run(
            () => ServerHost.RunAsync(config with { Source = service._source }, service, service._stop.Token, started.SetResult));
        await await Task.WhenAny(service._run, started.Task).WaitAsync(TestTime.Max, Token);
        service._app = await started.Task;
        service._http.BaseAddress = new Uri(service._app.Urls.Single());
        return service;
    }

    /// <summary>
    /// Waits until the files have been applied. The second request is taken only after the first pass has ended.
    /// </summary>
    public async Task ReloadAsync()
    {
        for (int pass = 0; pass < 2; pass++)
        {
            Task request = _source.ReloadRequested;
            _source.RequestReload();
            await TestTime.UntilAsync(() => Task.FromResult(_source.ReloadRequested != request), static taken => taken);
        }
    }

    public async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, string? token)
    {
        using HttpRequestMessage request = new(method, path);
        if (token is not null) request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
    }

    public async Task<HttpStatusCode> StatusOfAsync(HttpMethod method, string path, string? token)
    {
        using HttpResponseMessage response = await SendAsync(method, path, token);
        return response.StatusCode;
    }

    public async Task<JsonNode> GetAsync(string path, string? token)
    {
        using HttpResponseMessage response = await SendAsync(HttpMethod.Get, path, token);
        return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Token))!;
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _http.Dispose();
        _stop.Dispose();
    }

    void IHostConsole.AddLogging(ILoggingBuilder logging, bool json) => logging.AddProvider(this);

    void IHostConsole.WriteNotice(string message) => Lines.Enqueue(message);

    void IHostConsole.WriteAddresses(List<(string Client, string Address)> addresses, string? signInLink)
    {
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Lines.Enqueue(formatter(state, exception));

    void IDisposable.Dispose()
    {
    }
}
