using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using OpSync.Gateway.Security;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>Each request that hits a gateway limit is counted once, under the limit's name.</summary>
[Collection(nameof(RefusalTests))]
[CollectionDefinition(nameof(RefusalTests), DisableParallelization = true)]   // counters are process-wide
public sealed partial class RefusalTests
{
    private const string Events = "/v1/events", Stream = $"/v1/chains/{TestGateway.ChainName}/stream?from=1";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rejected_streams_subscribers_and_requests_are_counted_in_metrics_by_limit_name()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            new GatewayLimits
            {
                CallerStreamsMax = 1,
                StreamsMax = 1,
                CallerSubscribersMax = 1,
                SubscribersMax = 1,
                AnonymousRate = 1,
                BodyBytesMax = 1_024
            },
            collectsMetrics: true);
        using HttpClient other = gateway.NewClient(TestGateway.Reader), anonymous = gateway.NewClient();
        foreach (string path in (string[])[Events, Stream])
        {
            using HttpResponseMessage open = await gateway.Client.GetAsync(path, HttpCompletionOption.ResponseHeadersRead, Token);
            await gateway.GetAsync(path, HttpStatusCode.TooManyRequests);
            await TestGateway.ReadAsync(await other.GetAsync(path, Token), HttpStatusCode.ServiceUnavailable);
        }

        await gateway.PostAsync("/v1/ranges", new string(' ', 2_000), HttpStatusCode.RequestEntityTooLarge);
        // concurrently, because the rate limiter uses the real clock
        HttpResponseMessage[] answers = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => anonymous.GetAsync("/v1/status", Token)));
        int refused = answers.Count(static a => a.StatusCode == HttpStatusCode.TooManyRequests);

        Assert.InRange(refused, 1, 20);
        Assert.Equal(
            $"AnonymousRate {refused} BodyBytesMax 1 CallerStreamsMax 1 CallerSubscribersMax 1 StreamsMax 1 SubscribersMax 1",
            await CountedAsync(gateway));
    }

    [Long]
    [Fact]
    public async Task Timeouts_oversized_headers_and_excess_connections_are_counted_in_metrics_by_limit_name()
    {
        TimeSpan soon = TimeSpan.FromSeconds(1);
        // Counters are process-wide. The timeouts are split between the gateways, so that they do not race for one request.
        await using TestGateway counting = await TestGateway.OpenAsync(
            new GatewayLimits { BodyTimeout = TimeSpan.FromMilliseconds(50) }, collectsMetrics: true);
        await using TestGateway gateway = await TestGateway.OpenAsync(
            new GatewayLimits { HeaderTimeout = soon, RequestTimeout = 2 * soon, ConnectionsMax = 8 },
            time: TimeProvider.System);
        string head = $"Host: localhost\r\nAuthorization: Bearer {TestGateway.Admin.Token}\r\nContent-Type: application/json\r\n";
        CallerBudget room = (CallerBudget)gateway.Services.GetService(typeof(CallerBudget))!;
        // A share small enough that callers can exhaust the budget.
        long all = new GatewayLimits().BlockBytesMax, share = all / 32;
        for (long taken = 0; taken < all; taken += share) Assert.True(room.TryTake(new Caller((int)(taken / share)), share));

        string[] slow = await Task.WhenAll(
            AskAsync(gateway, "GET /v1/status HTTP/1.1\r\nHost: local"),
            AskAsync(counting, $"POST /v1/ranges HTTP/1.1\r\n{head}Content-Length: 900\r\n\r\n{{"),
            AskAsync(gateway, $"GET /v1/chains/{TestGateway.ChainName}/blocks/1 HTTP/1.1\r\n{head}\r\n"));
        Assert.Equal(["HTTP/1.1 408", "HTTP/1.1 408", "HTTP/1.1 504"], slow);
        Assert.Equal(
            "HTTP/1.1 431",
            await AskAsync(counting, $"GET /v1/status HTTP/1.1\r\nHost: localhost\r\nX: {new string('x', 20_000)}\r\n\r\n"));

        string counted = await CountedAsync(counting);
        Assert.Equal("BodyTimeout 1 HeaderBytesMax 1 HeaderTimeout 1 RequestTimeout 1", counted);

        // Connect until the limit is exceeded. Earlier connections may still be closing, so the number needed varies.
        List<TcpClient> peers = [];
        await SiloWorld.UntilAsync(
            async () =>
            {
                try
                {
                    peers.Add(await ConnectAsync(gateway));
                }
                catch (SocketException)
                {
                    // The connection was closed before the OS reported it as established.
                }

                return (counted = await CountedAsync(counting)).Contains("ConnectionsMax", StringComparison.Ordinal);
            },
            () => counted);
        Assert.InRange(peers.Count, 1, 64);
        Assert.StartsWith("BodyTimeout 1 ConnectionsMax ", counted, StringComparison.Ordinal);
        peers.ForEach(static c => c.Dispose());
    }

    /// <summary>Returns each limit with its hit count, sorted by name.</summary>
    private static async Task<string> CountedAsync(TestGateway gateway) =>
        string.Join(' ', Line().Matches(await gateway.Client.GetStringAsync("/metrics", Token))
            .Select(static m => $"{m.Groups[1].Value} {m.Groups[2].Value}").Order(StringComparer.Ordinal));

    private static async Task<TcpClient> ConnectAsync(TestGateway gateway)
    {
        TcpClient client = new();
        await client.ConnectAsync(gateway.Address.Host, gateway.Address.Port, Token);
        return client;
    }

    /// <summary>
    /// Sends raw bytes. Returns the response's protocol and status, or an empty string if the connection closes without one.
    /// </summary>
    private static async Task<string> AskAsync(TestGateway gateway, string request)
    {
        byte[] start = new byte["HTTP/1.1 200".Length];
        try
        {
            using TcpClient client = await ConnectAsync(gateway);
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request), Token);
            int read = await client.GetStream().ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, Token)
                .AsTask().WaitAsync(TestTime.Max, Token);
            return Encoding.ASCII.GetString(start, 0, read);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return "";
        }
    }

    [GeneratedRegex("^opsync_gateway_limit_refusals_total\\{limit=\"(\\w+)\"\\} (\\d+)$", RegexOptions.Multiline)]
    private static partial Regex Line();
}
