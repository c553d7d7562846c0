using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>Libraries that people use hear of new events from a service, and of those that are none any more.</summary>
[Long]
public sealed class WatchTests
{
    /// <summary>Who opens a new filter where the old one is not found.</summary>
    private const string NewFilter = "viem over http";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <remarks>A restart ends connections and filters, as that of any node, and programs have to begin again. Only viem opens a
    /// new filter by itself, where the error is the one that geth gives.</remarks>
    [Fact]
    public async Task Viem_ethers_and_web3_have_the_events_of_the_chain_after_replaced_blocks_and_outages()
    {
        await using Outages service = await Outages.StartAsync();
        await using JsPeer watcher = await StartAsync(service.Url, service.Contract, past: false);
        int first = await MeetAsync(service.Anvil, watcher, service.Contract);
        await service.Contract.MineAsync(4);
        await UntilSameAsync(service.Anvil, watcher, first);
        await service.Anvil.ReplaceAsync(3);
        await service.Contract.MineAsync(2);
        await UntilSameAsync(service.Anvil, watcher, first);

        await service.LoseClientAsync(600);   // more than are told one by one
        await UntilSameAsync(service.Anvil, watcher, first);

        await service.RestartAsync(20);
        first = await MeetAsync(service.Anvil, watcher, service.Contract, NewFilter);
        await service.Contract.MineAsync(3);
        await UntilSameAsync(service.Anvil, watcher, first, NewFilter);
        await using JsPeer next = await StartAsync(service.Url, service.Contract, past: true);
        await UntilSameAsync(service.Anvil, next, 0);
    }

    [Fact]
    public async Task Receipts_are_fetched_before_anybody_asks_and_outlive_the_client_and_the_process()
    {
        await using Outages service = await Outages.StartAsync();
        await service.Contract.MineAsync(1);
        await service.LoseClientForGoodAsync();
        await service.RestartAsync(0);
        await using JsPeer reader = await StartAsync(service.Url, service.Contract, past: true);
        await UntilSameAsync(service.Anvil, reader, 0);
    }

    private static Task<JsPeer> StartAsync(string url, EventContract contract, bool past) =>
        JsPeer.StartAsync(JsonSerializer.Serialize(new { url, address = contract.Address, past }), "ethereum", "watch.mjs");

    /// <summary>Waits until libraries hear of new events: some begin a moment later than they say.</summary>
    /// <returns>The height from which on each has all.</returns>
    private static async Task<int> MeetAsync(Anvil anvil, JsPeer watcher, EventContract contract, string library = "")
    {
        int before = await FindHeightAsync(anvil);
        for (int tries = 0; ; tries++)
        {
            Dictionary<string, JsonObject> read = await ReadAsync(watcher, library);
            if (read.Values.All(l => l.Any(e => (int)e.Value! > before))) return await FindHeightAsync(anvil) + 1;
            Assert.True(tries < 1_200, $"Somebody hears of nothing: {JsonSerializer.Serialize(read)}");
            await contract.MineAsync(1);
            await Task.Delay(200, Token);
        }
    }

    private static async Task<int> FindHeightAsync(Anvil anvil) =>
        Convert.ToInt32((string)(await anvil.CallAsync("eth_blockNumber"))!, 16);

    /// <summary>What libraries hold to be true: transactions with an event, and the heights of their blocks.</summary>
    /// <param name="library">The only one that matters, whatever has become of the others; empty if all do.</param>
    private static async Task<Dictionary<string, JsonObject>> ReadAsync(JsPeer watcher, string library)
    {
        JsonNode answer = await watcher.CallAsync(new { mayFail = library.Length > 0 });
        return answer["logs"]!.AsObject().Where(l => l.Key.StartsWith(library, StringComparison.Ordinal))
            .ToDictionary(static l => l.Key, static l => l.Value!.AsObject());
    }

    /// <summary>Waits until each library has the events of the node from a height on, and nothing else.</summary>
    private static async Task UntilSameAsync(Anvil anvil, JsPeer watcher, int first, string library = "")
    {
        JsonNode logs = await anvil.CallAsync("eth_getLogs", new { fromBlock = $"0x{first:x}" });
        Dictionary<string, int> expected = logs.AsArray().ToDictionary(
            static l => (string)l!["transactionHash"]!, static l => Convert.ToInt32((string)l!["blockNumber"]!, 16));
        for (int tries = 0; ; tries++)
        {
            string[] wrong = [.. (await ReadAsync(watcher, library)).SelectMany(l => Compare(l.Key, l.Value))];
            if (wrong is []) return;
            Assert.True(tries < 1_200, string.Join('\n', wrong));
            await anvil.CallAsync("evm_mine");   // ethers asks for events when there is a new block
            await Task.Delay(200, Token);
        }

        IEnumerable<string> Compare(string name, JsonObject has)
        {
            int[] lacking = [.. expected.Where(e => !has.ContainsKey(e.Key)).Select(static e => e.Value)];
            int[] dead = [.. has.Where(e => (int)e.Value! >= first && !expected.ContainsKey(e.Key)).Select(e => (int)e.Value!)];
            if (lacking.Length > 0) yield return $"{name} lacks logs of blocks {lacking.Min()} to {lacking.Max()}";
            if (dead.Length > 0) yield return $"{name} has dead logs of blocks {dead.Min()} to {dead.Max()}";
        }
    }
}
