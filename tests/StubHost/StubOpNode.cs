using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;

namespace OpSync.StubHost;

/// <summary>Drives a client through its Engine API. It generates the sequencer's blocks itself, so it needs no peer.</summary>
internal sealed class StubOpNode(ChainSpec chain, Uri engine, JwtSecret secret) : IDisposable
{
    private const int SafeLag = 5;
    private const int FinalizedLag = 10;

    /// <summary>The timeout ends a call to the previous address of a replaced pod.</summary>
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(5) };

    /// <summary>The blocks that are due, from height 1.</summary>
    private readonly List<SampleBlock> _blocks = [];

    public async Task RunAsync(ulong blockMilliseconds)
    {
        SampleChain sample = new(new SampleChainOptions
        {
            Profile = SampleProfile.Small,
            GenesisTime = chain.GenesisTime,
            BlockMilliseconds = blockMilliseconds,
        });
        foreach (SampleBlock block in sample.Blocks(long.MaxValue))
        {
            TimeSpan wait = TimeUntil(block.Facts.Number);
            if (wait > TimeSpan.Zero) await Task.Delay(wait);
            _blocks.Add(block);
            if (TimeUntil(block.Facts.Number + 1) <= TimeSpan.Zero) continue;

            try
            {
                await DriveAsync();
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
            {
                await Console.Error.WriteLineAsync($"Failed to send block {block.Facts.Number}: {e.Message}");
            }
        }
    }

    public void Dispose() => _http.Dispose();

    private static object[] NewPayloadParameters(SampleBlock block)
    {
        ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView payload);
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) PayloadJson.WritePayload(writer, payload);
        string[] none = [];
        return [JsonElement.Parse(json.WrittenSpan), none, $"{payload.ParentBeaconBlockRoot}", none];
    }

    private TimeSpan TimeUntil(ulong number) => chain.TimeOf(number) - TimeProvider.System.GetUtcNow();

    private string HashBelowTip(int depth) => $"{_blocks[^(depth + 1)].Facts.Id.Hash}";

    private async Task DriveAsync()
    {
        int head = Convert.ToInt32((await CallAsync("eth_blockNumber")).GetString(), 16);
        if (head > _blocks.Count) return;

        foreach (SampleBlock block in _blocks.Skip(head)) await CallAsync("engine_newPayloadV4", NewPayloadParameters(block));
        await CallAsync("engine_forkchoiceUpdatedV3", new
        {
            headBlockHash = HashBelowTip(0),
            safeBlockHash = HashBelowTip(SafeLag),
            finalizedBlockHash = HashBelowTip(FinalizedLag),
        });
    }

    private async Task<JsonElement> CallAsync(string method, params object[] parameters)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, engine);
        request.Headers.Add("Authorization", secret.AuthorizeAt(TimeProvider.System.GetUtcNow()));
        request.Content = new StringContent(
            JsonSerializer.Serialize(new { jsonrpc = "2.0", id = 1, method, @params = parameters }), null, "application/json");
        using HttpResponseMessage response = await _http.SendAsync(request);
        JsonElement body = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        return body.TryGetProperty("result", out JsonElement result) ? result : throw new HttpRequestException($"{body}");
    }
}
