using System.IO.Compression;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using OpSync.TestKit;
using Xunit;
using static OpSync.Client.Tests.Records;

namespace OpSync.Client.Tests;

/// <summary>The request for zstd, and compressed responses.</summary>
public sealed class CompressionTests
{
    private const string Remote = "http://gateway.test";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(Remote, null, "zstd")]
    [InlineData(Remote, "identity", "identity")]
    [InlineData("http://localhost:8645", null, "")]
    [InlineData("http://127.0.0.1:8645", null, "")]
    [InlineData("http://[::1]:8645", null, "")]
    public async Task Client_asks_for_zstd_except_on_loopback_or_with_the_header_of_the_caller(
        string url, string? own, string expected)
    {
        using Responses gateway = new(Respond(new StringContent($"{Block(5)}\n{End(5)}\n")));
        using HttpClient http = new(gateway) { BaseAddress = new Uri(url) };
        if (own is not null) http.DefaultRequestHeaders.AcceptEncoding.ParseAdd(own);
        using OpSyncClient client = new(http);

        Assert.Single(await client.StreamAsync("c", new() { From = 5, To = 5 }, Token).ToListAsync(Token));

        Assert.Equal(expected, Assert.Single(gateway.Requests).Encodings);
    }

    [Fact]
    public async Task Record_larger_than_every_buffer_arrives_before_any_further_byte()
    {
        Pipe body = new();
        await body.Writer.WriteAsync(Compress(Block(5, transaction: $"0x{new string('0', 1 << 20)}") + "\n"), Token);
        using Responses gateway = new(RespondWithZstd(new StreamContent(body.Reader.AsStream())));
        using HttpClient http = new(gateway) { BaseAddress = new Uri(Remote) };
        using OpSyncClient client = new(http) { Time = new SkippingTime() };

        ChainEvent first =
            await client.StreamAsync("c", new() { From = 5 }, Token).FirstAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);

        Assert.Equal(Hash(5), first.Hash);
    }

    [Fact]
    public async Task Cut_off_or_damaged_response_is_resumed_after_its_last_whole_block()
    {
        using Responses gateway = new(
            RespondWithZstd(new ByteArrayContent(Compress($"{Block(5)}\n{Block(6)[..40]}"))),
            RespondWithZstd(new StringContent("This is not zstd.")),
            RespondWithZstd(new ByteArrayContent(Compress($"{Block(6)}\n{End(6)}\n"))));
        using HttpClient http = new(gateway) { BaseAddress = new Uri(Remote) };
        using OpSyncClient client = new(http) { Time = new SkippingTime() };

        List<ChainEvent> events = await client.StreamAsync("c", new() { From = 5, To = 6 }, Token).ToListAsync(Token);

        Assert.Equal([5UL, 6UL], events.Select(static e => e.Number));
        Assert.Equal(["?from=5", "?from=6", "?from=6"], gateway.Requests.Select(static r => r.Query.Split('&')[0]));
    }

    /// <summary>Returns flushed text without the end of its frame, as in a stream that is still open.</summary>
    private static byte[] Compress(string text)
    {
        using MemoryStream packed = new();
        using ZstandardStream encoder = new(packed, CompressionLevel.Fastest);
        encoder.Write(Encoding.UTF8.GetBytes(text));
        encoder.Flush();
        return packed.ToArray();
    }

    private static HttpResponseMessage RespondWithZstd(HttpContent content)
    {
        content.Headers.ContentEncoding.Add("zstd");
        return Respond(content);
    }

    private static HttpResponseMessage Respond(HttpContent content)
    {
        content.Headers.ContentType = new("application/x-ndjson");
        return new HttpResponseMessage(HttpStatusCode.OK) { Content = content };
    }

    /// <summary>Returns one prepared response per request, without a connection.</summary>
    private sealed class Responses(params HttpResponseMessage[] responses) : HttpMessageHandler
    {
        public List<(string Query, string Encodings)> Requests { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Requests.Add((request.RequestUri!.Query, request.Headers.AcceptEncoding.ToString()));
            return Task.FromResult(responses[Requests.Count - 1]);
        }
    }
}
