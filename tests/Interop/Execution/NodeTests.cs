using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Execution;

/// <summary>One service keeps a real execution client and nine scripted ones at the tip.</summary>
[Full(Part.Interop)]
public sealed class NodeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Ten_execution_clients_reach_the_tip_from_shared_downloads_and_a_killed_one_recovers(bool isPrague)
    {
        using TempDirectory directory = new();
        await using EthereumJsClient builder = await EthereumJsClient.StartAsync(
            isPrague), first = await EthereumJsClient.StartAsync(isPrague);
        await builder.BuildAsync(50);
        string rollup = Path.Combine(directory.Path, "rollup.json");
        await builder.WriteRollupAsync(rollup);
        ChainSpec chain = await builder.ReadChainAsync();
        List<ScriptedEngine> others = [.. Enumerable.Range(0, 9).Select(_ => new ScriptedEngine(chain))];
        try
        {
            string secret = Path.Combine(directory.Path, "zeros.hex");
            await File.WriteAllTextAsync(secret, Convert.ToHexStringLower(others[0].JwtSecret), Token);
            await using Service service = await Service.StartAsync(
            [
                "--rollup", rollup, "--data-dir", Path.Combine(directory.Path, "data"), "--set", "chains[0].follow.depth=all",
                "--source", builder.Rpc.ToString(), "--set", "chains[0].sourceKind=execution",
                "--set", "chains[0].follow.finality=source", "--endpoint", builder.Rpc.ToString(),
                "--engine", first.Engine.ToString(), "--engine-jwt", first.JwtFile,
                .. others.SelectMany((o, i) => new[]
                {
                    "--set", $"nodes[{i + 1}].engine={o.Url}", "--set", $"nodes[{i + 1}].jwtSecret={secret}",
                }),
            ]);
            await UntilAsync(service, 50);
            Assert.Equal(await HeadAsync(builder), await HeadAsync(first));
            Assert.All(others, static o => Assert.Equal((50UL, 0), (o.Head, o.Model.Mistakes.Count)));
            JsonArray sources = (await service.GetAsync("/v1/peers"))["items"]!.AsArray();

            // Blocks are downloaded once for all nodes (ten downloads would be 500). On a busy machine, some blocks are requested
            // twice.
            Assert.InRange(sources.Sum(static source => (int)source!["ok"]!), 50, 100);

            // New blocks arrive while the real client is killed. It restarts with some blocks lost.
            await builder.BuildAsync(10);
            await first.KillAsync();
            await builder.BuildAsync(10);

            // After a rewind between two payloads, ethereumjs can return SYNCING indefinitely, so it gets none meanwhile.
            (await service.Http.PostAsync("/v1/nodes/node-0/pause", null, Token)).EnsureSuccessStatusCode();
            await using EthereumJsClient again = await EthereumJsClient.StartAsync(isPrague, first.DataDirectory);
            await again.CallAsync("debug_setHead", "0x14");
            (await service.Http.PostAsync("/v1/nodes/node-0/resume", null, Token)).EnsureSuccessStatusCode();
            await UntilAsync(service, 70);
            Assert.Equal(await HeadAsync(builder), await HeadAsync(again));
        }
        finally
        {
            foreach (ScriptedEngine engine in others) await engine.DisposeAsync();
        }
    }

    private static async Task<string> HeadAsync(EthereumJsClient client) =>
        (string)(await client.CallAsync("eth_getBlockByNumber", "latest", false))!["hash"]!;

    private static async Task UntilAsync(Service service, int head)
    {
        await TestTime.UntilAsync(
            () => service.Http.GetStringAsync("/v1/nodes", Token), AreAllAtHead,
            nodes => $"Not all nodes reached block {head}: {nodes}");

        bool AreAllAtHead(string nodes)
        {
            JsonArray all = JsonNode.Parse(nodes)!["items"]!.AsArray();

            // The chain is not advancing, so a fully synced node may be in the waiting state.
            return all.Count == 10
                && all.All(n => (string)n!["state"]! is "atTip" or "waiting" && (int?)n["head"]?["number"] == head);
        }
    }
}
