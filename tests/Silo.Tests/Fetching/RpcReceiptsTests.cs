using System.Net;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>
/// Fetches receipts from an in-memory provider. Its blocks predate Canyon and have one deposit each, so they all share a receipts
/// root. A block's deposit nonce is its number.
/// </summary>
public sealed class RpcReceiptsTests : HttpMessageHandler, IReadBudget
{
    private static readonly Hash32 Root = ReceiptList.ComputeRoot([ReceiptOf(0)], hasNonces: false);

    private readonly ShiftedTime _time = new(new FakeTime());
    private readonly List<string> _methods = [];
    private readonly JsonRpcClient _rpc;
    private readonly RpcSyncClient _client;
    private Func<string, ulong, JsonObject?> _error = static (_, _) => null;
    private HttpStatusCode _status = HttpStatusCode.OK;
    private ulong _head;

    public RpcReceiptsTests()
    {
        _rpc = new JsonRpcClient(_time, handler: this);
        _client = new RpcSyncClient(
            _rpc, new BlockEndpoint(new Uri("http://provider.invalid"), PeerPreference.Usual, []),
            new ReloadableOptions<ChainSpec>(Networks.OpMainnet), new RpcEndpointLimits(), _time);
    }

    public ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    [Fact]
    public async Task Deposit_nonces_are_assigned_to_the_right_blocks_when_some_calls_of_a_batch_fail()
    {
        _error = static (_, number) => number is 2 or 5 ? Error(-32000, "internal error") : null;
        Assert.Equal([1, null, 3, 4, null, 6], Nonces((await FetchAsync(6)).Value));
    }

    [Fact]
    public void Partial_response_for_blocks_with_the_same_receipts_root_yields_no_receipts()
    {
        ParsedResponse parsed = Request(3).Check([ReceiptList.Write([ReceiptOf(2)]), ReceiptList.Write([ReceiptOf(3)])]);
        Assert.Null(parsed.Value);
    }

    [Theory]
    [InlineData(0x02, "the receipts contradict the receipts root in the block's header")]
    [InlineData(0x7a, "OpSync cannot verify receipts of the unknown transaction type 0x7a: upgrade OpSync")]
    public void Mismatch_is_described_as_a_contradiction_unless_a_type_is_unknown(byte type, string expected)
    {
        PeerResponse response = FetchOutcomes.From(Request(1).Check([ReceiptList.Write([new Receipt(type, true, 1, default)])]));
        Assert.Equal((FetchOutcome.Failed, expected, expected), (response.Outcome, response.Problem, response.Error?.Text));
    }

    [Fact]
    public async Task Crashed_method_handler_does_not_switch_to_calls_per_transaction()
    {
        _error = static (method, _) => method == "eth_getBlockReceipts" ? Error(-32603, "method handler crashed") : null;
        await FetchAsync(1);
        _error = static (_, _) => null;
        Assert.Equal([1], Nonces((await FetchAsync(1)).Value));
        Assert.Equal(["eth_getBlockReceipts", "eth_getBlockReceipts"], _methods);
    }

    [Fact]
    public async Task Unsupported_block_receipts_method_is_probed_again_later()
    {
        _error = static (method, _) => method == "eth_getBlockReceipts" ? Error(-32601, "unknown") : null;
        await FetchAsync(1);
        _error = static (_, _) => null;
        _methods.Clear();
        Assert.Equal([1], Nonces((await FetchAsync(1)).Value));
        _time.Skip(TimeSpan.FromMinutes(5));
        Assert.Equal([1], Nonces((await FetchAsync(1)).Value));
        Assert.Equal(["eth_getBlockByHash", "eth_getTransactionReceipt", "eth_getBlockReceipts"], _methods);
    }

