using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Output;

/// <c>--json</c> prints a service's response verbatim. The gateway tests verify the recorded responses.
public sealed partial class PrintedAnswersTests : IAsyncLifetime
{
    private const string Peer = "16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR";
    private const string Range = "7735701-0192f0a1b2c37d4e8f90a1b2c3d4e5f";

    private readonly Dictionary<string, (int Status, string Body)> _answers = [];
    private WebApplication _gateway = null!;
    private string _posted = "";
    private string? _query;

    public async ValueTask InitializeAsync()
    {
        string[] lines = await File.ReadAllLinesAsync(RepositoryRoot.Combine("tests", "Vectors", "rest", "answers.txt"));
        for (int i = 0; Request().Match(lines[i]) is { Success: true } request; i += 2)
            _answers[request.Groups[1].Value] = (int.Parse(request.Groups[2].ValueSpan), lines[i + 1]);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _gateway = builder.Build();
        _gateway.Run(AnswerAsync);
        await _gateway.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _gateway.StopAsync(CancellationToken.None);
        await _gateway.DisposeAsync();
    }

    [Theory]
    [InlineData("GET /v1/status", "status")]
    [InlineData("GET /v1/ranges", "ranges", "list")]
    [InlineData("GET /v1/ranges", "ranges")]
    [InlineData($"GET /v1/ranges/{Range}6", "ranges", "show", $"{Range}6")]
    [InlineData($"GET /v1/ranges/{Range}7", "ranges", "watch", $"{Range}7")]
    [InlineData($"POST /v1/ranges/{Range}6/pause", "ranges", "pause", $"{Range}6")]
    [InlineData($"DELETE /v1/ranges/{Range}6", "ranges", "cancel", $"{Range}6")]
    [InlineData("GET /v1/chains/samples/anchors", "anchors", "--chain", "samples")]
    [InlineData("GET /v1/streams", "streams")]
    [InlineData("GET /v1/peers", "peers", "list")]
    [InlineData("GET /v1/peers", "peers")]
    [InlineData($"GET /v1/peers/{Peer}", "peers", "show", "16Uiu2HAm26wE")]
    [InlineData($"GET /v1/peers/{Peer}", "peers", "show", Peer)]
    [InlineData($"POST /v1/peers/{Peer}/block", "peers", "block", Peer)]
    [InlineData($"POST /v1/peers/{Peer}/block", "peers", "block", "16Uiu2HAm26wE")]
    [InlineData("GET /v1/blocked", "peers", "blocked")]
    [InlineData("POST /v1/blocked", "peers", "block", "192.0.2.7")]
    [InlineData("GET /v1/nodes", "nodes", "list")]
    [InlineData("GET /v1/nodes", "nodes")]
    [InlineData("GET /v1/nodes/engine-1", "nodes", "show", "engine-1")]
    [InlineData("POST /v1/nodes", "nodes", "add", "node-2", "--chain", "samples", "--op-node", "http://10.0.0.2:9545")]
    [InlineData("POST /v1/nodes", "nodes", "add", "node-2", "--op-node", "http://10.0.0.2:9545")]
    public async Task Service_JSON_response_is_printed_verbatim(string request, params string[] command)
    {
        Opsync.Result result = await Opsync.RunAsync([.. command, "--json", "--gateway", _gateway.Urls.Single()]);

        // The CLI escapes '+' and the gateway does not. The strings are equivalent.
        string expected = _answers[request].Body.Replace(" + ", " \\u002B ", StringComparison.Ordinal);
        Assert.Equal(expected, result.ExpectExit(0).Output.TrimEnd());
    }

