using System.IO.Pipelines;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming.Listing;

/// <summary>Open streams have a visible owner, can be ended, and do not take what other streams need.</summary>
public sealed class OpenStreamTests
{
    private const string Route = "/v1/chains/samples/stream?format=header";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Stream_is_listed_with_its_owner_and_only_an_administrator_ends_it_without_a_retry(bool isCluster)
    {
        FakeChainTip tip = new();
        tip.Grow(1, 10);
        await using TestGateway gateway =
            await TestGateway.OpenAsync(grains: tip.Over, services: isCluster ? ClusterStreamDirectory.AddTo : null);
        using HttpClient streamer = gateway.NewClient(TestGateway.Streamer), reader = gateway.NewClient(TestGateway.Reader);
        using StreamReader runaway = new(await streamer.GetStreamAsync($"{Route}&from=8", Token));
        using StreamReader other = new(await reader.GetStreamAsync($"{Route}&from=11", Token));
        int bytes = 0;
        for (int i = 0; i < 3; i++) bytes += (await runaway.ReadLineAsync(Token))!.Length + 1;

        JsonNode page = await TestTime.UntilAsync(
            async () => await TestGateway.ReadAsync(await reader.GetAsync("/v1/streams?chain=samples", Token), HttpStatusCode.OK),
            static p => p["items"]!.AsArray().Count(IsWaitingForBlock11) == 2);
        JsonNode listed = page["items"]!.AsArray().Single(static s => (string?)s!["owner"] == "streamer")!;
        Assert.Equal(("samples", 8, 11), ((string?)listed["chain"], (int)listed["from"]!, (int)listed["next"]!));
        Assert.Equal(3, (int)listed["blocks"]!);
        Assert.InRange((int)listed["bytes"]!, bytes, bytes + 16);   // Kestrel includes the framing of the first HTTP chunk
        JsonNode first = await gateway.GetAsync("/v1/streams?limit=1");
        JsonNode second = await gateway.GetAsync($"/v1/streams?limit=1&cursor={(string?)first["next"]}");
        Assert.NotEqual((string?)first["items"]![0]!["id"], (string?)second["items"]![0]!["id"]);
        Assert.Null(second["next"]);

        string path = $"/v1/streams/{(string?)listed["id"]}";
        await TestGateway.ReadAsync(await streamer.DeleteAsync(path, Token), HttpStatusCode.Forbidden);
        await TestTime.UntilAsync(
            async () => (await gateway.Client.DeleteAsync(path, Token)).StatusCode,
            static status => status != HttpStatusCode.ServiceUnavailable);

        JsonNode problem = (await NextAsync(runaway))["problem"]!;
        Assert.Equal(("stream-ended", false), ((string?)problem["code"], (bool)problem["retry"]!));
        Assert.Null(await runaway.ReadLineAsync(Token));
        Assert.Equal("reader", (string?)Assert.Single((await gateway.GetAsync("/v1/streams"))["items"]!.AsArray())!["owner"]);
        await gateway.SendAsync(HttpMethod.Delete, path, null, HttpStatusCode.NotFound);
        tip.Grow(11, 11);
        Assert.Equal(11, (int)(await NextAsync(other))["block"]!["number"]!);

        static bool IsWaitingForBlock11(JsonNode? stream) =>
            (string?)stream!["waitsFor"] == "The unsafe head has not reached block 11.";
    }

    [Fact]
    public async Task Download_is_listed_with_its_delay_and_is_aborted_when_it_is_ended()
    {
        SlowReader payloads = new();
        await using TestGateway gateway = await TestGateway.OpenAsync(payloads: payloads.Over);
        await gateway.FillAsync(1, 10);
        using HttpResponseMessage download = await gateway.Client.GetAsync(
            "/v1/chains/samples/blocks?from=1&to=10", HttpCompletionOption.ResponseHeadersRead, Token);

        JsonNode listed = await TestTime.UntilAsync(
            async () => (await gateway.GetAsync("/v1/streams"))["items"]![0]!, static s => s["waitsFor"] is not null);
        Assert.True((bool)listed["isDownload"]!);
        await gateway.SendAsync(HttpMethod.Delete, $"/v1/streams/{(string?)listed["id"]}", null, HttpStatusCode.NoContent);

        await Assert.ThrowsAsync<HttpRequestException>(() => download.Content.ReadAsStringAsync(Token));
    }

