using OpSync.TestKit;

namespace OpSync.Gateway.Tests.Kit;

internal static class TestGatewaySockets
{
    extension(SocketClient)
    {
        /// <summary>Opens a WebSocket to a gateway. Uses the admin token unless another token or null is given.</summary>
        public static Task<SocketClient> OpenAsync(
            TestGateway gateway, string path = "/rpc/samples", string? token = "", string? origin = null) =>
            SocketClient.OpenAsync(new Uri(gateway.Address, path), token is "" ? TestGateway.Admin.Token : token, origin);
    }
}
