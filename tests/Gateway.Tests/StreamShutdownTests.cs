using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Gateway.Tests.Kit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>Block streams during a graceful stop of the gateway.</summary>
public sealed class StreamShutdownTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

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
