using System.Net;
using System.Text;
using System.Text.Json;
using OpSync.Cli.Streaming;
using OpSync.Client;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Streaming;

/// <summary>The arguments, request and output of <c>opsync stream</c>.</summary>
public sealed class StreamCommandTests
{
    private const string Hash = "0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83";
    private const string Contract = "0x4200000000000000000000000000000000000006";

    [Theory]
    [InlineData("Invalid --from 'newest'", "--from", "newest")]
    [InlineData("Invalid --to '2026-02-30'", "--from", "1", "--to", "2026-02-30")]
    [InlineData("Invalid --include 'traces'", "--from", "1", "--include", "logs,traces")]
    [InlineData("Invalid --address ''", "--from", "1", "--include", "logs", "--address", "")]
    [InlineData("Invalid --topic2 '0x12'", "--from", "1", "--include", "logs", "--topic2", "0x12")]
    [InlineData("--topic0 filters logs. Add --include logs", "--from", "1", "--include", "receipts", "--topic0", Hash)]
    [InlineData("cannot be combined with --from 2026-01-31", "--from", "2026-01-31", "--parent", Hash)]
    [InlineData("Invalid --parent '0x12'", "--from", "1", "--parent", "0x12")]
    [InlineData("cannot be combined with --from safe", "--from", "safe", "--parent", Hash)]
    public async Task Invalid_argument_is_a_usage_error(string expected, params string[] arguments) =>
        Assert.Contains(
            expected, (await Opsync.RunAsync(["stream", .. arguments])).ExpectExit(2).Error, StringComparison.Ordinal);

    [Fact]
    public async Task Request_has_the_flags_and_the_token_and_a_permanent_error_ends_the_command()
    {
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["token"], "token-of-a-caller");
        string url = $"http://127.0.0.1:{FreePort.Find()}/";
        using HttpListener gateway = new() { Prefixes = { url } };
        gateway.Start();

        Task<Opsync.Result> command = Opsync.RunAsync(
            "stream", "--gateway", url, "--token-file", temp["token"], "--chain", "a", "--from", "5", "--to", "safe",
            "--parent", Hash, "--head", "finalized", "--format", "header");
        HttpListenerContext call = await gateway.AcceptAsync().WaitAsync(TestTime.Max);
        call.Response.StatusCode = 422;
        call.Response.Close("""{"status":422,"code":"no-anchor","detail":"Add a source.","retry":false}"""u8.ToArray(), true);

        Assert.Equal("Add a source.", (await command).ExpectExit(1).Error.Trim());
        Assert.Equal($"/v1/chains/a/stream?from=5&to=safe&parent={Hash}&head=finalized&format=header", call.Request.RawUrl);
        Assert.Equal("Bearer token-of-a-caller", call.Request.Headers["Authorization"]);
    }

    [Theory]
    [InlineData($"from=1200&to=1200&parent={Hash}&head=unsafe&format=json", $"--from 0x4b0 --to 1,200 --parent {Hash}")]
    [InlineData("from=2026-01-31T00:00:00Z&to=unsafe&head=unsafe&format=json", "--from 2026-01-31 --to latest --head latest")]
    [InlineData("from=1&to=2026-02-01T00:00:00Z&format=json", "--from 1 --to 2026-02-01")]
    [InlineData(
        $"from=1&head=unsafe&format=json&include=transactions,receipts,logs,heads&address={Contract}&topic3={Hash},{Hash}",
        $"--from 1 --include heads,logs --include receipts,transactions --address {Contract} --topic3 {Hash} --topic3 {Hash}")]
    public async Task Flags_become_the_query(string query, string flags)
    {
        await using StubGateway gateway = await StubGateway.StartAsync(static _ => StubGateway.NotFound);

        await Opsync.RunAsync(["stream", "--gateway", gateway.Url, "--chain", "a", .. flags.Split(' ')]);

        Assert.Equal([$"GET /v1/chains/a/stream?{query}"], gateway.Requests);
    }

    [Fact]
    public void Parts_and_heads_are_printed_as_the_gateways_records_and_heads_do_not_change_how_to_resume()
    {
        using CapturedConsole console = new();
        using MemoryStream output = new();
        using StreamPrinter printer = new(output);
        BlockLog log = new(Contract, [], default, Hash, 0, 0, JsonElement.Parse("""{"data":"0x"}"""));

        printer.Show(new StreamStatus(5, 9, null, null) { Head = ChainHead.Finalized });
        printer.TryPrint(new BlockEvent(5, "0x5", "0x4", JsonElement.Parse("{}"))
        {
            Transactions = JsonElement.Parse("[1]"),
            Receipts = JsonElement.Parse("[2]"),
            Logs = [log, log],
        });
        printer.TryPrint(new HeadsEvent(new BlockReference(4, "0x4"), null, CaughtUp: true));
        printer.ShowHowToResume();

        Assert.Equal(
            """
            {"type":"block","block":{},"transactions":[1],"receipts":[2],"logs":[{"data":"0x"},{"data":"0x"}]}
            {"type":"heads","safe":{"number":4,"hash":"0x4"},"finalized":null,"caughtUp":true}

            """,
            Encoding.UTF8.GetString(output.ToArray()));
        Assert.Equal("To resume, use --from 6 --parent 0x5 --to 9 --head finalized", console.Error.Trim());
    }

    [Fact]
    public void Each_reason_for_a_wait_is_printed_once_without_a_terminal()
    {
        using CapturedConsole console = new();
        using StreamPrinter printer = new(Stream.Null);
        string[] reasons =
        [
            "The safe head has not reached block 999.",
            "Block 7:0xab12 waited 59 s for 1 peer.",
            "The safe head has not reached block 1,000.",
            "Block 8:0xffc0 waited 1 min 14 s for 2 peers.",
            "The finalized head has not reached block 1,000.",
        ];

        foreach (string reason in reasons) printer.Show(new StreamStatus(5, null, reason, null));

        Assert.Equal([reasons[0], reasons[1], reasons[4]], console.Error.Trim().Split(Environment.NewLine));
    }

    [Fact]
    public void Events_are_printed_as_the_gateways_records()
    {
        using CapturedConsole console = new();
        using MemoryStream output = new();
        using StreamPrinter printer = new(output);

        printer.TryPrint(new BlockEvent(5, "0x5", "0x4", JsonElement.Parse("""{"number":5}""")));
        printer.TryPrint(new ReorgEvent(4, "0x4"));
        printer.ShowHowToResume();

        Assert.Equal(
            """
            {"type":"block","block":{"number":5}}
            {"type":"reorg","number":4,"hash":"0x4"}

            """,
            Encoding.UTF8.GetString(output.ToArray()));
        Assert.Contains("--from 5 --parent 0x4", console.Error, StringComparison.Ordinal);
    }
}
