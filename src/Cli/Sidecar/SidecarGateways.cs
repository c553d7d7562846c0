using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using OpSync.Cli.Remote;
using OpSync.Codec.Json;
using OpSync.Gateway.Endpoints;
using OpSync.Hosting;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Cli.Sidecar;

/// <summary>Queries all gateways concurrently, and returns the first usable response in their configured order.</summary>
internal sealed class SidecarGateways
{
    private const int HealthBytesMax = 64 << 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly SidecarSettings _settings;
    private readonly JsonRpcClient _rpc;
    private readonly HttpClient _http;
    private readonly SidecarLog _log;
    private readonly TimeProvider _time;
    private volatile string? _token;

    public SidecarGateways(SidecarSettings settings, JsonRpcClient rpc, HttpClient http, SidecarLog log, TimeProvider time)
    {
        _settings = settings;
        _rpc = rpc;
        _log = log;
        _time = time;
        _http = http;
        _http.Timeout = Timeout;
        _http.MaxResponseContentBufferSize = HealthBytesMax;
        _token = settings.Token;
    }

    /// <summary>Returns the node's health; null if no gateway responds.</summary>
    /// <param name="readyHead">The client's height if it is ready, so that stale replicas do not fail open beside it.</param>
    public async Task<GatewayObservation?> ReadHealthAsync(ulong? readyHead, CancellationToken cancellationToken)
    {
        GatewayObservation?[] all = await ReadAllAsync();

        // A sidecar without a valid token misses a drain, so a rotation must not cost it even one poll.
        if (all.Any(static o => o is { IsDenied: true }) && RereadToken()) all = await ReadAllAsync();
        return GatewayObservation.Best(all);

        Task<GatewayObservation?[]> ReadAllAsync() =>
            Task.WhenAll(_settings.Gateways.Select(g => ReadHealthAsync(g, readyHead, cancellationToken)));
    }

    /// <summary>True only if OpSync requests a restart. A proxy in front of a stopped gateway also returns 503.</summary>
    public async Task<bool> MustRestartAsync(CancellationToken cancellationToken)
    {
        var all = await Task.WhenAll(_settings.Gateways.Select(g => GetAsync(g, "alive", readyHead: null, cancellationToken)));
        return all.Any(static r => r.Status == HttpStatusCode.ServiceUnavailable
            && r.Text.StartsWith(NodeHealthEndpoint.RestartRequest, StringComparison.Ordinal));
    }

    /// <summary>Calls a JSON-RPC method that returns an object; null if it fails on all gateways.</summary>
    public async Task<JsonElement?> CallAsync(ulong chain, string method, string parameters, CancellationToken cancellationToken)
    {
        RequestBody body = RequestBody.Of(JsonRpcClient.Write(method, parameters));
        (string, string)[] headers = _token is { } token ? [("Authorization", $"Bearer {token}")] : [];
        var all = await Task.WhenAll(
            from gateway in _settings.Gateways
            let endpoint = new SourceEndpoint(new Uri(gateway, $"rpc/{chain}"), Kind: null, headers)
            select _rpc.CallAsync(endpoint, body, JsonValueKind.Object, Timeout, cancellationToken));
        (JsonElement result, CallProblem? problem) = all.MinBy(static r => r.Problem is not null);
        _log.Report($"Gateway call {method} for chain {chain}", problem?.Text ?? "succeeded");
        return problem is null ? result : null;
    }

    private async Task<GatewayObservation?> ReadHealthAsync(Uri gateway, ulong? readyHead, CancellationToken cancellationToken)
    {
        string limit = _settings.MaxLagSeconds is { } seconds ? $"&maxLag={seconds}" : "";
        (HttpStatusCode? status, string text) =
            await GetAsync(gateway, $"health?format=json&failOpen=true{limit}", readyHead, cancellationToken);
        GatewayObservation? health = status switch
        {
            HttpStatusCode.OK or HttpStatusCode.ServiceUnavailable => ParseHealth(text),
            HttpStatusCode.NotFound or HttpStatusCode.BadRequest => new GatewayObservation(ServingStatus.Unknown),
            HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden =>
                new GatewayObservation(ServingStatus.Unknown) { IsDenied = true },
            _ => null,
        };
        _log.Report($"Gateway {gateway.Authority}", status switch
        {
            null => $"unreachable: {text}",
            HttpStatusCode.NotFound =>
                $"node {string.Join(" or ", _settings.Nodes)} not found, so it cannot be drained. Check --node.",
            HttpStatusCode.BadRequest => "too old to report the node's status. Upgrade it.",
            HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden =>
                "access denied. Specify a read token with --token-file or OPSYNC_TOKEN.",
            _ => health is null ? $"unexpected response with HTTP status {(int)status}" : "connected",
        });
        return health;
    }

