using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming;

/// <summary>A download with 'to' has all its blocks, from one branch, or it fails.</summary>
public sealed class WholeDownloadTests
{
    private const string Blocks = "/v1/chains/samples/blocks";

    private static readonly string[] Formats = ["ssz", "wire", "json", "header"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Download_with_a_missing_block_is_rejected_with_its_height()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 10);
        string id = await gateway.PostRangeAsync(12, 20);
        await gateway.CompleteAsync(id);

        foreach (string format in Formats)
        {
            await AssertMissingAsync($"from=1&to=20&format={format}", 11);
            await AssertMissingAsync($"from=12&to=21&format={format}", 21);
            await AssertMissingAsync($"from=12&to={ulong.MaxValue}&format={format}", 21);
            await gateway.GetAsync($"{Blocks}?from=12&to=21&range={id}&format={format}", HttpStatusCode.BadRequest);
        }

        async Task AssertMissingAsync(string query, int number)
        {
            JsonNode problem = await gateway.GetAsync($"{Blocks}?{query}", HttpStatusCode.NotFound);
            Assert.StartsWith($"Block {number} is not stored", (string)problem["detail"]!, StringComparison.Ordinal);
        }
    }

    /// <summary>The branches share the blocks up to 299, and the first page ends at 301.</summary>
    [Theory]
    [InlineData(false, "to=305")]
    [InlineData(true, "to=305")]
    [InlineData(true, "follow=false")]
    public async Task Download_is_aborted_if_its_blocks_are_pruned_or_reorged_out_after_the_first_page(bool isReorg, string query)
    {
        ChangingReader reader = new(isReorg);
        await using TestGateway gateway = await reader.OpenAsync();

        foreach (string format in Formats)
        {
            await AssertAbortedAsync(format, "identity", HttpVersion.Version11);
            await AssertAbortedAsync(format, "gzip", HttpVersion.Version11);
            await AssertAbortedAsync(format, "zstd", HttpVersion.Version11);

            // By default, nginx sends HTTP/1.0, where a normal close would mark the end of the body.
            await AssertAbortedAsync(format, "identity", HttpVersion.Version10);
        }

        async Task AssertAbortedAsync(string format, string encoding, Version version)
        {
            reader.HasChanged = false;
            using HttpRequestMessage request = new(HttpMethod.Get, $"{Blocks}?from=298&{query}&format={format}");
            request.Version = version;
            request.Headers.AcceptEncoding.ParseAdd(encoding);
            await Assert.ThrowsAsync<HttpRequestException>(() => gateway.Client.SendAsync(request, Token));
            Assert.True(reader.HasChanged);
        }
    }

    [Theory]
    [InlineData("from=1", "from=1&format=ssz")]
    [InlineData("from=1&to=5&format=header", "from=1&to=5&format=header")]
    [InlineData("from=7&format=wire", "from=7&format=ssz")]
    public async Task Download_that_follows_is_refused_with_the_request_for_the_stream(string query, string streamQuery)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();

        using HttpResponseMessage response =
            await gateway.Client.GetAsync($"{Blocks}?{query}&follow=true", HttpCompletionOption.ResponseHeadersRead, Token);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        JsonNode problem = JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!;
        Assert.Equal("bad-follow", (string?)problem["code"]);
        Assert.Contains($"/v1/chains/samples/stream?{streamQuery},", (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("from=298&to=301", "identity")]
    [InlineData("from=298", "gzip")]
    [InlineData("from=298&format=json", "zstd")]
    public async Task Download_sends_its_headers_first_and_is_aborted_when_the_gateway_stops(string query, string encoding)
    {
        ChangingReader reader = new(isReorg: false) { Ready = new TaskCompletionSource().Task };
        await using TestGateway gateway = await reader.OpenAsync();
        using HttpRequestMessage request = new(HttpMethod.Get, $"{Blocks}?{query}");
        request.Headers.AcceptEncoding.ParseAdd(encoding);
        using HttpResponseMessage response =
            await gateway.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);

        gateway.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        await Assert.ThrowsAsync<HttpRequestException>(() => response.Content.ReadAsStringAsync(Token));
    }

    /// <summary>The kernel resets a killed process's connection only if it has a linger time of 0.</summary>
    [Fact]
    public async Task Connection_with_HTTP_1_0_is_set_to_reset_on_a_crash_until_the_download_is_whole()
    {
        TaskCompletionSource ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestGateway gateway = await new ChangingReader(isReorg: false) { Ready = ready.Task }.OpenAsync();
        SocketObserver server = new();
        using IDisposable subscription = gateway.Services.GetRequiredService<DiagnosticListener>().Subscribe(server);
        using HttpRequestMessage request = new(HttpMethod.Get, $"{Blocks}?from=299&to=301&follow=false&format=header");
        request.Version = HttpVersion.Version10;

        using HttpResponseMessage response =
            await gateway.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
        Assert.True(server.Socket!.LingerState is { Enabled: true, LingerTime: 0 });

        ready.SetResult();
        Assert.Equal(3, (await response.Content.ReadAsStringAsync(Token)).Count('\n'));
        Assert.False((await server.FinalLinger.Task.WaitAsync(Token))!.Enabled);
    }

    /// <summary>Records the server's socket of a request, and its linger option when the request has ended.</summary>
    private sealed class SocketObserver : IObserver<KeyValuePair<string, object?>>
    {
        public Socket? Socket { get; private set; }

        public TaskCompletionSource<LingerOption?> FinalLinger { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnNext(KeyValuePair<string, object?> value)
        {
            if (value.Value is not HttpContext context) return;
            Socket ??= context.Features.Get<IConnectionSocketFeature>()!.Socket;
            if (value.Key.EndsWith(".Stop", StringComparison.Ordinal)) FinalLinger.TrySetResult(Socket.LingerState);
        }

        public void OnError(Exception error) => FinalLinger.TrySetException(error);

        public void OnCompleted() => FinalLinger.TrySetCanceled();
    }

    /// <summary>Serves blocks 298 to 305. After the first page, they are pruned below 304, or from another branch.</summary>
    private sealed class ChangingReader(bool isReorg)
    {
        public bool HasChanged { get; set; }

        /// <summary>Delays every page until it completes.</summary>
        public Task Ready { get; init; } = Task.CompletedTask;

        private TestChain Chain => HasChanged && isReorg ? TestChain.Fork : TestChain.Right;

        private ulong Lowest => HasChanged && !isReorg ? 304UL : 298;

        public Task<TestGateway> OpenAsync()
        {
            IBlockReaderGrain reader = StubProxy.Of<IBlockReaderGrain>((_, arguments) => arguments switch
            {
                [BlockPageQuery query] => ReadAsync(query),
                [BlockRange span] => Task.FromResult(ListRuns(span)),
                _ => Task.CompletedTask,
            });
            return TestGateway.OpenAsync(grains: inner => StubProxy.Over(
                inner, (method, _) => method.ReturnType == typeof(IBlockReaderGrain) ? reader : null));
        }

        private async Task<BlockPage> ReadAsync(BlockPageQuery query)
        {
            await Ready;
            ulong first = query.First;
            if (first > 305 || first < Lowest) return new BlockPage([]);
            List<StoredPayload> blocks = [];
            for (ulong n = first; n <= Math.Min(first + 3, Math.Min(query.Last, 305)); n++)
                blocks.Add(new StoredPayload(Chain.IdAt(n), Chain[n].ParentHash, Chain[n].Timestamp, Chain.WireAt(n), null));
            HasChanged = true;
            return new BlockPage([.. blocks]);
        }

        private BlockRunList ListRuns(BlockRange span)
        {
            ulong first = Math.Max(span.First, Lowest);
            ulong last = Math.Min(span.Last, 305);
            return new BlockRunList(
                first > last ? [] : [new BlockRun(new BlockRange(first, last), Chain.HashAt(last), Chain.HashAt(first - 1))]);
        }
    }
}
