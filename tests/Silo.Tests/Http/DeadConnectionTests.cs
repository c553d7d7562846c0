using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text.Json;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Http;

/// <summary>The detection of a lost connection, and what happens to its call.</summary>
public sealed class DeadConnectionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Outbound_connection_has_keepalive_and_a_user_timeout()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The test reads a socket option of Linux.");
        using TcpListener server = new(IPAddress.Loopback, 0);
        server.Start();
        DnsCache dns = new(AddressRace.ResolveAsync, PatientTime.Instance);

        using Socket socket = await AddressRace.ConnectAsync(
            "127.0.0.1", ((IPEndPoint)server.LocalEndpoint).Port, dns, PatientTime.Instance, Token);

        Assert.Equal((true, 2, 7_000), SocketLiveness.Read(socket));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_query_is_resent_when_its_WebSocket_is_lost(bool isWrite)
    {
        int port = FreePort.Find();
        using HttpListener server = new() { Prefixes = { $"http://127.0.0.1:{port}/" } };
        server.Start();
        Task serving = ServeAsync(server);
        using JsonRpcClient client = new(PatientTime.Instance);
        SourceEndpoint endpoint = new(new Uri($"ws://127.0.0.1:{port}/"), null, []);
        RequestBody body = RequestBody.Of(JsonRpcClient.Write("any", "[]"), isWrite);

        Assert.Null(await CallAsync());
        Assert.Equal(isWrite ? CallFault.Unreachable : null, await CallAsync());

        server.Close();
        await serving.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);

        async Task<CallFault?> CallAsync() =>
            (await client.CallAsync(endpoint, body, JsonValueKind.True, Timeout.InfiniteTimeSpan, Token)).Problem?.Fault;
    }

    /// <summary>Responds to the first call of each WebSocket, and closes it after reading the second.</summary>
    private static async Task ServeAsync(HttpListener server)
    {
        byte[] call = new byte[1_024];
        for (int sockets = 0; sockets < 2; sockets++)
        {
            HttpListenerContext context = await server.AcceptAsync();
            WebSocket socket = (await context.AcceptWebSocketAsync(null)).WebSocket;
            await socket.ReceiveAsync(call.AsMemory(), Token);
            await socket.SendAsync("""{"id":1,"result":true}"""u8.ToArray().AsMemory(), WebSocketMessageType.Text, true, Token);
            if (sockets > 0) return;
            await socket.ReceiveAsync(call.AsMemory(), Token);
            await socket.CloseOutputAsync(WebSocketCloseStatus.EndpointUnavailable, null, Token);
        }
    }
}
