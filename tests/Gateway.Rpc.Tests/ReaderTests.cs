using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests;

/// <summary>Guarantees and cost limits for programs that read receipts and logs.</summary>
public sealed class ReaderTests : IAsyncDisposable
{
    private const ulong Chain = Samples.ChainId;
    private const ulong Last = 20;

    private static readonly LoggedChain s_chain = LoggedChain.Make(Last);

    private readonly LogHost _host = new(s_chain, s_chain, Last);

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    /// <summary>Some clients parse an ID as a number.</summary>
    [Fact]
    public void Filter_and_subscription_ids_are_32_hex_digits_without_a_leading_zero() =>
        Assert.All(Enumerable.Range(0, 1_000), static _ => Assert.Matches("^0x[1-9a-f][0-9a-f]{31}$", SecretId.New()));

    [Fact]
    public async Task Receipts_of_the_latest_block_are_requested_again_when_the_client_first_returns_null()
    {
        int asked = 0;
        _host.Client.Receipts = hash => Interlocked.Increment(ref asked) > 1 ? s_chain.FindReceipts(hash) : null;
        await _host.StartAsync(Last);
        JsonNode answer = await _host.Rpc.CallAsync(Chain, "eth_getBlockReceipts", "[\"latest\"]");
        Assert.True(JsonNode.DeepEquals(ReceiptsAt(Last), answer["result"]), $"{answer}");
    }

    [Fact]
    public async Task Receipts_are_fetched_from_an_endpoint_that_accepts_only_block_numbers()
    {
        // The scripted endpoint does not expose parameters here. The first call is the one by hash.
        int asked = 0;
        _host.Client.Method = method => method == "eth_getBlockReceipts" && Interlocked.Increment(ref asked) == 1
            ? "\"error\":{\"code\":-32602,\"message\":\"hex number > 64 bits\"}" : null;
        _host.Client.Receipts = static which => which == "0x3" ? s_chain.FindReceipts($"{s_chain.Blocks[2].Facts.Hash}") : null;
        await _host.StartAsync(Last);
        Assert.True(JsonNode.DeepEquals(ReceiptsAt(3), await _host.Rpc.ResultAsync(Chain, "eth_getBlockReceipts", "[\"0x3\"]")));
    }

    [Fact]
    public async Task Receipts_are_fetched_per_transaction_when_eth_getBlockReceipts_is_unsupported()
    {
        JsonArray receipts = ReceiptsAt(3);
        string hashes = string.Join(',', receipts.Select(static r => r!["transactionHash"]!.ToJsonString()));
        _host.Client.Method = method => method switch
        {
            "eth_getBlockReceipts" => "\"error\":{\"code\":-32601,\"message\":\"no such method\"}",
            "eth_getBlockByHash" => $"\"result\":{{\"transactions\":[{hashes}]}}",
            _ => null,
        };
        _host.Client.Receipt = hash => System.Text.Encoding.UTF8.GetBytes(
            receipts.Single(r => (string)r!["transactionHash"]! == hash)!.ToJsonString());
        await _host.StartAsync(Last);
        Assert.True(JsonNode.DeepEquals(ReceiptsAt(3), await _host.Rpc.ResultAsync(Chain, "eth_getBlockReceipts", "[\"0x3\"]")));
    }

    [Fact]
    public async Task Pending_eth_getLogs_does_not_delay_another_call_on_the_same_WebSocket()
    {
        TaskCompletionSource<LogCandidateBlocks> found = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IReceiptReaderGrain slow = StubProxy.Of<IReceiptReaderGrain>((_, _) => found.Task);
        await _host.StartAsync(Last, over: grains => StubProxy.Over(
            grains, (method, _) => method.ReturnType == typeof(IReceiptReaderGrain) ? slow : null));
        using SocketClient client = await SocketClient.OpenAsync(new Uri(_host.Rpc.Url, $"/rpc/{Chain}"));
        await client.SendAsync("""{"jsonrpc":"2.0","id":1,"method":"eth_getLogs","params":[{"fromBlock":"0x1"}]}""");
        Assert.Equal(2, (int)(await client.CallAsync("""{"jsonrpc":"2.0","id":2,"method":"eth_chainId"}"""))["id"]!);
        found.SetResult(new LogCandidateBlocks([], Last + 1, IsMissing: false));
        Assert.Equal(1, (int)(await client.ReadAsync())["id"]!);
    }

    [Fact]
    public async Task Upstream_lookups_of_unknown_transactions_are_limited_to_5_per_second_after_a_burst_of_1000()
    {
        FakeTime time = new();
        int asked = 0;
        IReceiptReaderGrain reader = StubProxy.Of<IReceiptReaderGrain>((_, _) =>
        {
            asked++;
            return Task.FromResult<Hash32?>(null);
        });
        OldTransactions transactions = new(StubProxy.Of<IGrainFactory>((_, _) => reader), null!, time);
        RpcCall call = new(RpcHost.Chain(s_chain.Spec), "eth_getTransactionByHash", default, null!, 0, null!);
        Exception? last = null;
        for (int i = 0; i < 1_200; i++)
        {
            if (i == 1_100) time.Advance(TimeSpan.FromSeconds(1));
            last = await Record.ExceptionAsync(() => transactions.FindRemoteAsync(call, Hash32.Parse($"0x{i:x64}")));
        }

        Assert.Equal((1_005, -32005), (asked, Assert.IsType<RpcException>(last).Error.Code));
    }

    private static JsonArray ReceiptsAt(ulong number) =>
        JsonNode.Parse(s_chain.FindReceipts($"{s_chain.Blocks[(int)number - 1].Facts.Hash}")!)!.AsArray();
}
