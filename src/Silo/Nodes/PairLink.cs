using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Nodes;
using OpSync.Silo.Asking;

namespace OpSync.Silo.Nodes;

/// <summary>Calls the gateway of the second service.</summary>
/// <param name="pair">Where it is now; null all the time if there is none.</param>
internal sealed class PairLink(Func<PairSettings?> pair, HttpMessageHandler outlet, TimeProvider time) : IPairLink, IDisposable
{
    private const int AnswerBytesMax = 1 << 20;

    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(5);

    private readonly HttpMessageInvoker _http = new(outlet, disposeHandler: false);

    public string? Address => pair()?.Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    public async Task<(PairNews? Answer, string? Problem)> TellAsync(PairNews news)
    {
        using CancellationTokenSource deadline = new(AnswerMax, time);
        try
        {
            PairSettings settings = pair()!;
            string path = settings.Url.AbsoluteUri.TrimEnd('/') + "/v1/fleet/pair";
            using HttpRequestMessage request = new(HttpMethod.Post, path)
            {
                Content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(news, PairJson.Default.PairNews)),
            };
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
            if (settings.Token is { } token) request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
            using HttpResponseMessage response = await _http.SendAsync(request, deadline.Token).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode) return (null, ProblemOf(response.StatusCode));
            await response.Content.LoadIntoBufferAsync(AnswerBytesMax, deadline.Token).ConfigureAwait(false);
            byte[] answer = await response.Content.ReadAsByteArrayAsync(deadline.Token).ConfigureAwait(false);
            return (JsonSerializer.Deserialize(answer, PairJson.Default.PairNews), null);
        }
        catch (JsonException)
        {
            return (null, "something else than OpSync answers there");
        }
        catch (OperationCanceledException)
        {
            return (null, $"no answer within {AnswerMax.TotalSeconds:F0} s");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return (null, ConnectionWords.Of(e));
        }
    }

    public void Dispose() => _http.Dispose();

    private static string ProblemOf(HttpStatusCode status) => status switch
    {
        HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden =>
            "it does not take the token: name in pair.token the file of one with the scope admin there",
        HttpStatusCode.Conflict => "its configuration has no pair: name this service there",
        HttpStatusCode.NotFound => "it knows no pairs: run the same version there",
        _ => $"it answers with HTTP status {(int)status}",
    };
}

/// <summary>The JSON of pairs.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(PairNews))]
internal sealed partial class PairJson : JsonSerializerContext;
