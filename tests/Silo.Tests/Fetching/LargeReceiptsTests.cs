using System.Net;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>
/// Fetches receipts through an in-memory proxy that limits the size of responses. Block N has N transactions, and the hash of a
/// block or a transaction is its number.
/// </summary>
public sealed class LargeReceiptsTests : HttpMessageHandler, IReadBudget
{
    private readonly List<string[]> _requests = [];   // the methods of each one
    private readonly JsonRpcClient _rpc;
    private readonly RpcSyncClient _client;
    private (int Status, int Code, string Message) _rejection = (500, -32020, "backend response too large");
    private int _bytesMax = 20_000;
    private int _callsMax = int.MaxValue;
    private int _dataBytes = 32;
    private bool _hasTransactionIndex = true;
    private Action _onRequest = static () => { };
    private long _reserved;

    public LargeReceiptsTests()
    {
        _rpc = new JsonRpcClient(PatientTime.Instance, handler: this);
        _client = new RpcSyncClient(
            _rpc, new BlockEndpoint(new Uri("http://provider.invalid"), PeerPreference.Usual, []),
            new ReloadableOptions<ChainSpec>(Networks.OpMainnet), new RpcEndpointLimits(), PatientTime.Instance);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken)
    {
        _reserved += moreBytes;
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData(500, -32020, "backend response too large")]
    [InlineData(200, -32020, "backend response too large")]
    [InlineData(200, -32008, "Response is too big")]
    [InlineData(200, -32003, "response too large")]
    [InlineData(413, 0, "")]
    public async Task Block_above_the_response_limit_is_fetched_by_transaction_in_batches(int status, int code, string message)
    {
        _rejection = (status, code, message);

        PeerResponse response = await _client.QueryAsync(Request(150, 2, 3, 4), this, Token);

        Assert.Equal([ListOf(150)], Assert.IsType<ReceiptsResponse>(response.Value).Lists);
        Assert.Equal([32, 32, 32, 32, 22], SizesOf("eth_getTransactionReceipt"));
        Assert.InRange(_client.BatchMax, CallMeter.BatchFirst, int.MaxValue);
    }

    [Fact]
    public async Task Batch_above_the_response_limit_is_split_before_any_block_is_fetched_by_transaction()
    {
        _rejection = (200, -32020, "backend response too large");

        PeerResponse response = await _client.QueryAsync(Request(30, 31, 32, 33), this, Token);

        Assert.Equal([ListOf(30), ListOf(31), null, null], Assert.IsType<ReceiptsResponse>(response.Value).Lists);
        Assert.Empty(SizesOf("eth_getTransactionReceipt"));
    }

    [Fact]
    public async Task Batch_that_geth_rejects_with_a_list_of_one_error_is_split()
    {
        _callsMax = 2;
        PeerResponse response = await _client.QueryAsync(Request(1, 2, 3, 4), this, Token);
        Assert.Equal([ListOf(1), ListOf(2), null, null], Assert.IsType<ReceiptsResponse>(response.Value).Lists);
    }

    [Fact]
    public async Task Batch_of_transactions_above_the_response_limit_is_halved()
    {
        _bytesMax = 5_000;
        PeerResponse response = await _client.QueryAsync(Request(40), this, Token);
        Assert.Equal(FetchOutcome.Good, response.Outcome);
        Assert.Equal([32, 16, 16, 8], SizesOf("eth_getTransactionReceipt"));
    }

    [Fact]
    public async Task Fetch_by_transaction_continues_after_its_request_and_that_of_another_block_have_timed_out()
    {
        foreach (int block in (int[])[150, 151])
        {
            using CancellationTokenSource deadline = new();
            _requests.Clear();
            _onRequest = () =>
            {
                if (SizesOf("eth_getTransactionReceipt").Length < 3) return;
                deadline.Cancel();
                deadline.Token.ThrowIfCancellationRequested();
            };
            await Assert.ThrowsAnyAsync<OperationCanceledException>(
                () => _client.QueryAsync(Request(block), this, deadline.Token));
        }

        _onRequest = static () => { };
        _requests.Clear();

        PeerResponse response = await _client.QueryAsync(Request(150), this, Token);

        Assert.Equal([ListOf(150)], Assert.IsType<ReceiptsResponse>(response.Value).Lists);
        Assert.Equal([32, 32, 22], SizesOf("eth_getTransactionReceipt"));
    }

