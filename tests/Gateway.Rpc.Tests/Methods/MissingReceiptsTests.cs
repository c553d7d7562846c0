using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.Sync.Receipts;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>The reasons for missing receipts, and the size limit, from an endpoint through the grains to JSON-RPC.</summary>
public sealed class MissingReceiptsTests : IAsyncDisposable
{
    private const ulong Chain = Samples.ChainId;
    private const ulong Last = 30;

    private static readonly LoggedChain s_chain = LoggedChain.Make(Last);
    private static readonly BlockInfo s_old = s_chain.Blocks[2].Facts;

    private readonly LogHost _host = new(s_chain, s_chain, Last);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Missing_receipts_are_a_permanent_error_once_the_endpoint_has_passed_the_block_and_it_is_finalized()
    {
        _host.Client.Receipts = static _ => null;
        await _host.StartAsync(Last);
        Assert.Equal(ReceiptsFault.Unavailable, (await ReadAsync(_host.Rpc, default)).Fault);

        _host.Client.Head = Last;
        for (int i = 0; i < 3; i++) Assert.Equal(ReceiptsFault.Unavailable, (await ReadAsync(_host.Rpc, default)).Fault);
        _host.DownloadTime.Skip(DenialTracker.DurationMin);
        Assert.Equal(ReceiptsFault.Denied, (await ReadAsync(_host.Rpc, default)).Fault);
        Assert.Equal(-32603, (await _host.Rpc.ErrorAsync(Chain, "eth_getBlockReceipts", "[\"0x3\"]")).Code);

        L2BlockRef finalized = new(s_old.Id, s_old.ParentHash, s_old.Timestamp, null, 0);
        _host.Heads.Update(r => r with { Finalized = new Head(finalized, HeadSource.TrustedSource, default) });
        const string query = """[{"fromBlock":"0x3","toBlock":"0x5"}]""";
        (_, string message) = await TestTime.UntilAsync(
            () => _host.Rpc.ErrorAsync(Chain, "eth_getLogs", query), static error => error.Code == 4444);
        Assert.Contains("chains[].endpoints", message, StringComparison.Ordinal);

        _host.Client.Head = 0;
        Assert.Equal(-32603, (await _host.Rpc.ErrorAsync(Chain, "eth_getBlockReceipts", "[\"0x3\"]")).Code);
    }

    [Theory]
    [InlineData(false, ReceiptsFault.NoSource)]
    [InlineData(true, ReceiptsFault.Unavailable)]
    public async Task Endpoint_that_is_configured_but_fails_is_a_source_and_a_libp2p_peer_is_not(
        bool isConfigured, ReceiptsFault expected)
    {
        _host.Client.Refusal = static _ => (503, "", null);
        await using RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(s_chain.Spec)] },
            endpoint: isConfigured ? new BlockEndpoint(_host.Client.Url, PeerPreference.Usual, []) : null);
        Assert.Equal(isConfigured, await host.Grains.GetReceipts(Chain).HasSources());
        Assert.Equal(expected, (await ReadAsync(host, default)).Fault);
    }

    [Long]
    [Fact]
    public async Task Block_with_150000_logs_is_fetched_verified_and_stored()
    {
        const int count = 150_000;
        byte[] log = LoggedChain.Log(Convert.FromHexString(LoggedChain.Contract[2..]), []);
        byte[] logs = [.. Enumerable.Repeat(log, count).SelectMany(static b => b)];
        Receipt[] receipts = [new Receipt(2, true, 60_000_000, logs)];
        _host.Client.Receipts = static _ => WriteReceipts(count);
        await _host.StartAsync(Last);

        ReceiptsPage page = await ReadAsync(_host.Rpc, ReceiptList.ComputeRoot(receipts, hasNonces: true));

        Assert.True(ReceiptList.Write(receipts).AsSpan().SequenceEqual(page.Lists[0]), page.Problem);
        IReadOnlyList<byte[]?> stored = await TestTime.UntilAsync(
            async () => await _host.Rpc.Directory.Blocks.Receipts.ReadAsync([s_old.Id], 1, Token), static l => l[0] is not null);
        Assert.True(stored[0].AsSpan().SequenceEqual(page.Lists[0]));
    }

    [Long]
    [Fact]
    public async Task Receipts_beyond_the_size_limit_are_a_permanent_error_that_states_the_limit()
    {
        _host.Client.Receipts = static _ => WriteReceipts(190_000);
        await _host.StartAsync(Last);
        (int code, string message) = await _host.Rpc.ErrorAsync(Chain, "eth_getBlockReceipts", "[\"0x3\"]");
        Assert.Contains("block 3 are not available: the receipts exceed the limit of 64 MiB", message, StringComparison.Ordinal);
        Assert.Equal(-32003, code);
    }

    private static Task<ReceiptsPage> ReadAsync(RpcHost host, Hash32 root) => host.Grains.GetReceipts(Chain).ReadForStream(
        new StreamReceiptsRequest([new ReceiptsBlockRef(s_old.Id, root)], "indexer", IsHistory: true));

    /// <summary>Returns one receipt with the cheapest possible logs, which have all members that op-geth writes.</summary>
    private static byte[] WriteReceipts(int logs)
    {
        string members = $"""
            "address":"{LoggedChain.Contract}","topics":[],"data":"0x","blockNumber":"0x8e69e81",
            "transactionHash":"{LoggedChain.Topic}","transactionIndex":"0x1","blockHash":"{s_old.Hash}",
            "blockTimestamp":"0x6b000000","logIndex":"0x1ffff","removed":false
            """;
        string items = string.Join(',', Enumerable.Repeat($"{{{members}}}", logs));
        return Encoding.ASCII.GetBytes(
            $$"""[{"type":"0x2","status":"0x1","cumulativeGasUsed":"0x3938700","logs":[{{items}}]}]""");
    }
}
