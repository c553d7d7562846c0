using System.Text.Json.Nodes;
using OpSync.Gateway.Rpc.Tests.Kit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>The fee methods that wallets call before sending a transaction.</summary>
public sealed class FeeTests : IAsyncDisposable
{
    private const ulong Chain = Samples.ChainId;
    private const ulong Last = 20;

    private static readonly LoggedChain s_chain = LoggedChain.Make(Last);

    private readonly LogHost _host = new(s_chain, s_chain, Last);

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Fees_are_derived_from_stored_blocks_and_their_receipts()
    {
        await _host.StartAsync(Last);
        int before = _host.Client.Requests;
        JsonNode history = await ResultAsync("eth_feeHistory", "[\"0x10\",\"latest\",[0,100]]");
        Assert.InRange(_host.Client.Requests - before, 1, 15);   // fewer than one request per block
        Assert.Equal("0x5", (string)history["oldestBlock"]!);
        Assert.Equal((17, 16), (history["baseFeePerGas"]!.AsArray().Count, history["reward"]!.AsArray().Count));
        ulong baseFee = 0;
        for (int i = 0; i < 16; i++)
        {
            JsonNode block = await ResultAsync("eth_getBlockByNumber", $"[\"0x{5 + i:x}\",false]");
            baseFee = Of(block["baseFeePerGas"]);
            Assert.Equal(baseFee, Of(history["baseFeePerGas"]![i]));
            Assert.Equal((double)Of(block["gasUsed"]) / Of(block["gasLimit"]), (double)history["gasUsedRatio"]![i]!);

            // A deposit pays no tip.
            ulong dearest = JsonNode.Parse(s_chain.FindReceipts((string)block["hash"]!)!)!.AsArray()
                .Max(static r => Of(r!["effectiveGasPrice"]));
            Assert.Equal([0, dearest - baseFee], history["reward"]![i]!.AsArray().Select(Of));
        }

        // Blocks are not full, so the minimum tip is sufficient.
        Assert.Equal(1_000_000UL, Of(await ResultAsync("eth_maxPriorityFeePerGas")));
        Assert.Equal(baseFee + 1_000_000, Of(await ResultAsync("eth_gasPrice")));
        Assert.Equal(1UL, Of(await ResultAsync("eth_blobBaseFee")));
    }

    [Fact]
    public async Task Eth_feeHistory_has_distinct_errors_for_missing_receipts_a_future_block_and_bad_parameters()
    {
        _host.Client.Method = static method =>
            method == "eth_getBlockReceipts" ? "\"error\":{\"code\":-32000,\"message\":\"pruned\"}" : null;
        await _host.StartAsync(Last);
        Assert.Null((await ResultAsync("eth_feeHistory", "[2,\"0x3\",[]]"))["reward"]);
        foreach ((string parameters, int code) in ((string, int)[])
            [("[2,\"0x3\",[50]]", -32603), ("[2,\"0x77\",[]]", -32000), ("[2,\"0x3\",[60,50]]", -32602), ("[0,\"0x3\"]", -32602)])
            Assert.Equal(code, (await _host.Rpc.ErrorAsync(Chain, "eth_feeHistory", parameters)).Code);
    }

    private static ulong Of(JsonNode? quantity) => Convert.ToUInt64((string)quantity!, 16);

    private async Task<JsonNode> ResultAsync(string method, string parameters = "[]") =>
        (await _host.Rpc.ResultAsync(Chain, method, parameters))!;
}
