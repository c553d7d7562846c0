using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Gateway.Json;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Lifecycle;

/// <summary>Commands that call a gateway, including when the address serves something else.</summary>
public sealed class RemoteTests : IDisposable
{
    private const string Status = """
        {"version":"9.9.9","now":"2030-01-01T00:00:00Z","uptimeSeconds":1,"anonymous":"all","chains":[],"nodes":[],"news":{"of":"later"}}
        """;

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Gateway_URL_may_have_a_path_prefix_and_unknown_response_fields_are_tolerated()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Task<string> asked = AnswerAsync(listener, Status);

        Opsync.Result result = await Opsync.RunAsync(
            "status", "--gateway", $"http://{listener.LocalEndpoint}/ops/sync", "--json");

        Assert.Equal("9.9.9", (string)result.ExpectExit(0).Json["version"]!);
        Assert.StartsWith("GET /ops/sync/v1/status ", await asked, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Interrupted_ranges_watch_reports_that_the_range_keeps_syncing_on_the_service()
    {
        const string range = """
            {"id":"10-7","chainId":10,"first":1,"last":9,"state":"running","stored":0,"total":9,"bytes":0,"cursor":9,"inFlight":0,
            "quarantined":0,"stall":null,"blocksPerSecond":0,"bytesPerSecond":0,"timeLeft":{"lowSeconds":null,"highSeconds":null,
            "unknown":""},"shares":[],"deadline":null,"priority":0,"missing":[],"contradictions":[]}
            """;
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Task<string> asked = AnswerAsync(listener, range);
        using Process watch = Opsync.Start("ranges", "watch", "10-7", "--gateway", $"http://{listener.LocalEndpoint}");
        Task<string> error = watch.StandardError.ReadToEndAsync(Token);
        await asked;
        // The second request shows that the watch has started.
        using TcpClient next = await listener.AcceptTcpClientAsync(Token);

        await Opsync.SignalAsync(watch, PosixSignal.SIGTERM);   // like Ctrl+C, which a background process may ignore

        Assert.Contains("The range continues at ", await error, StringComparison.Ordinal);
        Assert.Contains("'opsync ranges watch 10-7'", await error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Gateway_client_rejects_an_endless_response_as_too_large()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Task answering = AnswerForEverAsync();
        using (GatewayClient client = new(new Uri($"http://{listener.LocalEndpoint}"), token: null))
        {
            RemoteException e = await Assert.ThrowsAsync<RemoteException>(
                () => client.GetAsync<StatusJson>("/v1/status", Token));
            Assert.Contains("its response is too large", e.Message, StringComparison.Ordinal);
        }

        await answering;

        async Task AnswerForEverAsync()
        {
            using TcpClient asking = await listener.AcceptTcpClientAsync(Token);
            NetworkStream stream = asking.GetStream();
            await stream.WriteAsync("HTTP/1.1 200 OK\r\n\r\n"u8.ToArray(), Token);
            try
            {
                while (true) await stream.WriteAsync(new byte[1 << 16], Token);
            }
            catch (IOException)
            {
                // The client closed the connection.
            }
        }
    }

    [Fact]
    public async Task Watch_reports_an_unreachable_service_and_keeps_retrying_until_canceled()
    {
        using CapturedConsole console = new();
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        using GatewayClient client = new(new Uri("http://127.0.0.1:1"), token: null);
        using LiveLine live = new();

        Task<StatusJson> watching = client.WatchAsync<StatusJson>("/v1/status", live, stop.Token);
        await TestTime.UntilAsync(() => Task.FromResult(console.Error), static e => e.Length > 0, static e => e);
        await stop.CancelAsync();

        Assert.Contains("The service at http://127.0.0.1:1/ is not responding: ", console.Error, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watching);
    }

    [Long]
    [Fact]
    public async Task Sync_uses_OPSYNC_GATEWAY_unless_a_data_directory_is_specified()
    {
        string[] service = ["env", "OPSYNC_GATEWAY=http://127.0.0.1:1"];
        string[] sync = ["sync", "--network", "op-mainnet", "--first", "109279674"];

        Opsync.Result there = await Opsync.RunBehindAsync(service, sync);
        Assert.Contains("Cannot reach the gateway", there.ExpectExit(1).Error, StringComparison.Ordinal);
        Assert.Contains(
            "No block source specified. Use --peer",
            (await Opsync.RunBehindAsync(service, [.. sync, "--data-dir", _temp["data"]])).ExpectExit(2).Error,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_that_is_not_a_gateway_is_reported_without_a_stack_trace()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Task<string> asked = AnswerAsync(listener, "<html>");

        Opsync.Result result = (await Opsync.RunAsync("status", "--gateway", $"http://{listener.LocalEndpoint}")).ExpectExit(1);

        Assert.Contains("is not an OpSync gateway", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", result.Error, StringComparison.Ordinal);
        await asked;
    }

    [Fact]
    public async Task Token_from_a_UTF_16_file_with_CRLF_is_sent_as_a_plain_bearer_token()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Task<string> asked = AnswerAsync(listener, Status);
        await File.WriteAllTextAsync(_temp["token"], "abc-DEF\r\n", Encoding.Unicode, Token);

        (await Opsync.RunAsync("status", "--gateway", $"http://{listener.LocalEndpoint}", "--token-file", _temp["token"]))
            .ExpectExit(0);

        Assert.Contains("Authorization: Bearer abc-DEF\n", (await asked).ReplaceLineEndings("\n"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Cannot reach the gateway at http://127.0.0.1:1/", 1, "status", "--gateway", "http://127.0.0.1:1")]
    [InlineData("--timeout -5", 2, "ranges", "watch", "x", "--timeout", "-5")]
    public async Task Unreachable_gateway_exits_with_1_and_a_negative_timeout_with_2(
        string expected, int exitCode, params string[] arguments) =>
        Assert.Contains(expected, (await Opsync.RunAsync(arguments)).ExpectExit(exitCode).Error, StringComparison.Ordinal);

    [Theory]
    [InlineData("two\nlines", "Invalid token")]
    [InlineData(" \n", "is empty")]
    public async Task Malformed_token_is_rejected_with_the_reason(string token, string expected)
    {
        await File.WriteAllTextAsync(_temp["token"], token, Token);
        Opsync.Result result = await Opsync.RunAsync("status", "--gateway", "http://127.0.0.1:1", "--token-file", _temp["token"]);
        Assert.Contains(expected, result.ExpectExit(2).Error, StringComparison.Ordinal);
    }

    /// <summary>Responds to one request with status 200. Returns the request line and headers.</summary>
    private static async Task<string> AnswerAsync(TcpListener listener, string body)
    {
        using TcpClient client = await listener.AcceptTcpClientAsync(Token);
        using StreamReader reader = new(client.GetStream(), Encoding.ASCII, leaveOpen: true);
        StringBuilder head = new();
        while (await reader.ReadLineAsync(Token) is { Length: > 0 } line) head.AppendLine(line);

        await client.GetStream().WriteAsync(
            Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {body.Length}\r\nConnection: close\r\n\r\n{body}"),
            Token);
        return head.ToString();
    }
}