    [Fact]
    public async Task Oversized_block_is_not_denied_by_an_endpoint_without_single_receipts()
    {
        _hasTransactionIndex = false;
        PeerResponse response = await _client.QueryAsync(Request(150) with { ChecksHead = true }, this, Token);
        Assert.Equal((FetchOutcome.Failed, null), (response.Outcome, response.Value));
        Assert.Contains("backend response too large", response.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Log_larger_than_the_read_buffer_is_read_and_its_memory_is_reserved()
    {
        _bytesMax = int.MaxValue;
        _dataBytes = 300_000;
        PeerResponse response = await _client.QueryAsync(Request(3), this, Token);
        Assert.Equal([ListOf(3)], Assert.IsType<ReceiptsResponse>(response.Value).Lists);
        Assert.InRange(_reserved, 3 * ListOf(3).Length, 6 * ListOf(3).Length);
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        JsonElement body = JsonElement.Parse(await request.Content!.ReadAsStringAsync(cancellationToken));
        bool isBatch = body.ValueKind == JsonValueKind.Array;
        JsonElement[] calls = isBatch ? [.. body.Items()] : [body];
        _requests.Add([.. calls.Select(static call => call.Member("method").Text()!)]);
        _onRequest();
        string reply = calls.Length > _callsMax
            ? """[{"id":0,"error":{"code":-32600,"message":"batch too large"}}]"""
            : Join(call => $"\"result\":{ResultOf(call)}");
        if (reply.Length <= _bytesMax) return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent(reply) };
        string error = Join(_ => $$"""
            "error":{"code":{{_rejection.Code}},"message":"{{_rejection.Message}}"}
            """);
        return new HttpResponseMessage((HttpStatusCode)_rejection.Status) { Content = new StringContent(error) };

        string Join(Func<JsonElement, string> member)
        {
            string parts = string.Join(',', calls.Select(call => $"{{\"id\":{call.Member("id")},{member(call)}}}"));
            return isBatch ? $"[{parts}]" : parts;
        }
    }

    private string ResultOf(JsonElement call)
    {
        int number = (int)(call.Member("params").Items().FirstOrDefault().Number() ?? 0);
        return call.Member("method").Text() switch
        {
            "eth_blockNumber" => "\"0xffff\"",
            "eth_getBlockReceipts" => ReceiptsOf(number),
            "eth_getBlockByHash" => JsonSerializer.Serialize(
                new { transactions = Enumerable.Range(1, number).Select(static i => $"0x{i:x64}") }),
            _ => _hasTransactionIndex ? ReceiptOf(number) : "null",
        };
    }

    private string ReceiptsOf(int block) => $"[{string.Join(',', Enumerable.Range(1, block).Select(ReceiptOf))}]";

    /// <summary>Returns about 290 bytes, with the default size of the data.</summary>
    private string ReceiptOf(int index)
    {
        string data = "0x" + new string('a', 2 * _dataBytes);
        object[] logs = [new { address = $"0x{index:x40}", topics = new[] { $"0x{index:x64}" }, data }];
        return JsonSerializer.Serialize(new { type = "0x2", status = "0x1", cumulativeGasUsed = $"0x{21_000 * index:x}", logs });
    }

    private Receipt[] Read(int block) => ReceiptResults.Read(Encoding.UTF8.GetBytes(ReceiptsOf(block)));

    private byte[] ListOf(int block) => ReceiptList.Write(Read(block));

    private GetReceiptsRequest Request(params int[] blocks) => new(
    [
        .. blocks.Select(n => new ReceiptsBlockRef(
            new BlockId((ulong)n, Hash32.Parse($"0x{n:x64}")), ReceiptList.ComputeRoot(Read(n), hasNonces: true))),
    ]);

    private int[] SizesOf(string method) => [.. _requests.Where(r => r[0] == method).Select(static r => r.Length)];
}
