using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Cli.Output;
using OpSync.Codec.Json;
using OpSync.Gateway.Json;
using OpSync.Gateway.Security;
using OpSync.Hosting;

namespace OpSync.Cli.Remote;

/// <summary>Talks to a gateway. What it refuses becomes a <see cref="RemoteException"/> with the gateway's own words.</summary>
internal sealed class GatewayClient : IDisposable
{
    private static readonly TimeSpan TimeoutMax = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>A silence that is longer than this is told.</summary>
    private static readonly TimeSpan SlowResponseThreshold = TimeSpan.FromSeconds(2);

    /// <summary>An answer that is on its way when the time of the command is over is still taken.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>Bytes of an answer. The largest is a block with all of its transactions, of 20 MiB.</summary>
    private const int ResponseBytesMax = 64 << 20;

    private readonly HttpClient _http;
    private readonly bool _hasShortDeadline;
    private readonly LocalService? _own;

    /// <summary>A later gateway may tell more than this client knows of.</summary>
    private static readonly JsonSerializerOptions Lenient = new(GatewayJson.Default.Options) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip };

    /// <param name="token">What it lets in; null for none.</param>
    /// <param name="seconds">How long the command may take; 0 for as long as it takes.</param>
    /// <param name="own">The service that is meant, if the configuration here says it.</param>
    public GatewayClient(Uri address, string? token, double seconds = 0, LocalService? own = null)
    {
        _own = own;
        _hasShortDeadline = seconds > 0 && seconds < (TimeoutMax - Grace).TotalSeconds;
        // Behind a proxy it may be below a path, of which a base without a slash would lose the last part.
        string text = address.GetLeftPart(UriPartial.Path);
        _http = new HttpClient
        {
            BaseAddress = new Uri(text.EndsWith('/') ? text : text + "/"),
            MaxResponseContentBufferSize = ResponseBytesMax,
            Timeout = _hasShortDeadline ? TimeSpan.FromSeconds(seconds) + Grace : TimeoutMax,
        };
        if (token is not null) _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
    }

    /// <summary>Something as the gateway writes it.</summary>
    public static string ToJson(object value) =>
        JsonSerializer.Serialize(value, GatewayJson.Default.GetTypeInfo(value.GetType())!);

    /// <summary>Where the gateway is, for people.</summary>
    public string Address => _http.BaseAddress!.ToString();

    /// <summary>The configuration file of the service, where the command found it by that; else null.</summary>
    public string? ConfigFile => _own?.File;

    public Task<T> GetAsync<T>(string path, CancellationToken cancellationToken) =>
        SendAsync<T>(HttpMethod.Get, path, null, cancellationToken);

    /// <summary>As <see cref="GetAsync"/>, for whoever waits for something: a silo or gateway that goes takes its answers along,
    /// and another gives them a moment later.</summary>
    /// <param name="live">Says that nobody answers, as soon as that is more than a hitch.</param>
    public async Task<T> WatchAsync<T>(string path, LiveLine live, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        string? outageReason = null;
        while (true)
        {
            Task<T> pending = GetAsync<T>(path, cancellationToken);
            try
            {
                await Task.WhenAny(pending, Task.Delay(SlowResponseThreshold, cancellationToken));
                if (!pending.IsCompleted && !cancellationToken.IsCancellationRequested) ReportOutage("it takes long");
                T content = await pending;
                if (outageReason is not null) live.Note("The service answers again.");
                return content;
            }
            catch (Exception e) when (
                e is RemoteException { IsTransient: true } or HttpRequestException
                    && Stopwatch.GetElapsedTime(started) < _http.Timeout)   // a service that is replaced is back by then
            {
                if (Stopwatch.GetElapsedTime(started) > SlowResponseThreshold) ReportOutage(e.InnerException?.Message ?? e.Message);
                await Task.Delay(RetryAfter, cancellationToken);
            }
        }

        void ReportOutage(string reason)
        {
            if (outageReason is not null) return;
            outageReason = reason;
            live.Note($"The service at {Address} does not answer: {reason.TrimEnd('.')}. It is asked again for a minute.");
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
                ?? throw new RemoteException("The gateway answered null.");
        }
        catch (JsonException)
        {
            throw new RemoteException($"What answers at {_http.BaseAddress} is no OpSync gateway, or one of another version.");
        }
    }

    /// <summary>Sends a request and gives the bytes of its answer.</summary>
    public async Task<byte[]> SendAsync(HttpMethod method, string path, object? body, CancellationToken cancellationToken)
    {
        if (method != HttpMethod.Get && _own is { ConfigError: not null, Identity: null })
        {
            throw new UsageException(
                $"Nothing was changed: the service at {Address} may be another one. Mend {_own.File}, or give --gateway URL.");
        }

        using HttpRequestMessage request = new(method, path.TrimStart('/'));
        if (body is not null) request.Content = new StringContent(ToJson(body), new MediaTypeHeaderValue("application/json"));
        if (_own?.Identity is { } identity) request.Headers.Add(HostGuard.IdentityHeader, identity);
        if (_own?.Secret is { } secret && _http.DefaultRequestHeaders.Authorization is null)
        {
            // It is good for a minute, and some commands watch for hours.
            string token = JsonWebToken.Create(secret, TimeProvider.System.GetUtcNow());
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }

        using HttpResponseMessage response = await SendRequestAsync(request, cancellationToken);
        byte[] content = await response.Content.ReadAsByteArrayAsync(cancellationToken);
        return response.IsSuccessStatusCode ? content : throw Explain(response.StatusCode, content);
    }

    public void Dispose() => _http.Dispose();

    private async Task<HttpResponseMessage> SendRequestAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await _http.SendAsync(request, cancellationToken);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            throw new RemoteException($"What answers at {_http.BaseAddress} is no OpSync gateway: its answer has no end.");
        }
        catch (HttpRequestException e) when (e.StatusCode is null)
        {
            throw new HttpRequestException(
                e.HttpRequestError,
                $"No gateway answers at {_http.BaseAddress}: {e.Message}. Start it with 'opsync up', or name another one with "
                    + "--gateway.",
                e);
        }
        catch (OperationCanceledException e) when (e.InnerException is TimeoutException)
        {
            string text = $"The gateway at {_http.BaseAddress} did not answer within {_http.Timeout.TotalSeconds:0.#} s.";
            throw _hasShortDeadline ? new DeadlineException(text) : new TimeoutException(text);
        }
    }

    private static RemoteException Explain(HttpStatusCode status, byte[] content)
    {
        try
        {
            ProblemJson? problem = (ProblemJson?)JsonSerializer.Deserialize(content, Lenient.GetTypeInfo(typeof(ProblemJson)));
            string detail = problem?.Detail ?? $"The gateway answered {(int)status}.";
            if (status == HttpStatusCode.Unauthorized) detail += " Give the token with --token-file or OPSYNC_TOKEN.";

            return new RemoteException(Advise(detail, problem?.Code), status, problem?.Code ?? "");
        }
        catch (JsonException)
        {
            return new RemoteException($"The gateway answered {(int)status}; is it an OpSync gateway?", status);
        }
    }

    /// <summary>Behind the last semicolon the gateway tells programs which of its paths says more. At a command line that is a
    /// command.</summary>
    private static string Advise(string detail, string? code)
    {
        string? advice = code switch
        {
            RemoteException.NoSuchChain => "'opsync status' shows those that are.",
            "not-blocked" => "'opsync peers blocked' lists what is.",
            _ => null,
        };
        int end = detail.LastIndexOf("; ", StringComparison.Ordinal);
        return advice is null ? detail : $"{(end < 0 ? detail.TrimEnd('.') : detail[..end])}; {advice}";
    }
}
