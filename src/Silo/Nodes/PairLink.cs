using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Nodes;
using OpSync.Silo.Http;

namespace OpSync.Silo.Nodes;

/// <summary>Calls the gateway of the other instance of the HA pair.</summary>
/// <param name="pair">Returns the current pair settings; always null if no pair is configured.</param>
internal sealed class PairLink(Func<PairSettings?> pair, HttpMessageHandler handler, TimeProvider time) : IPairLink, IDisposable
{
    private const int ResponseBytesMax = 1 << 20;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);

    private readonly HttpMessageInvoker _http = new(handler, disposeHandler: false);

    public string? Address => pair()?.Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    public async Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message)
    {
        using CancellationTokenSource deadline = new(ResponseTimeout, time);
        try
        {
            PairSettings settings = pair()!;
            string path = settings.Url.AbsoluteUri.TrimEnd('/') + "/v1/fleet/pair";
            using HttpRequestMessage request = new(HttpMethod.Post, path)
            {
                Content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(message, PairJson.Default.PairSyncMessage)),
            };
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
            if (settings.Token is { } token) request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
            using HttpResponseMessage response = await _http.SendAsync(request, deadline.Token).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode) return (null, ProblemOf(response.StatusCode));
            await response.Content.LoadIntoBufferAsync(ResponseBytesMax, deadline.Token).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(deadline.Token).ConfigureAwait(false);
            return (JsonSerializer.Deserialize(body, PairJson.Default.PairSyncMessage), null);
        }
        catch (JsonException)
        {
            return (null, "the server at that URL is not OpSync");
        }
        catch (OperationCanceledException)
        {
            return (null, $"no answer within {ResponseTimeout.TotalSeconds:F0} s");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return (null, ConnectionErrorMessages.Describe(e));
        }
    }

    public void Dispose() => _http.Dispose();

    private static string ProblemOf(HttpStatusCode status) => status switch
    {
        HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden =>
            "it rejects the token: set pair.token to a file with an admin token of that instance",
        HttpStatusCode.Conflict => "its configuration has no pair: set its pair.url to this instance",
        HttpStatusCode.NotFound => "it does not support HA pairs: run the same version on both instances",
        _ => $"it responds with HTTP status {(int)status}",
    };
}

/// <summary>JSON serialization for HA pair messages.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(PairSyncMessage))]
internal sealed partial class PairJson : JsonSerializerContext;