    [Fact]
    public async Task Proxyd_out_of_range_error_with_http_400_is_not_found()
    {
        (_status, _error) = (HttpStatusCode.BadRequest, static (_, _) => Error(-32019, "block is out of range"));
        Assert.Equal(FetchOutcome.NotFound, (await FetchAsync(1)).Outcome);
    }

    [Theory]
    [InlineData(0UL, false)]
    [InlineData(1UL, true)]
    public async Task Missing_receipts_are_a_denial_only_if_the_endpoint_had_reached_the_block_before(ulong head, bool isDenied)
    {
        _head = head;
        _error = static (method, _) => method == "eth_getBlockReceipts" ? Error(4444, "pruned history unavailable") : null;
        PeerResponse response = await SendAsync(_client, Request(1) with { ChecksHead = true });
        Assert.Equal((FetchOutcome.NotFound, isDenied), (response.Outcome, response.Value is ReceiptsDenial));
        Assert.Equal(["eth_blockNumber", "eth_getBlockReceipts"], _methods);
    }

    [Theory]
    [InlineData("eth_blockNumber", -32601, false)]
    [InlineData("eth_getBlockReceipts", -32603, false)]
    [InlineData("eth_getBlockReceipts", 429, false)]
    [InlineData("eth_get", -32601, true)]
    public async Task Error_is_a_denial_only_if_the_endpoint_supports_no_receipt_method(string prefix, int code, bool isDenied)
    {
        _head = 100;
        _error = (method, _) => method.StartsWith(prefix, StringComparison.Ordinal) ? Error(code, "error") : null;
        PeerResponse response = await SendAsync(_client, Request(1) with { ChecksHead = true });
        Assert.Equal(isDenied, response.Value is ReceiptsDenial);
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        JsonNode body = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!;
        JsonNode reply = body is JsonArray batch ? new JsonArray([.. batch.Reverse().Select(c => Respond(c!))]) : Respond(body);
        return new HttpResponseMessage(_status) { Content = new StringContent(reply.ToJsonString()) };
    }

    private JsonObject Respond(JsonNode call)
    {
        (string method, string hash) = ((string)call["method"]!, (string?)call["params"]!.AsArray().FirstOrDefault() ?? "0x0");
        ulong number = Convert.ToUInt64(hash, 16);
        _methods.Add(method);
        JsonObject response = new() { ["jsonrpc"] = "2.0", ["id"] = (int)call["id"]! };
        string receipt =
            $$"""{"type":"0x7e","status":"0x1","cumulativeGasUsed":"0xb000","logs":[],"depositNonce":"0x{{number:x}}"}""";
        if (_error(method, number) is { } error) response["error"] = error;
        else response["result"] = JsonNode.Parse(method switch
        {
            "eth_blockNumber" => $"\"0x{_head:x}\"",
            "eth_getBlockReceipts" => $"[{receipt}]",
            "eth_getBlockByHash" => $$"""{"transactions":["{{hash}}"]}""",
            _ => receipt,
        });
        return response;
    }

    private Task<PeerResponse> FetchAsync(int blocks) => SendAsync(_client, Request(blocks));

    private Task<PeerResponse> SendAsync(RpcSyncClient client, GetReceiptsRequest request) =>
        client.QueryAsync(request, this, TestContext.Current.CancellationToken);

    private static GetReceiptsRequest Request(int blocks) => new(
        [.. Enumerable.Range(1, blocks).Select(
            static n => new ReceiptsBlockRef(new BlockId((ulong)n, Hash32.Parse($"0x{n:x64}")), Root))]);

    private static Receipt ReceiptOf(ulong number) => new(0x7e, true, 0xb000, default, number);

    private static JsonObject Error(int code, string message) => new() { ["code"] = code, ["message"] = message };

    private static ulong?[] Nonces(object? response) =>
    [
        .. Assert.IsType<ReceiptsResponse>(response).Lists.Select(
            static list => list is not null && ReceiptList.TryRead(list, out Receipt[]? read) ? read[0].DepositNonce : null),
    ];
}
