using OpSync.ProcessKit;
using Xunit;

namespace OpSync.Cli.Tests.Blocks;

/// <summary><c>opsync peers block</c> and <c>unblock</c> distinguish peers from addresses.</summary>
public sealed class BlockCommandTests
{
    [Theory]
    [InlineData("block", "node:replica-1.eu", "POST /v1/peers/node:replica-1.eu/block")]
    [InlineData("unblock", "node:a", "POST /v1/peers/node:a/unblock")]
    [InlineData("block", "2001:db8::1", "POST /v1/blocked")]
    [InlineData("unblock", "192.0.2.0/24", "DELETE /v1/blocked?network=192.0.2.0/24")]
    public async Task Subject_selects_the_route(string command, string subject, string request)
    {
        await using StubGateway gateway = await StubGateway.StartAsync(static _ => StubGateway.NotFound);

        await Opsync.RunAsync("peers", command, subject, "--gateway", gateway.Url);

        Assert.Equal(request, gateway.Requests[0]);
    }
}
