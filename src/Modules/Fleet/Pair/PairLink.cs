using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Calls the gateway of the other instance of the HA pair.</summary>
/// <param name="pair">Returns the current pair settings; always null if no pair is configured.</param>
internal sealed class PairLink(Func<PairSettings?> pair, HttpMessageHandler handler, TimeProvider time) : IPairLink, IDisposable
{
    private const int ResponseBytesMax = 1 << 20;
    private const int NodesPerPage = 200;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);

    /// <summary>No instance drives the clients during the handover, and it counts toward the shutdown timeout.</summary>
    private static readonly TimeSpan HandoverTimeout = TimeSpan.FromSeconds(2);

    private readonly HttpMessageInvoker _http = new(handler, disposeHandler: false);

    public string? Address => pair()?.Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    public async Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message)
    {
        JsonTypeInfo<PairSyncMessage> json = PairJson.Default.PairSyncMessage;
        byte[] content = JsonSerializer.SerializeToUtf8Bytes(message, json);
        CallResult<PairSyncMessage> result = await CallAsync("/v1/fleet/pair", content, json).ConfigureAwait(false);
        return (result.Answer, result.Problem);
    }

    public async Task<HeartbeatResult> SendHeartbeatAsync(PairHeartbeat heartbeat)
    {
        JsonTypeInfo<PairHeartbeat> json = PairJson.Default.PairHeartbeat;
        byte[] content = JsonSerializer.SerializeToUtf8Bytes(heartbeat, json);
        CallResult<PairHeartbeat> result =
            await CallAsync("/v1/fleet/pair/heartbeat", content, json, PairHeartbeats.Ttl).ConfigureAwait(false);
        bool isUnsupported = result.Status is HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed
            or HttpStatusCode.Conflict or HttpStatusCode.RequestEntityTooLarge;
        return new HeartbeatResult(result.Answer, IsRefused: result.Problem == ConnectionErrorMessages.Refused, isUnsupported);
    }

    public async Task<string?> HandOverAsync() =>
        (await CallAsync<object>("/v1/fleet/pair/handover", [], null, HandoverTimeout).ConfigureAwait(false)).Problem;

    public async Task<(PairFingerprints? Answer, string? Problem)> GetFingerprintsAsync()
    {
        CallResult<PairFingerprints> result = await CallAsync(
            "/v1/fleet/pair/fingerprints", content: null, PairJson.Default.PairFingerprints).ConfigureAwait(false);
        return (result.Answer, result.Problem);
    }

    public async Task<NodeReport[]?> GetNodesAsync()
    {
        if (pair() is null) return null;
        List<NodeReport> nodes = [];
        string cursor = "";
        for (int listed = 0; listed < INodeRegistryGrain.NodesMax; listed += NodesPerPage)
        {
            (PairNodePage? page, _) = await CallAsync(
                $"/v1/nodes?limit={NodesPerPage}{cursor}", content: null, PairJson.Default.PairNodePage).ConfigureAwait(false);
            if (page?.Items is not { } items) return null;
            nodes.AddRange(items.OfType<NodeReport>());
            if (page.Next is null) break;
            cursor = $"&cursor={Uri.EscapeDataString(page.Next)}";
        }

        return [.. nodes];
    }

    /// <param name="content">The JSON body of a POST request; null for a GET request.</param>
    /// <param name="responseType">Null if the response has no body.</param>
    private async Task<CallResult<T>> CallAsync<T>(
        string route, byte[]? content, JsonTypeInfo<T>? responseType, TimeSpan? timeout = null)
        where T : class
    {
        TimeSpan limit = timeout ?? ResponseTimeout;
        using CancellationTokenSource deadline = new(limit, time);
        try
        {
            PairSettings settings = pair()!;
            using HttpRequestMessage request = new(HttpMethod.Get, settings.Url.AbsoluteUri.TrimEnd('/') + route);
            if (content is not null)
            {
                request.Method = HttpMethod.Post;
                request.Content = new ByteArrayContent(content);
                request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
            }

            if (settings.Token is { } token) request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
            using HttpResponseMessage response = await _http.SendAsync(request, deadline.Token).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode) return new(null, ProblemOf(response.StatusCode)) { Status = response.StatusCode };
            if (responseType is null) return new(null, null);
            await response.Content.LoadIntoBufferAsync(ResponseBytesMax, deadline.Token).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(deadline.Token).ConfigureAwait(false);
            return new(JsonSerializer.Deserialize(body, responseType), null);
        }
        catch (JsonException)
        {
            return new(null, "the server at that URL is not OpSync");
        }
        catch (OperationCanceledException)
        {
            return new(null, $"no answer within {limit.TotalSeconds:F0} s");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return new(null, ConnectionErrorMessages.Describe(e));
        }
    }

    public void Dispose() => _http.Dispose();

    private static string ProblemOf(HttpStatusCode status) => status switch
    {
        HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden =>
            "it rejects the token: set pair.token to a file with an admin token of that instance",
        HttpStatusCode.Conflict => "its configuration has no pair: set its pair.url to this instance",
        HttpStatusCode.NotFound => "its version does not support this: run the same version on both instances",
        HttpStatusCode.ServiceUnavailable => "it responds with HTTP status 503, for example because its disk is full",
        _ => $"it responds with HTTP status {(int)status}",
    };

    private readonly record struct CallResult<T>(T? Answer, string? Problem)
    {
        /// <summary>The HTTP status of an error response; otherwise null.</summary>
        public HttpStatusCode? Status { get; init; }
    }
}

/// <summary>A page of the other instance's node list.</summary>
internal sealed record PairNodePage(NodeReport?[]? Items, string? Next);

/// <summary>JSON serialization for HA pair messages.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(PairSyncMessage))]
[JsonSerializable(typeof(PairHeartbeat))]
[JsonSerializable(typeof(PairFingerprints))]
[JsonSerializable(typeof(PairNodePage))]
internal sealed partial class PairJson : JsonSerializerContext;
