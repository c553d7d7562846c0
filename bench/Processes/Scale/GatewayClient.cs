using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Calls the HTTP API with a token, in the ways that every release since 0.7.0 supports.</summary>
internal sealed class GatewayClient : IDisposable
{
    /// <summary>Name of the chain that is backfilled and streamed.</summary>
    public const string OldChain = "old";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly string Token = RandomNumberGenerator.GetHexString(32);

    private readonly HttpClient _http;

    public GatewayClient(Uri url)
    {
        // Without draining, a stream's connection closes as soon as its reader stops.
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 }) { BaseAddress = url };
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", Token);
    }

    /// <summary>The flags with which a gateway accepts this client's token.</summary>
    public static string[] TokenFlags =>
    [
        "--set", "http.tokens[0].name=bench", "--set", "http.tokens[0].scopes=read,sync,admin",
        "--set", $"http.tokens[0].hash={Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(Token)))}",
    ];

    /// <summary>Posts a range, waits until all of it is stored, and returns the blocks per second.</summary>
    /// <param name="onProgress">Receives the number of stored blocks at each poll.</param>
    /// <exception cref="IOException">The range was already stored, or did not complete.</exception>
    public async Task<double> BackfillAsync(BlockRange range, Action<ulong>? onProgress = null)
    {
        await RequireStatusAsync(range.First, HttpStatusCode.NotFound);
        Stopwatch time = Stopwatch.StartNew();
        JsonNode status = await PostRangeAsync(range);
        while ($"{status["state"]}" == "running" && time.Elapsed < MeasuredProcess.PhaseTimeout)
        {
            await Task.Delay(PollInterval);
            status = await RefreshRangeAsync(status);
            onProgress?.Invoke((ulong?)status["stored"] ?? 0);
        }

        time.Stop();
        if ($"{status["state"]}" != "complete" || (ulong?)status["stored"] != range.Count)
            throw new IOException($"The range did not complete: {status.ToJsonString()}");
        await RequireStatusAsync(range.First, HttpStatusCode.OK);
        return range.Count / time.Elapsed.TotalSeconds;
    }

    /// <summary>Posts a range of the old chain, and returns its status.</summary>
    public async Task<JsonNode> PostRangeAsync(BlockRange range)
    {
        using HttpResponseMessage posted = await _http.PostAsJsonAsync(
            "/v1/ranges", new { chain = OldChain, first = range.First, last = range.Last });
        await RequireSuccessAsync(posted);
        return (await posted.Content.ReadFromJsonAsync<JsonNode>())!;
    }

    public async Task<JsonNode> RefreshRangeAsync(JsonNode status) =>
        (await _http.GetFromJsonAsync<JsonNode>($"/v1/ranges/{status["id"]}"))!;

    /// <summary>Streams a range of the old chain as SSZ, and returns the bytes of its payloads.</summary>
    public async Task<long> StreamAsync(StreamRoute route, BlockRange range)
    {
        using SszStream stream = await OpenAsync(route, OldChain, range.First, $"&to={range.Last}");
        while (stream.Next <= range.Last) await stream.ReadBlockAsync();
        await stream.ReadEndAsync();
        return stream.PayloadBytes;
    }

    public Task<SszStream> FollowAsync(string chain, ulong from) => OpenAsync(StreamRoute.Stream, chain, from, "");

    /// <summary>Checks whether a block of the old chain is stored.</summary>
    public async Task RequireStatusAsync(ulong number, HttpStatusCode expected)
    {
        using HttpResponseMessage response = await _http.GetAsync($"/v1/chains/{OldChain}/blocks/{number}?format=ssz");
        if (response.StatusCode != expected)
            throw new IOException($"Block {number} has the status {response.StatusCode}. Expected {expected}.");
    }

    /// <summary>Sends a request, and returns the response once its headers have arrived.</summary>
    public async Task<HttpResponseMessage> GetAsync(string path, string? acceptEncoding = null)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, path);
        if (acceptEncoding is not null) request.Headers.Add("Accept-Encoding", acceptEncoding);
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    /// <summary>Calls a JSON-RPC method of the old chain, and returns the whole response.</summary>
    public async Task<JsonDocument> CallAsync(string method, params object[] parameters)
    {
        using HttpResponseMessage response =
            await _http.PostAsJsonAsync($"/rpc/{OldChain}", new { jsonrpc = "2.0", id = 1, method, @params = parameters });
        await RequireSuccessAsync(response);
        return await JsonDocument.ParseAsync(await response.Content.ReadAsStreamAsync());
    }

    public void Dispose() => _http.Dispose();

    public static async Task RequireSuccessAsync(HttpResponseMessage response)
    {
        if (response.IsSuccessStatusCode) return;
        throw new IOException($"{response.RequestMessage?.RequestUri} failed: {await response.Content.ReadAsStringAsync()}");
    }

    private async Task<SszStream> OpenAsync(StreamRoute route, string chain, ulong from, string query)
    {
        string path = route == StreamRoute.Blocks ? "blocks" : "stream";
        HttpResponseMessage response = await GetAsync($"/v1/chains/{chain}/{path}?format=ssz&from={from}{query}");
        await RequireSuccessAsync(response);
        return new SszStream(await response.Content.ReadAsStreamAsync(), route, from);
    }
}
