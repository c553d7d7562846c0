using System.Buffers.Binary;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming;

/// <summary>The HTTP form of the stream of records. The simulation of callers covers its decisions.</summary>
public sealed class ChainStreamTests
{
    private const string Route = "/v1/chains/samples/stream";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Stored_blocks_are_records_in_the_formats_of_single_blocks_and_the_last_record_is_end()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 10);

        foreach (string format in (string[])["json", "header"])
        {
            JsonNode[] records = await ReadAllAsync(gateway.Client, $"from=9&to=10&format={format}");

            Assert.Equal(["block", "block", "end"], records.Select(TypeOf));
            JsonNode single = await gateway.GetAsync($"/v1/chains/samples/blocks/9?format={format}");
            Assert.True(JsonNode.DeepEquals(single, records[0]["block"]));
            Assert.Equal($$"""{"type":"end","number":10,"hash":"{{TestChain.Right.HashAt(10)}}"}""", records[2].ToJsonString());
        }

        byte[] frames = await gateway.Client.GetByteArrayAsync($"{Route}?from=10&to=10&format=ssz", Token);
        byte[] payload = await gateway.Client.GetByteArrayAsync("/v1/chains/samples/blocks/10?format=ssz", Token);
        Assert.Equal((0, 8 + payload.Length), (frames[0], BinaryPrimitives.ReadInt32LittleEndian(frames.AsSpan(1))));
        Assert.Equal(10UL, BinaryPrimitives.ReadUInt64LittleEndian(frames.AsSpan(5)));
        Assert.Equal(payload, frames[13..(13 + payload.Length)]);
        byte[] end = frames[(13 + payload.Length)..];
        Assert.Equal((1, end.Length - 5), (end[0], BinaryPrimitives.ReadInt32LittleEndian(end.AsSpan(1))));
        Assert.Equal("end", TypeOf(JsonNode.Parse(end.AsSpan(5))!));

        JsonNode[] tagged = await ReadAllAsync(gateway.Client, "from=unsafe&to=unsafe");
        Assert.Equal("""{"type":"progress","next":10,"to":10,"head":"unsafe","waitsFor":null}""", tagged[0].ToJsonString());
        Assert.Equal(["end"], (await ReadAllAsync(gateway.Client, "from=11&to=10")).Select(TypeOf));
        JsonNode problem = await gateway.GetAsync($"{Route}?from=6&parent=0x{new string('1', 64)}", HttpStatusCode.Conflict);
        Assert.Equal("unknown-parent", (string?)problem["code"]);
    }

    [Theory]
    [InlineData("to=5", "bad-request")]
    [InlineData("from=-1", "bad-range")]
    [InlineData("from=newest", "bad-range")]
    [InlineData("from=7&to=5", "bad-range")]
    [InlineData("from=1&to=18446744073709551615", "bad-range")]
    [InlineData("from=1&head=newest", "bad-head")]
    [InlineData("from=1&format=wire", "bad-format")]
    [InlineData("from=1&include=", "bad-include")]
    [InlineData("from=1&include=logs,traces", "bad-include")]
    [InlineData("from=1&include=heads&include=transactions&format=ssz", "bad-include")]
    [InlineData("from=1&include=receipts&topic0=HASH", "bad-filter")]
    [InlineData("from=1&include=logs&address=", "bad-filter")]
    [InlineData("from=1&include=logs&address=HASH", "bad-filter")]
    [InlineData("from=1&include=logs&topic3=HASH,0x12", "bad-filter")]
    [InlineData("from=1&include=logs&topic1=HASH&topic1=", "bad-filter")]
    [InlineData("from=1&parent=0x12", "bad-hash")]
    [InlineData("from=0&parent=HASH", "bad-parent")]
    [InlineData("from=safe&parent=HASH", "bad-parent")]
    public async Task Invalid_parameters_are_rejected(string query, string code)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        query = query.Replace("HASH", TestChain.Right.HashAt(1).ToString(), StringComparison.Ordinal);

        Assert.Equal(code, (string?)(await gateway.GetAsync($"{Route}?{query}", HttpStatusCode.BadRequest))["code"]);
    }

    [Fact]
    public async Task Missing_blocks_are_fetched_with_the_scope_stream_and_are_an_error_for_a_reader_and_for_a_download()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(281, 290);
        using HttpClient reader = gateway.NewClient(TestGateway.Reader), streamer = gateway.NewClient(TestGateway.Streamer);

        JsonNode refusal =
            await TestGateway.ReadAsync(await reader.GetAsync($"{Route}?from=241", Token), HttpStatusCode.Forbidden);
        Assert.Contains("scope stream", (string)refusal["detail"]!, StringComparison.Ordinal);
        JsonNode hint = await gateway.GetAsync("/v1/chains/samples/blocks?from=241", HttpStatusCode.NotFound);
        Assert.Contains($"{Route}?from=241", (string)hint["detail"]!, StringComparison.Ordinal);

        JsonNode[] records = await ReadAllAsync(streamer, "from=241&to=290&format=header");

        Assert.Equal(Enumerable.Range(241, 50), records.Where(IsBlock).Select(static r => (int)r["block"]!["number"]!));
        Assert.Equal("end", TypeOf(records[^1]));
        await TestGateway.ReadAsync(await streamer.PostAsync("/v1/ranges/1-1/pause", null, Token), HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task Follower_gets_a_reorg_record_is_counted_in_the_status_and_gets_an_error_when_the_gateway_stops()
    {
        FakeChainTip tip = new();
        tip.Grow(298, 301);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over);
        using StreamReader lines = new(await gateway.Client.GetStreamAsync($"{Route}?from=301&format=header", Token));
        Assert.Equal(301, (int)(await NextAsync())["block"]!["number"]!);
        await TestTime.UntilAsync(
            async () => (await gateway.GetAsync("/v1/chains"))["items"]![0]!["openStreams"], static count => (int?)count == 1);

        tip.Reorganise(300, 300);

        Assert.Equal(
            $$"""{"type":"reorg","number":299,"hash":"{{TestChain.Right.HashAt(299)}}"}""", (await NextAsync()).ToJsonString());
        Assert.Equal(TestChain.Fork.HashAt(300).ToString(), (string?)(await NextAsync())["block"]!["hash"]);
        gateway.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        Assert.True((bool)(await NextAsync())["problem"]!["retry"]!);
        Assert.Null(await lines.ReadLineAsync(Token));

        async Task<JsonNode> NextAsync()
        {
            JsonNode record = JsonNode.Parse((await lines.ReadLineAsync(Token))!)!;
            return TypeOf(record) == "progress" ? await NextAsync() : record;
        }
    }

    [Fact]
    public async Task Stream_sends_progress_while_a_grain_does_not_respond_and_an_error_when_the_call_fails()
    {
        FakeTime time = new();
        TaskCompletionSource<HeadsReport> report = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, _) => report.Task);
        await using TestGateway gateway = await TestGateway.OpenAsync(
            time: time, sharesSilo: true,
            grains: inner => StubProxy.Over(inner, (method, _) => method.ReturnType == typeof(IHeadGrain) ? heads : null));

        Task<(StreamReader Lines, JsonNode Record)> reading = ReadUntilReasonAsync();
        await TestTime.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(2));
                return Task.FromResult(reading.IsCompleted);
            },
            static hasReason => hasReason);
        report.SetException(new TimeoutException());

        using StreamReader lines = (await reading).Lines;
        Assert.Equal("A silo or the database has not responded yet.", (string?)(await reading).Record["waitsFor"]);
        Assert.Equal("unavailable", (string?)Parse(await lines.ReadToEndAsync(Token))[^1]["problem"]!["code"]);

        // The first record has no reason if the clock advanced before the stream began to wait.
        async Task<(StreamReader, JsonNode)> ReadUntilReasonAsync()
        {
            StreamReader reader = new(await gateway.Client.GetStreamAsync($"{Route}?from=5", Token));
            while (true)
            {
                JsonNode record = JsonNode.Parse((await reader.ReadLineAsync(Token))!)!;
                Assert.Equal(("progress", 5), (TypeOf(record), (int)record["next"]!));
                if (record["waitsFor"] is not null) return (reader, record);
            }
        }
    }

    private static async Task<JsonNode[]> ReadAllAsync(HttpClient client, string query) =>
        Parse(await client.GetStringAsync($"{Route}?{query}", Token));

    private static JsonNode[] Parse(string lines) =>
        [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!)];

    private static string TypeOf(JsonNode record) => (string)record["type"]!;

    private static bool IsBlock(JsonNode record) => TypeOf(record) == "block";
}
