using System.Net;
using System.Text;
using OpSync.Cluster.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>Runs the guide's indexer and its DuckDB command through the failures that the sample cluster does not have.</summary>
[Long]
public sealed class GuideIndexerTests : IDisposable
{
    private const string Reorg = """{"type":"reorg","number":1,"hash":"a1"}""";
    private const string End = """{"type":"end","number":2,"hash":"a2"}""";
    private const string NoReceipts = """{"code":"no-receipts","detail":"No endpoint has the receipts.","retry":false}""";

    private readonly TempDirectory _temp = new();
    private readonly string _address = $"127.0.0.1:{FreePort.Find()}";
    private readonly HttpListener _gateway = new();

    public GuideIndexerTests()
    {
        _gateway.Prefixes.Add($"http://{_address}/");
        _gateway.Start();
    }

    public static TheoryData<int, string, string> IncompleteStreams => new()
    {
        { 200, "", "cut off" },
        { 200, Lines(Block(1, "a"), Block(2, "a")), "cut off" },
        { 200, Lines(Block(1, "a")) + End[..^5], "Malformed JSON" },
        { 200, Lines(Block(1, "a"), Block(2, "b"), Reorg, Block(2, "a"), End), "has a reorg" },
        { 200, Lines(Block(1, "a"), Error(NoReceipts)), "No endpoint has the receipts." },
        { 422, NoReceipts, "No endpoint has the receipts." },
    };

    [Fact]
    public async Task Indexer_keeps_only_canonical_blocks_through_disconnects_reorgs_errors_and_a_restart()
    {
        Skip.UnlessTool("node");
        string code = ClusterGuide.CodeOf("ts");
        Assert.InRange(code.Count('\n'), 1, 30);
        await File.WriteAllTextAsync(_temp["indexer.mts"], code, TestContext.Current.CancellationToken);
        string indexer = $"OPSYNC_TOKEN=secret node indexer.mts 'http://{_address}/stream?include=logs' 1";

        Task<(int ExitCode, string Output)> first = RunAsync(indexer);
        await RespondAsync("from=1", 200, Lines(Block(1, "a"), Block(2, "a"), Block(3, "a")) + Block(4, "a")[..20]);
        await RespondAsync("from=4&parent=a3", 200, Lines(Reorg, Block(2, "b"), Block(3, "b"), Error("""{"retry":true}""")));
        await RespondAsync("from=4&parent=b3", 409, """{"code":"unknown-parent","retry":false}""");
        await RespondAsync("from=3&parent=b2", 200, Lines(Block(3, "c"), Error(NoReceipts)));
        (int exitCode, string output) = await first;
        Assert.Equal(1, exitCode);
        Assert.Contains("No endpoint has the receipts.", output, StringComparison.Ordinal);

        Task<(int ExitCode, string Output)> second = RunAsync(indexer);
        await RespondAsync("from=4&parent=c3", 200, Lines(Block(4, "c"), """{"type":"end","number":4,"hash":"c4"}"""));
        Assert.Equal(0, (await second).ExitCode);

        (_, string stored) = await RunAsync("""
            node -p 'new (require("node:sqlite").DatabaseSync)("logs.sqlite").prepare("SELECT logs FROM blocks").all()
                .map(row => JSON.parse(row.logs)[0].data).join()'
            """);
        Assert.Equal("a1,b2,c3,c4\n", stored);
    }

    [Theory]
    [MemberData(nameof(IncompleteStreams))]
    public async Task DuckDB_command_fails_and_creates_no_table_if_the_stream_is_incomplete(int status, string body, string error)
    {
        Skip.UnlessTool("curl");
        Skip.UnlessTool("duckdb");
        string command = ClusterGuide.Steps.Single(static s => s.Command.Contains("duckdb", StringComparison.Ordinal)).Command;

        Task<(int ExitCode, string Output)> load =
            RunAsync(command.Replace("127.0.0.1:8645", _address, StringComparison.Ordinal));
        Respond(await _gateway.AcceptAsync().WaitAsync(TestTime.Max), status, body);

        (int exitCode, string output) = await load;
        Assert.NotEqual(0, exitCode);
        Assert.Contains(error, output, StringComparison.Ordinal);
        Assert.Equal((0, "0\n"), await RunAsync("duckdb -csv -noheader day.duckdb 'SELECT count(*) FROM duckdb_tables()'"));
    }

    public void Dispose()
    {
        _gateway.Close();
        _temp.Dispose();
    }

    /// <summary>Returns a block of a branch. Its hash, which is also its log's data, is the branch and the height.</summary>
    private static string Block(int number, string branch) => $$"""
        {"type":"block","block":{"number":{{number}},"hash":"{{branch}}{{number}}"},"logs":[{"data":"{{branch}}{{number}}"}]}
        """;

    private static string Error(string problem) => $$"""{"type":"error","problem":{{problem}}}""";

    private static string Lines(params string[] records) => string.Concat(records.Select(static record => $"{record}\n"));

    private static void Respond(HttpListenerContext context, int status, string body)
    {
        context.Response.StatusCode = status;
        context.Response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
    }

    /// <summary>Checks where the indexer's next request resumes, and responds to it.</summary>
    private async Task RespondAsync(string position, int status, string body)
    {
        HttpListenerContext context = await _gateway.AcceptAsync().WaitAsync(TestTime.Max);
        Assert.Equal($"/stream?include=logs&{position}", context.Request.RawUrl);
        Assert.Equal("Bearer secret", context.Request.Headers["Authorization"]);
        Respond(context, status, body);
    }

    /// <summary>The timeout ends an indexer that would otherwise reconnect forever after a failed test.</summary>
    private Task<(int ExitCode, string Output)> RunAsync(string command) => JsEnvironment.RunAsync(
        "timeout", [$"{(int)TestTime.Max.TotalSeconds}", "env", "no_proxy=127.0.0.1", "bash", "-c", command], _temp.Path);
}
