using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Modules.Fleet.Reading;
using OpSync.Silo.Fetching;
using OpSync.SimulationKit;
using OpSync.Sync.Fetching;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Which requests reach a node's execution client, and on which port.</summary>
public sealed class NodeSourceLinkTests : IAsyncDisposable
{
    private const int Head = 20;

    private static readonly PeerKey Key = NodeSourceKey.Of("replica");

    private readonly ScriptedEngine _engine = new(DevnetChain.Spec);
    private readonly NodeSourceTransport _transport = new(PatientTime.Instance);
    private readonly SourceLink _link;
    private readonly NodeSource _node;
    private volatile LinkState? _state;

    public NodeSourceLinkTests()
    {
        _engine.ImportDevnet(Head);
        ulong chain = DevnetBlocks.ChainId;
        _node = new NodeSource(
            new NodeSetup { ChainId = chain, Kind = NodeKind.Engine, Url = $"{_engine.Url}", JwtSecret = _engine.JwtSecret },
            new NodeReport { Name = "replica", ChainId = chain, Address = "", Head = DevnetBlocks.Ids[Head] },
            IsDraining: false, new ReloadableOptions<ChainSpec>(DevnetChain.Spec), PeerPreference.Last);
        IPeerGrain peer = StubProxy.Of<IPeerGrain>((_, args) =>
        {
            _state = (LinkState)args[0]!;
            return Task.FromResult(0L);
        });
        _link = _transport.Link(Key, new LinkContext(
            StubProxy.Of<IGrainFactory>((_, _) => peer), new PeerEpochs(), _ => { }, new PeerLinkOptions(), PatientTime.Instance,
            NullLogger.Instance, CancellationToken.None))!;
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static ReadReservation Reservation =>
        new(new ByteBudget(64 << 20), urgent: false, priority: 0, new PeerLinkOptions(), PatientTime.Instance);

    public async ValueTask DisposeAsync()
    {
        _link.Stop();
        _transport.Dispose();
        await _engine.DisposeAsync();
    }

    [Fact]
    public async Task Height_far_above_the_reported_head_is_not_requested()
    {
        await SetAsync(_node, problem: "");
        _engine.ImportDevnet(Head + 1);
        Assert.Equal(FetchOutcome.Good, await FetchAsync(Head + 1));
        Assert.Equal(FetchOutcome.NotFound, await FetchAsync(Head + 100));
        Assert.Equal(Head + 1UL, Assert.Single(_engine.BlockReads.Keys));
    }

    [Fact]
    public async Task Node_whose_status_is_outdated_still_serves_new_blocks()
    {
        await SetAsync(_node with { Age = static () => TimeSpan.FromMinutes(1) }, problem: "");
        _engine.ImportDevnet(Head + 30);
        Assert.Equal(FetchOutcome.Good, await FetchAsync(Head + 30));
    }

    [Theory]
    [InlineData("is being restarted")]
    [InlineData("is paused")]
    [InlineData("is busy with an Engine API call")]
    public async Task Node_is_skipped_until_it_is_back_in_service(string problem)
    {
        await SetAsync(_node, problem: "");
        NodeSource skipped = problem switch
        {
            "is being restarted" => _node with { IsDraining = true },
            "is paused" => _node with { Report = _node.Report with { State = NodeState.Paused } },
            _ => _node with { Report = _node.Report with { HasSlowCall = true } },
        };
        await SetAsync(skipped, problem);
        Assert.Equal(FetchOutcome.NotAsked, await FetchAsync(7));
        Assert.Empty(_engine.BlockReads);

        await SetAsync(_node, problem: "");
        Assert.Equal(FetchOutcome.Good, await FetchAsync(7));
    }

    [Fact]
    public async Task Regular_port_is_preferred_and_the_Engine_port_replaces_it_when_it_fails()
    {
        await using RpcEndpoint rpc = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        await SetAsync(_node with { Setup = _node.Setup with { Rpc = $"{rpc.Url}" } }, problem: "");
        Assert.Equal(FetchOutcome.Good, await FetchAsync(7));
        Assert.Empty(_engine.Calls);
        Assert.Null(rpc.Headers["Authorization"]);

        rpc.Refusal = static _ => (403, "forbidden", null);
        await TestTime.UntilAsync(() => FetchAsync(7), static outcome => outcome == FetchOutcome.Good);
        Assert.Single(_engine.BlockReads);
    }

    [Fact]
    public async Task Requests_on_behalf_of_API_callers_do_not_reach_the_Engine_port()
    {
        await SetAsync(_node with { Report = _node.Report with { Head = new BlockId(5_000, default) } }, problem: "");
        PeerRequest[] requests =
        [
            new GetTransactionBlockRequest(default, null),
            new GetReceiptsRequest([new ReceiptsBlockRef(DevnetBlocks.Ids[7], default)]),
        ];
        foreach (PeerRequest request in requests)
        {
            PeerResponse response = await _link.QueryAsync(DevnetChain.Spec, request, Reservation, Token);
            Assert.Equal(FetchOutcome.Unsupported, response.Outcome);
        }

        Assert.Equal("eth_chainId", Assert.Single(_engine.Calls.Keys));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Node_denies_old_receipts_without_an_rpc_URL_but_not_while_that_port_fails(bool hasRpc)
    {
        await using RpcEndpoint rpc = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Refusal = static _ => (503, "", null) };
        NodeSource node = _node with
        {
            Setup = _node.Setup with { Rpc = hasRpc ? $"{rpc.Url}" : null },
            Report = _node.Report with { Head = new BlockId(5_000, default) },
        };
        await SetAsync(node, problem: "");
        GetReceiptsRequest request = new([new ReceiptsBlockRef(DevnetBlocks.Ids[7], default)]) { ChecksHead = true };
        PeerResponse response = await _link.QueryAsync(DevnetChain.Spec, request, Reservation, Token);
        Assert.Equal(!hasRpc, response.Value is ReceiptsDenial);
    }

    private async Task SetAsync(NodeSource node, string problem)
    {
        _transport.Set(Key, node);
        _link.Connect([]);
        await TestTime.UntilAsync(() => Task.FromResult(_state), state => state?.Problem == problem);
    }

    private async Task<FetchOutcome?> FetchAsync(ulong number)
    {
        RangeKey range = new(DevnetBlocks.ChainId, "range", 0);
        SpanPart part = await _link.Request(range, number, 1, 1 << 20, Reservation, Token).FirstAsync(Token);
        return part.Wire is null ? part.Next : FetchOutcome.Good;
    }
}
