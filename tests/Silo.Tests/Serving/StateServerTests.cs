using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Bulk;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Serving;

/// <summary>Trie nodes and code over real connections.</summary>
public sealed class StateServerTests : IAsyncLifetime
{
    private readonly TestState _state = new(seed: 5, accounts: 600, slotsMax: 20);
    private readonly PeerIdentity _serverIdentity = PeerIdentity.Create(KeyType.Ed25519);
    private readonly PeerIdentity _clientIdentity = PeerIdentity.Create(KeyType.Ed25519);
    private StateHolder _holder = null!;
    private ServeNode? _server;
    private Swarm? _client;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _holder = await StateHolder.MakeAsync(_state);

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await _holder.DisposeAsync();
        _serverIdentity.Dispose();
        _clientIdentity.Dispose();
    }

    [Fact]
    public async Task Nodes_and_code_are_served_by_hash_and_missing_items_are_marked()
    {
        StateItemKey unknown = new(Keccak256.Hash([1]), IsCode: false);
        StateItemKey code = Keys(isCode: true)[0];
        StateItemKey[] asked = [.. Keys(isCode: false).Take(300), unknown, code, code with { IsCode = false }];

        StateItemsReply reply = await AskAsync(new StateItemsRequest(asked, int.MaxValue), new ServeOptions());
        Assert.Equal((BulkCode.Success, BulkEnd.Complete), (reply.Code, reply.End));
        Assert.Equal(
            [.. asked[..300].Select(k => (Hash32?)k.Hash), null, code.Hash, null],
            reply.Items.Select(i => i is null ? (Hash32?)null : Keccak256.Hash(i)));
    }

    [Fact]
    public async Task Response_is_truncated_at_the_byte_limit_and_at_the_rate_limit()
    {
        StateItemKey[] nodes = [.. Keys(isCode: false).Take(300)];
        StateItemsReply one = await AskAsync(new StateItemsRequest(nodes, 0), new ServeOptions());
        Assert.Equal((1, BulkEnd.Capped), (one.Items.Count, one.End));
        StateItemsReply some = await AskAsync(new StateItemsRequest(nodes, 5_000), new ServeOptions());
        Assert.Equal(BulkEnd.Capped, some.End);
        Assert.InRange(some.Items.Sum(i => i!.Length), 5_000 - 532, 5_000);

        // The rate is so low that no tokens are refilled during the test.
        ServeOptions poor = new() { PeerRate = 0.001, PeerBurst = 2, Bulk = new BulkOptions { NodesPerBlock = 64 } };
        StateItemsReply paid = await AskAsync(new StateItemsRequest(nodes, int.MaxValue), poor);
        Assert.Equal((128, BulkEnd.RateLimited), (paid.Items.Count, paid.End));
        Assert.True(paid.RetryAfter > TimeSpan.Zero);
        StateItemsReply refused = await AskAsync(new StateItemsRequest(nodes, int.MaxValue));
        Assert.Equal(BulkCode.RateLimited, refused.Code);

        // Code is larger and costs more tokens.
        StateItemKey[] codes = [.. Enumerable.Repeat(Keys(isCode: true)[0], 5)];
        StateItemsReply dear = await AskAsync(new StateItemsRequest(codes, int.MaxValue), poor);
        Assert.Equal((4, BulkEnd.RateLimited), (dear.Items.Count, dear.End));
    }

    [Fact]
    public async Task Server_without_a_state_returns_not_found_and_creates_no_trie_store()
    {
        await using StateHolder empty = await StateHolder.MakeAsync();
        StateItemsReply reply = await AskAsync(new StateItemsRequest([Keys(isCode: false)[0]], 1), new ServeOptions(), empty);
        Assert.Equal(BulkCode.NotFound, reply.Code);
        Assert.False(empty.Directory.HasTrie);
        await StopAsync();
    }

    [Fact]
    public async Task Request_for_no_items_is_rejected_as_invalid()
    {
        StateItemsReply reply = await AskAsync(new StateItemsRequest([], 1), new ServeOptions());
        Assert.Equal(BulkCode.InvalidRequest, reply.Code);
    }

    private StateItemKey[] Keys(bool isCode) =>
        [.. _state.Items.Keys.Where(k => k.IsCode == isCode)];

    private async Task<StateItemsReply> AskAsync(
        StateItemsRequest request, ServeOptions? options = null, StateHolder? holder = null)
    {
        if (options is not null) await StartAsync((holder ?? _holder).Chain, options);
        ExchangeResult result = await Exchange.RequestAsync(
            _client!, _serverIdentity.Id, [BulkProtocols.State(TestChain.Id)], request.Write(), new ExchangeLimits(), Token);
        Assert.Equal(ExchangeOutcome.Ok, result.Outcome);
        using PooledResponse response = result.Response!;
        Assert.InRange(response.Memory.Length, 1, StateItemsReply.SizeMax(request));
        Assert.Equal(BulkFault.None, StateItemsReply.Read(response.Memory.Span, request.Items.Count, out StateItemsReply? reply));
        return reply!;
    }

    private async Task StartAsync(ServedChain chain, ServeOptions options)
    {
        await StopAsync();
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        _server = await ServeNode.StartAsync(
            new ChainRegistry([chain]), _serverIdentity, [listen], options, new SwarmOptions(), PatientTime.Instance,
            NullLogger.Instance, Token);
        _client = new Swarm(new SwarmOptions(), _clientIdentity, NullLogger.Instance, PatientTime.Instance);
        Assert.True((await _client.DialAsync(_serverIdentity.Id, _server.Addresses, Token)).IsConnected);
    }

    private async Task StopAsync()
    {
        if (_client is not null) await _client.DisposeAsync();
        if (_server is not null) await _server.DisposeAsync();
        (_client, _server) = (null, null);
    }
}
