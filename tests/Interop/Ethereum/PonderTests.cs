using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>An indexer builds its tables with our service as its only RPC endpoint.</summary>
[Full(Part.Interop)]
public sealed class PonderTests : IClassFixture<EthereumPackages>, IClassFixture<PonderPackages>
{
    /// <summary>Ponder fetches the latest 30 blocks individually and uses log queries for older ones.</summary>
    private const int BlocksBefore = 50;

    private const int BlocksReplaced = 8;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Ponder_indexes_blocks_and_events_up_to_the_tip_across_reorgs_and_outages()
    {
        await using Outages service = await Outages.StartAsync(BlocksBefore);
        (Anvil anvil, EventContract contract) = (service.Anvil, service.Contract);
        await using Ponder ponder = await Ponder.StartAsync(service.Url, contract.Address, service.Directory["tables"]);
        await UntilSameAsync(anvil, ponder);
        await contract.MineAsync(1);
        await UntilSameAsync(anvil, ponder);
        for (int depth = BlocksReplaced; depth > 0; depth /= 2)
        {
            await anvil.ReplaceAsync(depth);
            await contract.MineAsync(1);
            await UntilSameAsync(anvil, ponder);
        }

        Assert.DoesNotMatch("ERROR|Failed", ponder.Log);

        await service.LoseClientAsync(40);
        await UntilSameAsync(anvil, ponder);
        await service.RestartAsync(20);
        await UntilSameAsync(anvil, ponder);
    }

    /// <summary>Waits until ponder has exactly the node's blocks and events.</summary>
    private static async Task UntilSameAsync(Anvil anvil, Ponder ponder)
    {
        JsonArray blocks = [], transfers = [];
        int last = Convert.ToInt32((string)(await anvil.CallAsync("eth_blockNumber"))!, 16);
        for (int number = 1; number <= last; number++)
            blocks.Add((string)(await anvil.CallAsync("eth_getBlockByNumber", $"0x{number:x}", false))["hash"]!);
        foreach (JsonNode? log in (await anvil.CallAsync("eth_getLogs", new { fromBlock = "0x1" })).AsArray())
            transfers.Add((string)log!["transactionHash"]!);
        JsonObject expected = new() { ["blocks"] = blocks, ["transfers"] = transfers };
        await TestTime.UntilAsync(
            ponder.FindRowsAsync, rows => JsonNode.DeepEquals(expected, rows),
            rows => $"{rows}\nis not\n{expected}\n{ponder.Log}");
    }
}
