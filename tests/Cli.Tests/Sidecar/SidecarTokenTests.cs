using System.Net;
using OpSync.Cli.Sidecar;
using OpSync.Model;
using OpSync.Modules.Fleet.Driving;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Sidecar;

public sealed class SidecarTokenTests
{
    [Fact]
    public async Task Rejected_token_is_tried_for_every_name_and_read_again_from_its_file()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        using TempDirectory temp = new();
        using StubGateway gateway = new();
        using HttpClient http = new(gateway);
        SidecarSettings settings = new()
        {
            Rpc = new Uri("http://client.invalid"),
            Gateways = [new Uri("http://gateway.invalid")],
            Nodes = ["a", "b"],
            Listen = new IPEndPoint(IPAddress.Loopback, 0),
            Token = "old",
            TokenFile = temp["token"],
        };
        SidecarGateways gateways = new(settings, null!, http, new SidecarLog(TimeProvider.System), TimeProvider.System);
        http.Timeout = TestTime.Max;   // the constructor sets a timeout that a busy machine can exceed

        GatewayObservation? withoutFile = await gateways.ReadHealthAsync(readyHead: null, stop);
        Assert.Equal("/v1/nodes/b/health", gateway.LastPath);
        await File.WriteAllTextAsync(temp["token"], "new\n", stop);

        Assert.True(withoutFile?.IsDenied);
        Assert.Equal(ServingStatus.Drained, (await gateways.ReadHealthAsync(readyHead: null, stop))?.Status);
    }

    private sealed class StubGateway : HttpMessageHandler
    {
        public string? LastPath { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            LastPath = request.RequestUri?.AbsolutePath;
            return Task.FromResult(request.Headers.Authorization?.Parameter == "new"
                ? new HttpResponseMessage(HttpStatusCode.ServiceUnavailable)
                {
                    Content = new StringContent("""{"status":"drained"}"""),
                }
                : new HttpResponseMessage(HttpStatusCode.Unauthorized));
        }
    }
}
