using OpSync.Cli.Remote;
using OpSync.Client;
using OpSync.Gateway.Problems;
using OpSync.ProcessKit;
using Xunit;

namespace OpSync.Cli.Tests.Remote;

/// <summary>The commands and the .NET client retry after the same responses.</summary>
public sealed class TemporaryErrorTests
{
    private const string CompleteRange = "GET /v1/ranges/7735701-0192f0a1b2c37d4e8f90a1b2c3d4e5f7";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Commands_and_the_client_agree_on_every_error_of_a_gateway_or_a_proxy()
    {
        List<((int Status, string Body) Response, bool IsTemporary)> cases =
            [.. ProblemKinds.All.Select(static k => (StubGateway.Problem(k.Status, k.Code, k.Retry), k.Retry))];
        foreach (string body in (string[])["", "<html>", """{"title":"No backend","detail":"Try later."}"""])
        {
            foreach (int status in (int[])[408, 429, 500, 502, 503, 504, 521, 530]) cases.Add(((status, body), true));
            foreach (int status in (int[])[400, 401, 403, 404, 501, 505]) cases.Add(((status, body), false));
        }

        int current = 0;
        await using StubGateway gateway = await StubGateway.StartAsync(_ => cases[Volatile.Read(ref current)].Response);
        using GatewayClient commands = new(new Uri(gateway.Url), "token");
        using OpSyncClient client = new(new Uri(gateway.Url));
        StreamOptions once = new() { From = 1, RetryTimeout = TimeSpan.Zero };
        for (; current < cases.Count; current++)
        {
            Exception command =
                await Assert.ThrowsAnyAsync<Exception>(() => commands.SendAsync(HttpMethod.Get, "/v1/status", null, Token));
            OpSyncException stream =
                await Assert.ThrowsAsync<OpSyncException>(async () => await client.StreamAsync("a", once).ToListAsync(Token));

            Assert.Equal(cases[current], (cases[current].Response, GatewayClient.IsTemporary(command)));
            Assert.Equal(cases[current], (cases[current].Response, stream.CanRetry));
        }
    }

    [Fact]
    public async Task Sync_continues_after_errors_of_a_proxy_at_its_start_and_while_it_waits()
    {
        Queue<(int, string)> responses = new(
        [
            (500, "<html>"), StubGateway.Recorded("GET /v1/ranges/7735701-0192f0a1b2c37d4e8f90a1b2c3d4e5f6"),
            (521, "<html>"), StubGateway.Recorded(CompleteRange),
        ]);
        await using StubGateway gateway = await StubGateway.StartAsync(_ => responses.Dequeue());

        Opsync.Result result =
            await Opsync.RunAsync("sync", "--gateway", gateway.Url, "--network", "a", "--first", "1", "--last", "8", "--json");

        Assert.Equal(["POST", "POST", "GET", "GET"], gateway.Requests.Select(static r => r.Split(' ')[0]));
        Assert.EndsWith((string)result.Json["id"]!, CompleteRange, StringComparison.Ordinal);
    }
}
