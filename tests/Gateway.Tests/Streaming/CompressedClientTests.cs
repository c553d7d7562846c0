using System.Net.Http.Headers;
using OpSync.Client;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming;

/// <summary>The .NET client against the gateway, under a host name for which the client asks for zstd.</summary>
public sealed class CompressedClientTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Client_follows_the_tip_resumes_after_a_cut_and_reads_a_compressed_error()
    {
        FakeChainTip tip = new();
        tip.Grow(298, 299);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over, sharesSilo: true);
        using BreakableProxy proxy = new() { To = gateway.Address };
        using Redirect redirect = new(proxy.Near);
        using HttpClient http = new(redirect) { BaseAddress = new Uri("http://gateway.test") };
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", TestGateway.Streamer.Token);
        using OpSyncClient client = new(http);
        await using IAsyncEnumerator<ChainEvent> events =
            client.StreamAsync(TestGateway.ChainName, new() { From = 299 }, Token).GetAsyncEnumerator(Token);

        await ExpectAsync(299);
        tip.Grow(300, 300);
        await ExpectAsync(300);
        proxy.To = null;
        proxy.To = gateway.Address;
        tip.Grow(301, 301);
        await ExpectAsync(301);

        OpSyncException error = await Assert.ThrowsAsync<OpSyncException>(
            async () => await client.StreamAsync("other", new() { From = 1 }, Token).FirstAsync(Token));
        Assert.Equal("no-such-chain", error.Code);
        Assert.Equal(["zstd", "zstd", "zstd"], redirect.Encodings);

        async Task ExpectAsync(ulong number)
        {
            Assert.True(await events.MoveNextAsync());
            Assert.Equal(TestChain.Right.HashAt(number).ToString(), events.Current.Hash);
        }
    }

    /// <summary>Sends all requests to one address, and records the encoding of each response.</summary>
    private sealed class Redirect(Uri target) : DelegatingHandler(new SocketsHttpHandler { MaxResponseDrainSize = 0 })
    {
        public List<string> Encodings { get; } = [];

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.RequestUri = new Uri(target, request.RequestUri!.PathAndQuery);
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            Encodings.Add(string.Join(',', response.Content.Headers.ContentEncoding));
            return response;
        }
    }
}
