using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>Common client libraries are notified by the service of new and removed events.</summary>
[Full(Part.Interop)]
public sealed class WatchTests : IClassFixture<EthereumPackages>
{
    /// <summary>The library that creates a new filter when the old one is not found.</summary>
    private const string NewFilter = "viem over http";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <remarks>
    /// As with any node, a restart drops connections and filters, and clients must resubscribe. Only viem recreates its filter
    /// automatically, and only if the error matches geth's.
    /// </remarks>
    [Fact]
    public async Task Viem_ethers_and_web3_have_the_canonical_events_after_reorgs_and_outages()
    {
        await using Outages service = await Outages.StartAsync();
        await using JsPeer watcher = await StartAsync(service.Url, service.Contract, past: false);
        int first = await MeetAsync(service.Anvil, watcher, service.Contract);
        await service.Contract.MineAsync(4);
        int lastWithLogs = await FindHeightAsync(service.Anvil);
        await UntilSameAsync(service.Anvil, watcher, first);

        // Waiting mines empty blocks, so the reorg must reach below them to remove logs.
        await service.Anvil.ReplaceAsync(await FindHeightAsync(service.Anvil) - lastWithLogs + 2);
        await service.Contract.MineAsync(2);
        await UntilSameAsync(service.Anvil, watcher, first);

        // More blocks than are announced individually. With events in all of them, ethers would block Node.js for several CPU
        // seconds, and miss the service's ping on a busy machine.
        await service.LoseClientAsync(600, eventPeriod: 6);
        await UntilSameAsync(service.Anvil, watcher, first);

        await service.RestartAsync(20);
        first = await MeetAsync(service.Anvil, watcher, service.Contract, NewFilter);
        await service.Contract.MineAsync(3);
        await UntilSameAsync(service.Anvil, watcher, first, NewFilter);
        await using JsPeer next = await StartAsync(service.Url, service.Contract, past: true);
        await UntilSameAsync(service.Anvil, next, 0);
    }

    [Fact]
    public async Task Past_logs_are_served_after_losing_the_execution_client_and_restarting()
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

    /// <summary>Waits until the libraries receive new events. Some start slightly after they report being ready.</summary>
    /// <returns>The height from which every library has all events.</returns>
    private static async Task<int> MeetAsync(Anvil anvil, JsPeer watcher, EventContract contract, string library = "")
    {
        int before = await FindHeightAsync(anvil);
        long started = TimeProvider.System.GetTimestamp();
        while (true)
        {
            Dictionary<string, JsonObject> read = await ReadAsync(watcher, library);
            if (read.Values.All(l => l.Any(e => (int)e.Value! > before))) return await FindHeightAsync(anvil) + 1;
            Assert.True(
                TimeProvider.System.GetElapsedTime(started) < TestTime.Max,
                $"A client received no events: {JsonSerializer.Serialize(read)}");
            await contract.MineAsync(1);
            await Task.Delay(200, Token);
        }
    }

    private static async Task<int> FindHeightAsync(Anvil anvil) =>
        Convert.ToInt32((string)(await anvil.CallAsync("eth_blockNumber"))!, 16);

    /// <summary>Returns each library's current view: transactions with an event, and their block heights.</summary>
    /// <param name="library">The only library to check, even if the others have failed. Empty to check all.</param>
    private static async Task<Dictionary<string, JsonObject>> ReadAsync(JsPeer watcher, string library)
    {
        JsonNode answer = await watcher.CallAsync(new { mayFail = library.Length > 0 });
        return answer["logs"]!.AsObject().Where(l => l.Key.StartsWith(library, StringComparison.Ordinal))
            .ToDictionary(static l => l.Key, static l => l.Value!.AsObject());
    }

    /// <summary>Waits until each library has exactly the node's events from a given height.</summary>
    private static async Task UntilSameAsync(Anvil anvil, JsPeer watcher, int first, string library = "")
    {
        JsonNode logs = await anvil.CallAsync("eth_getLogs", new { fromBlock = $"0x{first:x}" });
        Dictionary<string, int> expected = logs.AsArray().ToDictionary(
            static l => (string)l!["transactionHash"]!, static l => Convert.ToInt32((string)l!["blockNumber"]!, 16));
        long started = TimeProvider.System.GetTimestamp();
        while (true)
        {
            string[] wrong = [.. (await ReadAsync(watcher, library)).SelectMany(l => Compare(l.Key, l.Value))];
            if (wrong is []) return;
            Assert.True(TimeProvider.System.GetElapsedTime(started) < TestTime.Max, string.Join('\n', wrong));
            await anvil.CallAsync("evm_mine");   // ethers polls for events on each new block
            await Task.Delay(200, Token);
        }

        IEnumerable<string> Compare(string name, JsonObject has)
        {
            int[] lacking = [.. expected.Where(e => !has.ContainsKey(e.Key)).Select(static e => e.Value)];
            int[] dead = [.. has.Where(e => (int)e.Value! >= first && !expected.ContainsKey(e.Key)).Select(e => (int)e.Value!)];
            if (lacking.Length > 0) yield return $"{name} lacks logs of blocks {lacking.Min()} to {lacking.Max()}";

            // ethers sends a removed log to its "orphan" subscribers, never to the contract's listener.
            if (name.StartsWith("ethers", StringComparison.Ordinal)) yield break;
            if (dead.Length > 0) yield return $"{name} has dead logs of blocks {dead.Min()} to {dead.Max()}";
        }
    }
}
