using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Gateway.Tests.Kit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>Block streams that wait for their first block, and their end when the gateway stops.</summary>
public sealed class StreamShutdownTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("identity")]
    [InlineData("gzip")]
    public async Task Following_stream_sends_its_headers_before_the_first_block(string encoding)
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpRequestMessage request = new(HttpMethod.Get, "/v1/chains/samples/blocks?from=1&follow=true&format=ssz");
        request.Headers.AcceptEncoding.ParseAdd(encoding);

        using HttpResponseMessage response =
            await gateway.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);

        Assert.True(response.IsSuccessStatusCode);
    }

    [Fact]
    public async Task Stopping_gateway_aborts_a_following_stream_only_if_it_has_a_last_height()
    {
        const string path = "/v1/chains/samples/blocks?from=1&follow=true";
        const HttpCompletionOption headers = HttpCompletionOption.ResponseHeadersRead;
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpResponseMessage bounded = await gateway.Client.GetAsync($"{path}&to=10", headers, Token);
        using HttpResponseMessage endless = await gateway.Client.GetAsync(path, headers, Token);

        gateway.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        await Assert.ThrowsAsync<HttpRequestException>(() => bounded.Content.ReadAsStringAsync(Token));
        Assert.Empty((await endless.Content.ReadAsStringAsync(Token)).Trim());
    }
}