    [Theory]
    [InlineData("matches 2 ids", 2, "ranges", "show", "7735701-0192")]
    [InlineData("Chain 'a;b' is not here; 'opsync status' lists the chains.", 2, "ranges", "--chain", "nowhere")]
    [InlineData("Chain 'a;b' is none; 'opsync status' lists the chains.", 2, "peers", "--chain", "nowhere")]
    [InlineData("192.0.2.7 is not blocked; 'opsync peers blocked' shows the blocklist.", 1, "peers", "unblock", "192.0.2.7")]
    [InlineData("No such thing", 1, "nodes", "show", "engine")]   // node names are not matched by prefix
    [InlineData("first 9 is above last 8", 2, "sync", "--network", "samples", "--first", "9", "--last", "8")]
    public async Task Gateway_errors_are_rephrased_for_the_command_line(
        string expected, int exitCode, params string[] command)
    {
        Opsync.Result result = await Opsync.RunAsync([.. command, "--gateway", _gateway.Urls.Single()]);
        Assert.Contains(expected, result.ExpectExit(exitCode).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 3)]
    public async Task Pause_exits_with_3_only_if_the_other_instance_has_not_confirmed_it(bool? isConfirmed, int exitCode)
    {
        JsonNode node = JsonNode.Parse(_answers["GET /v1/nodes/engine-1"].Body)!;
        if (isConfirmed is not null) node["pauseConfirmed"] = isConfirmed;
        _answers["POST /v1/nodes/engine-1/pause"] = (200, node.ToJsonString());
        _answers["POST /v1/fleet/pause"] = (200, $$"""{"items":[{{node.ToJsonString()}}]}""");
        string url = _gateway.Urls.Single();

        (await Opsync.RunAsync("nodes", "pause", "engine-1", "--gateway", url)).ExpectExit(exitCode);
        (await Opsync.RunAsync("nodes", "pause", "--all", "--for", "1h", "--gateway", url)).ExpectExit(exitCode);
    }

    [Fact]
    public async Task Ranges_cancel_reports_a_withdrawal_and_ends_the_range_with_force()
    {
        string request = $"DELETE /v1/ranges/{Range}6";
        string[] cancel = ["ranges", "cancel", $"{Range}6", "--gateway", _gateway.Urls.Single()];
        Assert.Contains("You have withdrawn", (await Opsync.RunAsync(cancel)).ExpectExit(0).Error, StringComparison.Ordinal);

        _answers[request] = (200, _answers[request].Body.Replace("\"withdrawn\"", "\"ended\"", StringComparison.Ordinal));
        Assert.Empty((await Opsync.RunAsync([.. cancel, "--force"])).ExpectExit(0).Error);
        Assert.Equal("?force=true", _query);
    }

