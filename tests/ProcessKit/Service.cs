using System.Diagnostics;
using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using OpSync.Hosting.AdminTokens;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>An <c>opsync up</c> in a process of its own, unless the test has <see cref="InProcessAttribute"/>.</summary>
internal sealed class Service : IAsyncDisposable
{
    /// <summary>The argument that restores the default, in which administration needs the generated token.</summary>
    public const string ClosedAdmin = "--http-open-admin=false";

    private readonly Process? _process;
    private readonly Task<string>? _errors;
    private readonly InProcessCommand? _command;
    private bool _isDisposed;

    private Service(Process process, string address)
        : this(address, new SocketsHttpHandler())
    {
        _process = process;
        _errors = process.StandardError.ReadToEndAsync();
    }

    private Service(InProcessCommand command)
        : this(command.Address, new NoMetricsHandler()) => _command = command;

    private Service(string address, HttpMessageHandler handler)
    {
        Address = address;
        Http = new HttpClient(handler) { BaseAddress = new Uri(address), Timeout = TestTime.Max };
    }

    /// <summary>The base URL.</summary>
    public string Address { get; }

    /// <summary>HOST:PORT of <see cref="Address"/>.</summary>
    public string EndPoint => Address["http://".Length..].TrimEnd('/');

    /// <summary>The dashboard's URL with the generated token, for a service with <see cref="ClosedAdmin"/>.</summary>
    public string SignInLink => AdminTokenStore.OfCurrentUser().Find(new Uri(Address))!.SignInLink;

    /// <summary>An HTTP client for the service.</summary>
    public HttpClient Http { get; }

    /// <summary>The process's stderr output, available after it exits.</summary>
    public Task<string> Errors => _errors ?? throw NoProcess();

    /// <summary>Peak resident memory, in bytes.</summary>
    public long MemoryPeak => 1024 * long.Parse(
        File.ReadLines($"/proc/{Process.Id}/status").First(l => l.StartsWith("VmHWM:", StringComparison.Ordinal))
            .Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
        System.Globalization.CultureInfo.InvariantCulture);

    private Process Process => _process ?? throw NoProcess();

    /// <summary>Starts the service on a free port unless the arguments specify one.</summary>
    public static async Task<Service> StartAsync(params string[] arguments)
    {
        string[] port = arguments.Contains("--http-listen") ? [] : ["--http-listen", "127.0.0.1:0"];
        return await StartAsAsync("up", ["--p2p-listen", "none", .. port, .. arguments]);
    }

    /// <summary>Starts the process in the given role, such as a cluster's silo or gateway.</summary>
    /// <remarks>Unless the arguments have <see cref="ClosedAdmin"/> or tokens, any client has full access.</remarks>
    public static async Task<Service> StartAsAsync(string role, params string[] arguments)
    {
        string[] quiet = role == "sidecar" || arguments.Contains("--log-level") ? [] : ["--log-level", "error"];
        string[] open = role is "up" or "gateway" && !arguments.Contains(ClosedAdmin) ? ["--http-open-admin"] : [];
        string[] command = [role, .. quiet, .. open, .. arguments];
        if (role == "up" && InProcessAttribute.Applies)
        {
            if (arguments.Contains("--otlp-endpoint")) throw NoProcess();
            return new Service(await InProcessCommand.StartAsync(command));
        }

        Process process = Opsync.Start(command);
        string? address = await process.StandardOutput.ReadLineAsync().WaitAsync(TestTime.Max);
        if (address is null) Assert.Fail($"{role} ended: " + await process.StandardError.ReadToEndAsync());
        return new Service(process, address);
    }

    /// <summary>Posts a range anchored at its last block, by default to the first chain. Returns the range ID.</summary>
    public async Task<string> PostRangeAsync(ulong first, ulong last, string hash, string? name = null)
    {
        name ??= $"{(await GetAsync("/v1/chains"))["items"]![0]!["chainId"]}";
        object range = new { chain = name, first, last, anchor = new { number = last, hash } };
        (HttpStatusCode status, JsonNode body) = await TestTime.UntilAsync(
            PostAsync, static response => response.Status != HttpStatusCode.ServiceUnavailable);
        Assert.True(status == HttpStatusCode.Accepted, body.ToJsonString());
        return (string)body["id"]!;

        async Task<(HttpStatusCode Status, JsonNode Body)> PostAsync()
        {
            using HttpResponseMessage posted = await Http.PostAsJsonAsync("/v1/ranges", range);
            return (posted.StatusCode, (await posted.Content.ReadFromJsonAsync<JsonNode>())!);
        }
    }

    /// <summary>Gets a JSON response, and retries after a 503 as the API asks clients to.</summary>
    public Task<JsonNode> GetAsync(string path) => PollAsync(path, static _ => true);

    /// <summary>Waits until a range's report meets the condition.</summary>
    public Task<JsonNode> UntilAsync(string range, Func<JsonNode, bool> condition) => PollAsync($"/v1/ranges/{range}", condition);

    /// <summary>Waits until the first chain's status meets the condition.</summary>
    /// <remarks>A status without a state is ignored, because it lacks the fields of a grain that responded too late.</remarks>
    public Task<JsonNode> UntilChainAsync(Func<JsonNode, bool> condition) => TestTime.UntilAsync(
        async () => (await GetAsync("/v1/chains"))["items"]![0]!, chain => chain["state"] is not null && condition(chain),
        static chain => chain.ToJsonString());

    public Task SignalAsync(PosixSignal signal) => Opsync.SignalAsync(Process, signal);

    /// <summary>Sends SIGTERM and returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        if (_command is not null) return await _command.StopAsync();

        await Opsync.SignalAsync(Process, PosixSignal.SIGTERM);
        await Process.WaitForExitAsync().WaitAsync(TestTime.Max);
        return Process.ExitCode;
    }

    /// <summary>Kills the process to simulate a crash.</summary>
    public async Task KillAsync()
    {
        if (!Process.HasExited) Process.Kill(entireProcessTree: true);
        await Process.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_isDisposed) return;   // an error here would hide why a test has failed
        _isDisposed = true;
        Http.Dispose();
        await (_command is null ? KillAsync() : _command.StopAsync());
        _command?.Dispose();
        _process?.Dispose();
    }

    private Task<JsonNode> PollAsync(string path, Func<JsonNode, bool> condition) => TestTime.UntilAsync(
        async () => (await Http.GetFromJsonAsync<JsonNode>(path, TestContext.Current.CancellationToken))!, condition,
        static json => json.ToJsonString());

    private static InvalidOperationException NoProcess() => new("This test needs a separate process. Remove its [InProcess].");

    /// <summary>Meters are process-wide, so a scrape would include the services of concurrent tests.</summary>
    private sealed class NoMetricsHandler() : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            request.RequestUri?.AbsolutePath == "/metrics" ? throw NoProcess() : base.SendAsync(request, cancellationToken);
    }
}
