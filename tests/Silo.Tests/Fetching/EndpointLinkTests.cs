using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>The link states reported to an endpoint's grain, and when the endpoint is retried.</summary>
public sealed class EndpointLinkTests : IAsyncDisposable
{
    private readonly FakeTime _time = new();
    private readonly Channel<LinkState> _reported = Channel.CreateBounded<LinkState>(64);
    private readonly RpcEndpoint _endpoint;
    private readonly JsonRpcClient _rpc;
    private readonly ReloadableOptions<ChainSpec> _spec;
    private readonly EndpointLink _link;
    private volatile object? _refusal;   // an HTTP status and a Retry-After value in seconds

    public EndpointLinkTests()
    {
        _endpoint = new RpcEndpoint(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Refusal = _ => _refusal is (int status, int seconds) ? (status, "no", seconds) : null,
        };
        Assert.True(RollupConfig.TryRead(File.ReadAllBytes(DevnetBlocks.Rollup), out ChainSpec? chain, out string? error), error);
        _spec = chain;
        _rpc = new JsonRpcClient(PatientTime.Instance);
        BlockEndpoint endpoint = new(_endpoint.Url, PeerPreference.Usual, []);
        IPeerGrain peer = StubProxy.Of<IPeerGrain>((_, args) =>
        {
            _reported.Writer.TryWrite((LinkState)args[0]!);
            return Task.FromResult(0L);
        });
        _link = new EndpointLink(
            endpoint, _spec, new RpcSyncClient(_rpc, endpoint, _spec, new RpcEndpointLimits(), _time), new LinkContext(
                StubProxy.Of<IGrainFactory>((_, _) => peer), new PeerEpochs(), _ => { }, new PeerLinkOptions(), _time,
                NullLogger.Instance, CancellationToken.None));
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        _link.Stop();
        await _endpoint.DisposeAsync();
        _rpc.Dispose();
    }

    [Fact]
    public async Task Throttling_endpoint_gets_an_immediate_cooldown_of_exactly_its_Retry_After()
    {
        _link.Connect([]);
        await WhenToldAsync(isConnected: true);
        for (int i = 0; i < 5; i++)
        {
            _refusal = (429, 3);
            await AskAsync();
            LinkState state = await WhenToldAsync(isConnected: false);
            Assert.Equal("rate limited, backing off for 3 s: the server returned HTTP status 429: \"no\"", state.Problem);

            _refusal = null;
            await WhenPausedAsync();
            _time.Advance(TimeSpan.FromSeconds(3));
            await WhenToldAsync(isConnected: true);
        }
    }

    [Fact]
    public async Task Calls_that_fail_during_an_endpoints_backoff_neither_add_probes_nor_delay_the_next_one()
    {
        _link.Connect([]);
        await WhenToldAsync(isConnected: true);
        _refusal = (401, 0);
        await AskAsync();
        await WhenToldAsync(isConnected: false);
        await WhenPausedAsync();
        int before = _endpoint.Requests;
        for (int i = 0; i < 5; i++) await AskAsync();
        _time.Advance(TimeSpan.FromSeconds(1.25));
        await WhenToldAsync(isConnected: false);
        Assert.Equal(before + 5 + 1, _endpoint.Requests);
    }

    [Theory]
    [InlineData(400, SourceErrorKind.Rejected)]
    [InlineData(402, SourceErrorKind.PaymentRequired)]
    [InlineData(403, SourceErrorKind.AccessDenied)]
    [InlineData(530, SourceErrorKind.ServerError)]
    [InlineData(200, SourceErrorKind.InvalidResponse)]
    public async Task Endpoint_that_fails_every_call_is_reported_with_the_cause(int status, SourceErrorKind kind)
    {
        _refusal = (status, 0);
        _link.Connect([]);

        LinkState state = await WhenToldAsync(isConnected: false);

        Assert.Equal(kind, state.Error?.Kind);
        string quote = $"the server returned HTTP status {status}: \"no\"";
        Assert.Equal(status == 200 ? "the response is not valid JSON" : quote, state.Problem);
    }

    [Fact]
    public async Task Existing_link_checks_blocks_with_reloaded_hardfork_times()
    {
        ChainSpec right = _spec.CurrentValue;
        ReadReservation room = new(new ByteBudget(64 << 20), urgent: false, priority: 0, new PeerLinkOptions(), _time);
        GetAncestorsRequest request = new(DevnetBlocks.Ids[7].Hash, null, 1);
        _spec.Publish(TestChain.WithLastFork(right, Fork.Isthmus));
        Assert.NotEqual(FetchOutcome.Good, (await _link.QueryAsync(_spec.CurrentValue, request, room, Token)).Outcome);

        _spec.Publish(right);

        Assert.Equal(FetchOutcome.Good, (await _link.QueryAsync(right, request, room, Token)).Outcome);
    }

    /// <summary>Besides the backoff timer, the link's loop has one timer at first.</summary>
    private Task WhenPausedAsync() => _time.WhenArmedAsync(_time.Elapsed < SourceLink.AfterFault ? 2 : 1, Token);

    private async Task AskAsync()
    {
        ReadReservation room = new(new ByteBudget(64 << 20), urgent: false, priority: 0, new PeerLinkOptions(), _time);
        RangeKey range = new(DevnetBlocks.ChainId, "range", 0);
        await _link.Request(range, 1, 1, 1 << 20, room, Token).FirstAsync(Token);
    }

    private async Task<LinkState> WhenToldAsync(bool isConnected)
    {
        while (true)
        {
            LinkState state = await _reported.Reader.ReadAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
            if (state.Connected == isConnected) return state;
        }
    }
}
