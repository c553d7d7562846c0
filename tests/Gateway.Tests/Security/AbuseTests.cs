using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Security;
using OpSync.Gateway.Tests.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>Malicious requests. Each gets a clear response or a closed connection, and the next caller is served.</summary>
public sealed class AbuseTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("GET / HTTP/9.9\r\n\r\n", "505")]
    [InlineData("\0\0\0\0\0\0\0\0\r\n\r\n", "400")]
    [InlineData("GET /v1/status HTTP/1.1\r\n\r\n", "400")]
    [InlineData("GET /v1/status HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n", "400")]
    [InlineData("GET /v1/status HTTP/1.1\r\nHost x\r\n\r\n", "400")]
    [InlineData(
        "POST /v1/ranges HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "4")]
    [InlineData("POST /v1/ranges HTTP/1.1\r\nHost: localhost\r\nContent-Length: -1\r\n\r\n", "400")]
    [InlineData(
        "POST /v1/ranges HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nAuthorization: "
            + "TOKEN\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
        "400")]
    [InlineData(
        "POST /v1/ranges HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nAuthorization: "
            + "TOKEN\r\nContent-Length: 999999999\r\n\r\n",
        "413")]
    public async Task Malformed_request_gets_an_error_status(string request, string status)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();

        string answer = await SendAsync(
            gateway, request.Replace("TOKEN", "Bearer " + TestGateway.Admin.Token, StringComparison.Ordinal));

        Assert.StartsWith("HTTP/1.1 " + status, answer, StringComparison.Ordinal);
        await gateway.GetAsync("/v1/status");
    }

    [Fact]
    public async Task Oversized_body_or_header_is_rejected()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.PostAsync(
            "/v1/ranges", "{\"chain\":\"" + new string('x', 70_000) + "\"}", HttpStatusCode.RequestEntityTooLarge);
        using (HttpRequestMessage chunked = new(HttpMethod.Post, "/v1/ranges"))
        {
            chunked.Headers.TransferEncodingChunked = true;
            chunked.Content = new StringContent(new string(' ', 200_000), Encoding.UTF8, "application/json");
            await TestGateway.ReadAsync(await gateway.Client.SendAsync(chunked, Token), HttpStatusCode.RequestEntityTooLarge);
        }

        Assert.StartsWith(
            "HTTP/1.1 431",
            await SendAsync(gateway, $"GET /v1/status HTTP/1.1\r\nHost: localhost\r\nX: {new string('x', 40_000)}\r\n\r\n"),
            StringComparison.Ordinal);
        Assert.StartsWith(
            "HTTP/1.1 414", await SendAsync(gateway, $"GET /{new string('x', 10_000)} HTTP/1.1\r\nHost: localhost\r\n\r\n"),
            StringComparison.Ordinal);
        await gateway.GetAsync("/v1/status");
    }

    [Long]
    [Fact]
    public async Task Slow_header_senders_time_out_and_do_not_block_other_callers()
    {
        await using TestGateway gateway =
            await TestGateway.OpenAsync(new GatewayLimits { HeaderTimeout = TimeSpan.FromSeconds(1) });
        TcpClient[] slow = [.. Enumerable.Range(0, 200).Select(_ => new TcpClient())];
        foreach (TcpClient client in slow)
        {
            await client.ConnectAsync(gateway.Address.Host, gateway.Address.Port, Token);
            await client.GetStream().WriteAsync("GET /v1/status HTTP/1.1\r\nHost: local"u8.ToArray(), Token);
        }

        await gateway.GetAsync("/v1/status");
        foreach (TcpClient client in slow)
        {
            using StreamReader reader = new(client.GetStream());
            Assert.StartsWith(
                "HTTP/1.1 408", await reader.ReadToEndAsync(Token).WaitAsync(TestTime.Max, Token), StringComparison.Ordinal);
            client.Dispose();
        }
    }

    [Fact]
    public async Task Body_size_memory_budget_and_connection_limits_are_hot_reloaded()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            new GatewayLimits { BodyBytesMax = 1_024, BlockBytesMax = 16 << 20 });
        ReloadableOptions<GatewaySettings> settings = gateway.Services.GetRequiredService<ReloadableOptions<GatewaySettings>>();
        CallerBudget blocks = gateway.Services.GetRequiredService<CallerBudget>();
        CallerBudget answers = gateway.Services.GetRequiredService<RpcBudgets>().Responses;
        string body = new(' ', 2_000);
        await gateway.PostAsync("/v1/ranges", body, HttpStatusCode.RequestEntityTooLarge);
        Assert.Equal((1, 5), (CallersWithRoom(blocks), CallersWithRoom(answers)));

        GatewaySettings first = settings.CurrentValue;
        settings.Publish(first with { Limits = new GatewayLimits(), RpcLimits = new RpcLimits { AnswersBytesMax = 48 << 20 } });
        await gateway.PostAsync("/v1/ranges", body, HttpStatusCode.BadRequest);
        Assert.Equal((3, 2), (CallersWithRoom(blocks), CallersWithRoom(answers)));

        settings.Publish(first with { Limits = new GatewayLimits { ConnectionsMax = 0 } });
        using HttpClient late = gateway.NewClient();
        await Assert.ThrowsAnyAsync<Exception>(() => late.GetAsync("/healthz", Token));

        static int CallersWithRoom(CallerBudget budget)
        {
            Caller[] served =
                [.. Enumerable.Range(0, 8).Select(static i => new Caller(i)).Where(c => budget.TryTake(c, 16 << 20))];
            foreach (Caller caller in served) budget.Return(caller, 16 << 20);
            return served.Length;
        }
    }

    [Fact]
    public async Task Connections_above_the_limit_are_closed_and_existing_ones_keep_working()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            new GatewayLimits { ConnectionsMax = 50 }, sharesSilo: true);
        await gateway.GetAsync("/v1/status");   // its connection stays
        List<TcpClient> peers = [];
        int closed = 0;
        for (int i = 0; i < 80; i++)
        {
            TcpClient client = new();
            peers.Add(client);
            try
            {
                await client.ConnectAsync(gateway.Address.Host, gateway.Address.Port, Token);
            }
            catch (SocketException) when (i >= 49)
            {
                // The connection was closed before the OS reported it as established.
            }
        }

        foreach (TcpClient client in peers.Skip(60))
        {
            try
            {
                closed += !client.Connected
                    || await client.GetStream().ReadAsync(new byte[1], Token).AsTask().WaitAsync(TestTime.Max, Token) == 0
                    ? 1
                    : 0;
            }
            catch (IOException)
            {
                closed++;   // reset instead of closed
            }
        }

        Assert.Equal(20, closed);
        await gateway.GetAsync("/v1/status");
        foreach (TcpClient client in peers) client.Dispose();
    }

    /// <summary>Sends raw bytes and returns the response up to the end of its headers or of the connection.</summary>
    private static async Task<string> SendAsync(TestGateway gateway, string request)
    {
        using TcpClient client = new();
        await client.ConnectAsync(gateway.Address.Host, gateway.Address.Port, Token);
        NetworkStream stream = client.GetStream();
        try
        {
            await stream.WriteAsync(Encoding.Latin1.GetBytes(request), Token);
        }
        catch (IOException)
        {
            // The server rejected the request before it was fully sent. The response is still readable.
        }

        StringBuilder answer = new();
        byte[] buffer = new byte[4_096];
        while (!answer.ToString().Contains("\r\n\r\n", StringComparison.Ordinal))
        {
            int read = await stream.ReadAsync(buffer, Token).AsTask().WaitAsync(TestTime.Max, Token);
            if (read == 0) break;
            answer.Append(Encoding.Latin1.GetString(buffer, 0, read));
        }

        return answer.ToString();
    }
}
