using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway;
using OpSync.Model;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>Our JSON-RPC returns the same receipts and logs as anvil for anvil's blocks.</summary>
[Full(Part.Interop)]
public sealed class AnvilReceiptTests
{
    [Fact]
    public async Task Receipts_and_logs_match_anvil_field_by_field_and_through_three_libraries()
    {
        await using Anvil anvil = await Anvil.StartAsync("--no-mining");
        EventContract contract = await EventContract.DeployAsync(anvil);
        await contract.MineAsync(4);
        await anvil.CallAsync("evm_mine");
        int last = Convert.ToInt32((string)(await anvil.CallAsync("eth_blockNumber"))!, 16);
        await using RpcHost host = await StoreAsync(anvil, last);

        for (int number = 1; number <= last; number++)
        {
            JsonArray receipts = await AssertSameAsync(anvil, host, "eth_getBlockReceipts", $"0x{number:x}");
            foreach (JsonNode? receipt in receipts)
                await AssertSameAsync(anvil, host, "eth_getTransactionReceipt", (string)receipt!["transactionHash"]!);
        }

        string sender = EventContract.Word((string)(await anvil.CallAsync("eth_accounts"))[1]!);
        foreach (object filter in (object[])
            [
                new { fromBlock = "0x1", toBlock = "latest" },
                new { fromBlock = "0x1", address = (string[])[contract.Address] },
                new { fromBlock = "0x1", topics = (string?[])[null, sender] },
                new { fromBlock = "0x1", topics = (string?[])[null, null, EventContract.Word("0x3")] },
                new { fromBlock = "0x1", address = $"0x{new string('9', 40)}" },
            ])
        {
            await AssertSameAsync(anvil, host, "eth_getLogs", filter);
        }

        JsonNode read = await anvil.RunScriptAsync(
            "logs.mjs", anvil.Url.ToString(), new Uri(host.Url, $"/rpc/{Anvil.ChainId}").ToString(), contract.Address);
        Assert.Equal([12, 12, 12], read.AsObject().Select(static r => (int)r.Value!));
    }

    /// <summary>Starts a host with the blocks stored and anvil as an endpoint.</summary>
    private static async Task<RpcHost> StoreAsync(Anvil anvil, int last)
    {
        ChainSpec chain = AnvilTests.Chain(await anvil.CallAsync("eth_getBlockByNumber", "0x0", false));
        BlockEndpoint endpoint = new(anvil.Url, PeerPreference.Usual, []);
        RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(chain) with { TrustPostedBlocks = true }] }, endpoint: endpoint);
        await host.Grains.GetPeer(endpoint.Key.Value).Configure(
            new PeerSetup(Anvil.ChainId, [endpoint.Address], Configured: true));
        for (int number = 1; number <= last; number++)
        {
            string envelope = AnvilTests.Envelope(await anvil.CallAsync("eth_getBlockByNumber", $"0x{number:x}", true), chain);
            await host.ResultAsync(Anvil.ChainId, "admin_postUnsafePayload", envelope, RpcHost.AdminToken);
        }

        await TestTime.UntilAsync(
            () => host.Grains.GetChain(Anvil.ChainId).GetReport(), static report => report.UsablePeerIds.Length > 0,
            static _ => "The endpoint was not probed.");
        return host;
    }

    /// <summary>Asserts that both return the same list or receipt.</summary>
    private static async Task<JsonArray> AssertSameAsync(Anvil anvil, RpcHost host, string method, object parameter)
    {
        JsonNode expected = await anvil.CallAsync(method, parameter);
        foreach (JsonObject receipt in (expected as JsonArray ?? []).Prepend(expected).OfType<JsonObject>())
        {
            if (!receipt.ContainsKey("logs")) continue;
            receipt.Remove("blobGasPrice");   // op-geth has neither
            receipt.Remove("blockTimestamp");
        }

        JsonNode ours = (await host.ResultAsync(Anvil.ChainId, method, JsonSerializer.Serialize((object[])[parameter])))!;
        Assert.True(JsonNode.DeepEquals(expected, ours), $"{method}: {expected}\nis not\n{ours}");
        return expected as JsonArray ?? [];
    }
}