    [Fact]
    public async Task Complete_range_is_printed_with_the_advice_on_how_to_read_it()
    {
        JsonNode range = JsonNode.Parse(_answers[$"GET /v1/ranges/{Range}7"].Body)!;
        range["advice"] = "Pass range=ID.";
        _answers[$"GET /v1/ranges/{Range}7"] = (200, range.ToJsonString());

        Opsync.Result result = await Opsync.RunAsync("ranges", "watch", $"{Range}7", "--gateway", _gateway.Urls.Single());

        Assert.Contains("Pass range=ID.", result.ExpectExit(0).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Streams_lists_the_fastest_first_marks_a_stale_one_and_ends_one()
    {
        const string id = "0192f0a1b2c37d4e8f90a1b2c3d4e5f6";
        string url = _gateway.Urls.Single();

        string[] lines = (await Opsync.RunAsync("streams", "--gateway", url)).ExpectExit(0).Output.Split('\n');

        Assert.Matches($@"^{id} +indexer +samples +gateway-1 +301 +900 +12\.5 +1\.6 +The caller has not read", lines[1]);
        Assert.Matches(@"\(none\) .* - +- +Unknown: its gateway has not reported for 12 s", lines[2]);
        Opsync.Result ended = await Opsync.RunAsync("streams", "end", id, "--gateway", url);
        Assert.Equal($"Ended: {id}", ended.ExpectExit(0).Output.TrimEnd());
    }

    [Fact]
    public async Task Anchors_lists_and_withdraws_those_of_the_only_chain()
    {
        string url = _gateway.Urls.Single();
        _answers["GET /v1/chains/7735701/anchors"] = _answers["GET /v1/chains/samples/anchors"];
        _answers["DELETE /v1/chains/7735701/anchors/4"] = (204, "");

        string[] lines = (await Opsync.RunAsync("anchors", "--gateway", url)).ExpectExit(0).Output.Split('\n');
        Opsync.Result withdrawn = await Opsync.RunAsync("anchors", "withdraw", "4", "--gateway", url);

        Assert.Matches(@"^ *9 +finalized +0x[0-9a-f]{64}", lines[1]);
        Assert.Equal("Withdrawn: 4", withdrawn.ExpectExit(0).Output.TrimEnd());
    }

    [Fact]
    public async Task Nodes_add_sends_the_driver_flag_to_the_service()
    {
        string url = _gateway.Urls.Single();
        (await Opsync.RunAsync("nodes", "add", "node-2", "--engine", url, "--driver", "opsync", "--gateway", url)).ExpectExit(0);
        Assert.Equal("opsync", JsonElement.Parse(_posted).GetProperty("driver").GetString());
    }

    [Fact]
    public async Task Nodes_add_shows_that_a_sole_driver_has_only_one_gossip_peer()
    {
        JsonNode status = JsonNode.Parse(_answers["GET /v1/status"].Body)!;
        status["verdict"] = JsonNode.Parse("""
            {"ok":true,"text":"Healthy.","count":0,"troubles":[{"id":1,"code":"gossipSinglePeer","level":"notice",
            "chainId":7735701,"text":"One peer.","advice":"Add another.","began":"2026-12-01T00:00:00Z"}]}
            """);
        _answers["GET /v1/status"] = (200, status.ToJsonString());
        string url = _gateway.Urls.Single();

        Opsync.Result result =
            await Opsync.RunAsync("nodes", "add", "node-2", "--engine", url, "--driver", "opsync", "--gateway", url);

        Assert.Contains("One peer. Add another.", result.ExpectExit(0).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nodes_add_does_not_erase_the_secret_on_a_service_without_the_patch_route()
    {
        string url = _gateway.Urls.Single();
        string stored = _answers["POST /v1/nodes"].Body.Replace("opNode", "engine", StringComparison.Ordinal);
        _answers["GET /v1/nodes/stored"] = (200, stored);

        Opsync.Result result = await Opsync.RunAsync("nodes", "add", "stored", "--engine", url, "--gateway", url);

        Assert.Contains("Repeat --engine, --jwt-secret", result.ExpectExit(2).Error, StringComparison.Ordinal);
        Assert.Empty(_posted);
    }

    /// <summary>Returns the recorded response, or the gateway's error response if there is none.</summary>
    private (int Status, string Body) Answer(HttpRequest request) =>
        request.Query["chain"] == "nowhere" ? Problem(404, "no-such-chain", request.Path.Value == "/v1/peers"
            ? "Chain 'a;b' is none." : "Chain 'a;b' is not here; look at /v1/chains.")
        : request.Method == "DELETE" && request.Path.Value == "/v1/blocked"
            ? Problem(404, "not-blocked", "192.0.2.7 is not blocked; /v1/blocked knows more.")
        : request is { Method: "POST", Path.Value: "/v1/ranges" } ? Problem(400, "bad-range", "first 9 is above last 8.")
        : _answers.TryGetValue($"{request.Method} {request.Path}", out (int, string) answer) ? answer
        : Problem(404, "no-such-thing", "No such thing.");

    private static (int Status, string Body) Problem(int status, string code, string detail) =>
        (status, JsonSerializer.Serialize(new { type = "", title = "", status, code, detail }));

    private async Task AnswerAsync(HttpContext context)
    {
        _query = context.Request.QueryString.Value;
        using StreamReader reader = new(context.Request.Body);
        if (context.Request.Method == "POST") _posted = await reader.ReadToEndAsync(context.RequestAborted);
        (context.Response.StatusCode, string body) = Answer(context.Request);
        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(body);
    }

    [GeneratedRegex("^([A-Z]+ .+) ([0-9]+)$")]
    private static partial Regex Request();
}
