using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Cli.Output;
using OpSync.Client;
using OpSync.Codec.Json;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Hosting;
using OpSync.Hosting.AdminTokens;
using OpSync.Silo.Http;

namespace OpSync.Cli.Remote;

/// <summary>
/// HTTP client for a gateway. Error responses become a <see cref="RemoteException"/> with the gateway's message.
/// </summary>
internal sealed class GatewayClient : IDisposable
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>A response delay longer than this is reported to the user.</summary>
    private static readonly TimeSpan SlowResponseThreshold = TimeSpan.FromSeconds(2);

    /// <summary>Extra time for an in-flight response after the command's timeout expires.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>Maximum response size. The largest response is a 20 MiB block with all its transactions.</summary>
    private const int ResponseBytesMax = 64 << 20;

    private readonly SocketsHttpHandler _handler = new() { ConnectCallback = ConnectAsync };
    private readonly HttpClient _http;
    private readonly bool _hasShortDeadline;
    private readonly LocalService? _own;

    /// <summary>Null if the client has other credentials, or the gateway is not on loopback.</summary>
    private readonly AdminTokenStore? _generatedTokens;

    /// <summary>Ignores unknown fields, which a newer gateway may send.</summary>
    private static readonly JsonSerializerOptions Lenient =
        new(GatewayJson.Default.Options) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip };

    /// <param name="token">The access token; null to use the one that a local service generated, if any.</param>
    /// <param name="seconds">The command's timeout; 0 for none.</param>
    /// <param name="own">The locally configured service, if that is the target.</param>
    public GatewayClient(Uri address, string? token, double seconds = 0, LocalService? own = null)
    {
        _own = own;
        _hasShortDeadline = seconds > 0 && seconds < (TimeoutMax - Grace).TotalSeconds;
        // Behind a proxy the URL may have a path, whose last segment is lost if the base address has no trailing slash.
        string text = address.GetLeftPart(UriPartial.Path);
        if (token is null && own?.Secret is null && AdminTokenStore.AddressesOf(address).Length > 0)
        {
            _generatedTokens = AdminTokenStore.OfCurrentUser();

            // An open connection may lead to a program that listened at this address before the service started.
            _handler.PooledConnectionLifetime = TimeSpan.Zero;
        }

        _handler.SslOptions.RemoteCertificateValidationCallback = static (_, certificate, chain, errors) =>
            CertificateValidationException.Find(certificate as X509Certificate2, chain, errors, TimeProvider.System.GetUtcNow())
                is { } fault ? throw fault : true;   // returning false would lose the reason
        _http = new HttpClient(_handler)
        {
            BaseAddress = new Uri(text.EndsWith('/') ? text : text + "/"),
            MaxResponseContentBufferSize = ResponseBytesMax,
            Timeout = _hasShortDeadline ? TimeSpan.FromSeconds(seconds) + Grace : TimeoutMax,
        };
        if (token is not null) _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
    }

    /// <summary>Serializes a value in the gateway's JSON format.</summary>
    public static string ToJson(object value) =>
        JsonSerializer.Serialize(value, GatewayJson.Default.GetTypeInfo(value.GetType())!);

    /// <summary>The gateway's address, for display.</summary>
    public string Address => _http.BaseAddress!.ToString();

    /// <summary>The service's configuration file if the address came from it, otherwise null.</summary>
    public string? ConfigFile => _own?.File;

    public Task<T> GetAsync<T>(string path, CancellationToken cancellationToken) =>
        SendAsync<T>(HttpMethod.Get, path, null, cancellationToken);

    /// <summary>Returns true if a failed request can succeed later. <see cref="OpSyncClient"/> uses the same rule.</summary>
    public static bool IsTemporary(Exception failure) => failure switch
    {
        RemoteException response => response.CanRetry,
        HttpRequestException or TimeoutException => TemporaryErrors.IsTemporary(failure),
        _ => false,
    };

    /// <summary>
    /// Like <see cref="GetAsync"/>, but retries temporary failures: if a silo or gateway stops, another one soon takes over.
    /// </summary>
    /// <param name="live">Shows a message if the service is unresponsive for more than a moment.</param>
    public async Task<T> WatchAsync<T>(string path, LiveLine live, CancellationToken cancellationToken)
    {
        WaitReasons reasons = new();
        bool isReported = false;
        T content = await RetryAsync(PollAsync, IsTemporary, ReportOutage, cancellationToken);
        if (isReported) live.Note("The service is reachable again.");
        return content;

        async Task<T> PollAsync()
        {
            Task<T> pending = GetAsync<T>(path, cancellationToken);
            await Task.WhenAny(pending, Task.Delay(SlowResponseThreshold, cancellationToken));
            if (!pending.IsCompleted && !cancellationToken.IsCancellationRequested) ReportOutage("the response is slow");
            return await pending;
        }

        void ReportOutage(string reason)
        {
            isReported = true;
            if (reasons.Add(reason)) live.Note($"The service at {Address} is not responding: {DescribeRetry(reason)}");
        }
    }

    /// <summary>
    /// Sends an idempotent request with which a command begins its work, and retries after temporary error responses. A failed
    /// connection is not retried, because at this point it usually means a wrong address.
    /// </summary>
    public Task<T> BeginAsync<T>(HttpMethod method, string path, object? body, CancellationToken cancellationToken)
    {
        WaitReasons reasons = new();
        return RetryAsync(
            () => SendAsync<T>(method, path, body, cancellationToken), static e => e is RemoteException { CanRetry: true },
            Report, cancellationToken);

        void Report(string reason)
        {
            if (reasons.Add(reason)) Terminal.WriteError(DescribeRetry(reason));
        }
    }

    /// <summary>Like <see cref="GetAsync"/>, but returns null if the item or its route does not exist.</summary>
    public async Task<T?> FindAsync<T>(string path, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await GetAsync<T>(path, cancellationToken);
        }
        catch (RemoteException e) when (e.IsUnknown)
        {
            return null;
        }
    }

    public Task<T> PostAsync<T>(string path, object body, CancellationToken cancellationToken) =>
        SendAsync<T>(HttpMethod.Post, path, body, cancellationToken);

    public async Task<T> SendAsync<T>(HttpMethod method, string path, object? body, CancellationToken cancellationToken)
    {
        byte[] content = await SendAsync(method, path, body, cancellationToken);
        try
        {
            return (T?)JsonSerializer.Deserialize(content, Lenient.GetTypeInfo(typeof(T)))
                ?? throw new RemoteException("The gateway returned null.");
        }
        catch (JsonException)
        {
            throw new RemoteException($"The server at {Address} is not an OpSync gateway, or has an incompatible version.");
        }
    }

    /// <summary>Sends a request and returns the response body.</summary>
    public async Task<byte[]> SendAsync(HttpMethod method, string path, object? body, CancellationToken cancellationToken)
    {
        if (method != HttpMethod.Get && _own is { ConfigError: not null, Identity: null })
        {
            throw new UsageException(
                $"Nothing was changed: the service at {Address} may be another one. Fix {_own.File}, or use --gateway URL.");
        }

        using HttpRequestMessage request = new(method, path.TrimStart('/'));
        AdminTokenFile? generated = AddCredentials(request);
        if (body is not null) request.Content = new StringContent(ToJson(body), new MediaTypeHeaderValue("application/json"));

        // If the connection closes before the response, the handler silently resends a request that has no content.
        if (method != HttpMethod.Get) request.Content ??= new ByteArrayContent([]);

        using HttpResponseMessage response = await SendRequestAsync(request, cancellationToken);
        byte[] content = await response.Content.ReadAsByteArrayAsync(cancellationToken);
        if (response.IsSuccessStatusCode) return content;

        // The service stopped or started during the request, and changed nothing.
        if (response.StatusCode == HttpStatusCode.Unauthorized && FindGeneratedToken()?.Token != generated?.Token)
            return await SendAsync(method, path, body, cancellationToken);
        throw Explain(method, response.StatusCode, content, lacksLocalToken: _generatedTokens is not null && generated is null);
    }

    /// <summary>Creates a client for long responses, with this client's address, connections and credentials.</summary>
    public HttpClient CreateStreamingClient() => new(new CredentialsHandler(this), disposeHandler: false)
    {
        BaseAddress = _http.BaseAddress,
        DefaultRequestHeaders = { Authorization = _http.DefaultRequestHeaders.Authorization },
    };

    /// <summary>Adds advice for the command line to an error from the streaming client.</summary>
    public static RemoteException Explain(OpSyncException error) =>
        Explain((HttpStatusCode)(error.Status ?? 0), error, lacksLocalToken: false);

    public void Dispose() => _http.Dispose();

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
            TcpLiveness.Apply(socket);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Repeats a request for as long as one may take, which is enough for a restart of the service.</summary>
    /// <param name="report">Gets the reason of each failure, once the failures have lasted for more than a moment.</param>
    private async Task<T> RetryAsync<T>(
        Func<Task<T>> send, Func<Exception, bool> canRetry, Action<string> report, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return await send();
            }
            catch (Exception e) when (canRetry(e) && Stopwatch.GetElapsedTime(started) < _http.Timeout)
            {
                if (Stopwatch.GetElapsedTime(started) > SlowResponseThreshold) report(e.InnerException?.Message ?? e.Message);
                await Task.Delay(RetryAfter, cancellationToken);
            }
        }
    }

    private string DescribeRetry(string reason) => $"{reason.TrimEnd('.')}. Retrying for up to {_http.Timeout.TotalSeconds:0} s.";

    /// <returns>The generated token, if the request uses it.</returns>
    private AdminTokenFile? AddCredentials(HttpRequestMessage request)
    {
        // Read the file for each request, because a restart replaces the token.
        AdminTokenFile? generated = FindGeneratedToken();
        if (generated is not null) Authorize(request, generated);
        if (_own?.Identity is { } identity) request.Headers.Add(HostGuard.IdentityHeader, identity);
        if (_own?.Secret is { } secret && _http.DefaultRequestHeaders.Authorization is null)
        {
            // Create a JWT per request: it is valid for a minute, and some commands run for hours.
            string token = JsonWebToken.Create(secret, TimeProvider.System.GetUtcNow());
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }

        return generated;
    }

    private AdminTokenFile? FindGeneratedToken() => _generatedTokens?.Find(_http.BaseAddress!);

    /// <summary>Also replaces the host name, because another program may listen at the other address of localhost.</summary>
    private void Authorize(HttpRequestMessage request, AdminTokenFile generated)
    {
        Uri target = new(_http.BaseAddress!, request.RequestUri?.OriginalString);
        request.RequestUri = new Uri($"http://{generated.Address}{target.PathAndQuery}");
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", generated.Token);
    }

    private async Task<HttpResponseMessage> SendRequestAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        string outcome = DescribeLostResponse(request.Method);
        try
        {
            return await _http.SendAsync(request, cancellationToken);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            throw new RemoteException($"The server at {Address} is not an OpSync gateway: its response is too large.");
        }
        catch (HttpRequestException e) when (e.StatusCode is null)
        {
            string advice = e.HttpRequestError switch
            {
                HttpRequestError.ConnectionError when _own is { IsCluster: true } =>
                    " In a cluster, only gateways serve the API. Specify one with --gateway or OPSYNC_GATEWAY.",
                HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError =>
                    " Start it with 'opsync up', or specify another one with --gateway.",
                HttpRequestError.SecureConnectionError => "",
                _ => outcome,
            };
            throw new HttpRequestException(
                e.HttpRequestError, $"Cannot reach the gateway at {Address}: {ConnectionErrorMessages.Describe(e)}.{advice}", e);
        }
        catch (OperationCanceledException e) when (e.InnerException is TimeoutException)
        {
            string text = $"The gateway at {_http.BaseAddress} did not respond within {_http.Timeout.TotalSeconds:0.#} s.";
            throw _hasShortDeadline ? new DeadlineException(text + outcome) : new TimeoutException(text + outcome);
        }
    }

    private static string DescribeLostResponse(HttpMethod method) => method == HttpMethod.Get ? "" : $" {Problem.OutcomeUnknown}";

    private static RemoteException Explain(HttpMethod method, HttpStatusCode status, byte[] content, bool lacksLocalToken)
    {
        OpSyncException error = OpSyncException.OfResponse((int)status, content);
        if (error.Code != OpSyncException.ConnectionFailedCode) return Explain(status, error, lacksLocalToken);

        // A reverse proxy may have forwarded the request before it failed.
        string outcome = status >= HttpStatusCode.InternalServerError ? DescribeLostResponse(method) : "";
        string text = error.CanRetry ? error.Message : $"The gateway returned HTTP {(int)status}; is it an OpSync gateway?";
        return new RemoteException(text + outcome, status) { CanRetry = error.CanRetry };
    }

    private static RemoteException Explain(HttpStatusCode status, OpSyncException error, bool lacksLocalToken)
    {
        string detail = error.Message;
        if (status == HttpStatusCode.Unauthorized) detail += " Provide a token with --token-file or OPSYNC_TOKEN.";
        if (status == HttpStatusCode.Forbidden && lacksLocalToken)
            detail += " To administer, run the command as the service's user; under systemd, use sudo.";
        return new RemoteException(Advise(detail, error.Code), status, error.Code) { CanRetry = error.CanRetry };
    }

    /// <summary>Replaces the API hint after the last semicolon of an error with the equivalent CLI command.</summary>
    private static string Advise(string detail, string code)
    {
        string? advice = code switch
        {
            RemoteException.NoSuchChain => "'opsync status' lists the chains.",
            "not-blocked" => "'opsync peers blocked' shows the blocklist.",
            _ => null,
        };
        if (advice is null) return detail;
        int end = detail.LastIndexOf("; ", StringComparison.Ordinal);
        return $"{(end < 0 ? detail.TrimEnd('.') : detail[..end])}; {advice}";
    }

    private sealed class CredentialsHandler(GatewayClient owner) : DelegatingHandler(owner._handler)
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            owner.AddCredentials(request);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
