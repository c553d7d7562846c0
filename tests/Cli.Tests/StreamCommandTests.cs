using System.Net;
using System.Text;
using System.Text.Json;
using OpSync.Cli.Streaming;
using OpSync.Client;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests;

/// <summary>The arguments, request and output of <c>opsync stream</c>.</summary>
public sealed class StreamCommandTests
{
    private const string Hash = "0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83";

    [Theory]
    [InlineData("Invalid --from 'latest'", "--from", "latest")]
    [InlineData("Invalid --to '0x10'", "--from", "1", "--to", "0x10")]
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