    /// <summary>Returns true if the token was rotated. A file that cannot be read leaves the previous token in use.</summary>
    private bool RereadToken()
    {
        string? previous = _token;
        try
        {
            if (_settings.TokenFile is { } file) _token = RemoteOptions.FindToken(file) ?? _token;
        }
        catch (UsageException e)
        {
            _log.Report("Token", e.Message);
        }

        return _token != previous;
    }

    private GatewayObservation? ParseHealth(string text)
    {
        try
        {
            JsonElement json = JsonElement.Parse(text);
            if (!Enum.TryParse(json.Member("status").Text(), ignoreCase: true, out ServingStatus status)) return null;
            bool isOutdated = json.Member("staleFor").ValueKind == JsonValueKind.Number
                && status is not (ServingStatus.Drained or ServingStatus.Restarting);
            bool isKeptBehind = json.Member("keptAt").Text() is not null;
            GatewayObservation health = isOutdated
                ? GatewayObservation.Outdated(status, isKeptBehind)
                : new GatewayObservation(status, isKeptBehind, BestHead: ParseBestHead(json))
                {
                    ReadyHeadAt = ParseTime(json.Member("readyLag")),
                };
            return health with { IsDrained = ParseDrain(json.Member("drained"), health.Status) };
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>A gateway of 0.8.0 has no such member, so its status decides. A rolling restart hides a drain there.</summary>
    private static bool? ParseDrain(JsonElement drained, ServingStatus status) => drained.ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.Undefined when status is not (ServingStatus.Unknown or ServingStatus.Restarting) =>
            status == ServingStatus.Drained,
        _ => null,
    };

    private TimedHead? ParseBestHead(JsonElement json) =>
        json.Member("bestHead") is { ValueKind: JsonValueKind.Number } head && head.TryGetUInt64(out ulong number)
        && ParseTime(json.Member("bestLag")) is { } time
            ? new TimedHead(number, time)
            : null;

    /// <summary>Converts an age in seconds to a time on the sidecar's own clock.</summary>
    private DateTimeOffset? ParseTime(JsonElement lag) =>
        lag.ValueKind == JsonValueKind.Number && lag.TryGetDouble(out double seconds)
            ? _time.GetUtcNow().AddSeconds(-Math.Clamp(seconds, 0, uint.MaxValue))
            : null;

    /// <summary>Requests a route of the node, under the first of its names that the gateway knows.</summary>
    /// <returns>The status and the body, or null and the error.</returns>
    private async Task<(HttpStatusCode? Status, string Text)> GetAsync(
        Uri gateway, string route, ulong? readyHead, CancellationToken cancellationToken)
    {
        try
        {
            HttpStatusCode status = HttpStatusCode.NotFound;
            foreach (string node in _settings.Nodes)
            {
                using HttpRequestMessage request = new(HttpMethod.Get, new Uri(gateway, $"v1/nodes/{node}/{route}"));
                if (_token is { } token) request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
                if (readyHead is not null) request.Headers.Add(NodeHealthEndpoint.ReadyHeadHeader, $"{readyHead}");
                using HttpResponseMessage response = await _http.SendAsync(request, cancellationToken);
                status = response.StatusCode;

                // OpSync reports a rejected token only for a name that it knows, which may be a later one.
                if (status is HttpStatusCode.NotFound or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden) continue;
                byte[] body = await response.Content.ReadAsByteArrayAsync(cancellationToken);
                return (status, Encoding.UTF8.GetString(body));
            }

            return (status, "");
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return (null, e is OperationCanceledException ? "timed out" : ConnectionErrorMessages.Describe(e));
        }
    }
}