    /// <summary>The caller's budget is one page. The test takes it too, so that the slow stream's page must be cut.</summary>
    [Fact]
    public async Task Stream_in_a_slow_read_does_not_stop_its_tokens_other_streams_and_loses_no_block()
    {
        const int pageBytes = 512 << 10;
        SlowReader payloads = new();
        await using TestGateway gateway = await TestGateway.OpenAsync(
            new GatewayLimits { CallerBlockBytesMax = pageBytes }, payloads: payloads.Over, time: TimeProvider.System);
        await gateway.FillAsync(1, 30);
        Task<string> slow = gateway.Client.GetStringAsync($"{Route}&from=1&to=10", Token);
        await payloads.IsReading.Task.WaitAsync(Token);

        string other = await gateway.Client.GetStringAsync($"{Route}&from=11&to=12", Token);
        Assert.Equal([11, 12], NumbersIn(other));

        CallerBudget budget = gateway.Services.GetRequiredService<CallerBudget>();
        using (await budget.TakeAsync(Caller.OfToken("admin"), pageBytes, Token))
        {
            payloads.MayContinue.SetResult();
            await TestTime.UntilAsync(
                () => gateway.GetAsync("/v1/streams"), static p => p["items"]!.AsArray().Any(static s => (int)s!["next"]! == 2));
        }

        Assert.Equal(Enumerable.Range(1, 10), NumbersIn(await slow));
    }

    [Fact]
    public async Task Stream_whose_caller_stalls_releases_its_chunks_and_continues_without_a_gap()
    {
        FakeTime time = new();
        TaskCompletionSource released = new();
        await using TestGateway gateway = await TestGateway.OpenAsync(time: time, grains: inner => StubProxy.Over(
            inner, (method, _) => method.ReturnType == typeof(IChainGrain) ? Observe(inner.GetChain(TestChain.Id)) : null));
        await gateway.FillAsync(281, 290);
        Pipe body = new(new PipeOptions(pauseWriterThreshold: 2_000, resumeWriterThreshold: 1, useSynchronizationContext: false));
        DefaultHttpContext context = new() { Response = { Body = body.Writer.AsStream() } };
        GatewayChain chain = new(TestGateway.ChainName, TestChain.Right.Spec);
        ChainStreamQuery query = new(TestChain.Id, chain.Spec.Genesis, 271, 290, null, HeadTag.Unsafe) { MayFetch = true };

        Task running = gateway.Services.GetRequiredService<ChainStream>()
            .RunAsync(context, chain, query, BlockFormat.Header, hasTags: false);

        await AdvanceUntilAsync(released.Task);
        using StreamReader lines = new(body.Reader.AsStream());
        Task<string> reading = lines.ReadToEndAsync(Token);
        await AdvanceUntilAsync(running);
        await running;
        await body.Writer.CompleteAsync();
        Assert.Equal(Enumerable.Range(271, 20), NumbersIn(await reading));

        IChainGrain Observe(IChainGrain grain) => StubProxy.Over(grain, (method, _) =>
        {
            if (method.Name == nameof(IChainGrain.ReleaseChunks)) released.TrySetResult();
            return null;
        });

        // Time passes slowly, so that no timeout of the gateway expires while the silo works.
        Task AdvanceUntilAsync(Task task) => TestTime.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(200));
                return Task.FromResult(task.IsCompleted);
            },
            static isCompleted => isCompleted);
    }

    [Fact]
    public void Default_limits_admit_512_streams_and_64_for_each_token_name()
    {
        using CallerMetrics metrics = new();
        StreamSlots slots = new("streams", "StreamsMax", () => new GatewayLimits().Streams, metrics);

        for (int i = 0; i < 512; i++) Assert.Null(slots.TryEnter(Caller.OfToken($"team-{i / 64}")));

        Assert.Equal(429, slots.TryEnter(Caller.OfToken("team-0"))?.Status);
        Assert.Equal(503, slots.TryEnter(Caller.OfToken("team-8"))?.Status);
        slots.Leave(Caller.OfToken("team-0"));
        Assert.Null(slots.TryEnter(Caller.OfToken("team-8")));
    }

    private static int[] NumbersIn(string lines) =>
    [
        .. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!["block"])
            .OfType<JsonNode>().Select(static block => (int)block["number"]!),
    ];

    private static async Task<JsonNode> NextAsync(StreamReader lines)
    {
        JsonNode record = JsonNode.Parse((await lines.ReadLineAsync(Token))!)!;
        return (string?)record["type"] == "progress" ? await NextAsync(lines) : record;
    }

    /// <summary>Delays the pages that begin at block 1.</summary>
    private sealed class SlowReader : IPayloadReader
    {
        private GrainPayloadReader _inner = null!;

        public TaskCompletionSource IsReading { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource MayContinue { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public SlowReader Over(IGrainFactory grains)
        {
            _inner = new GrainPayloadReader(grains);
            return this;
        }

        public async Task<ServedPage> ReadAsync(
            ulong chainId, BlockPageQuery query, bool isPooled, CancellationToken cancellationToken)
        {
            if (query.First == 1 && isPooled)
            {
                IsReading.TrySetResult();
                await MayContinue.Task.WaitAsync(cancellationToken);
            }

            return await _inner.ReadAsync(chainId, query, isPooled, cancellationToken);
        }

        public Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash, CancellationToken cancellationToken) =>
            _inner.GetByHashAsync(chainId, hash, cancellationToken);
    }
}
