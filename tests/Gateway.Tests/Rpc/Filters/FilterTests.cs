using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Rpc.Filters;

/// <c>eth_newBlockFilter</c> and related methods.
public sealed class FilterTests
{
    [Fact]
    public async Task Block_filter_returns_each_new_block_once_including_after_a_reorg()
    {
        FakeChainTip tip = new();
        tip.Grow(290, 300);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over);
        string filter = (string)(await ResultAsync(gateway, "eth_newBlockFilter"))!;
        Assert.Empty((await ResultAsync(gateway, "eth_getFilterChanges", filter))!.AsArray());

        tip.Grow(301, 303);
        Assert.Equal([301, 302, 303], await ReadAsync(gateway, filter, TestChain.Right, 3));
        Assert.Empty((await ResultAsync(gateway, "eth_getFilterChanges", filter))!.AsArray());
        tip.Reorganise(300, 303);
        Assert.Equal([300, 301, 302, 303], await ReadAsync(gateway, filter, TestChain.Fork, 4));

        Assert.True((bool)(await ResultAsync(gateway, "eth_uninstallFilter", filter))!);
        Assert.False((bool)(await ResultAsync(gateway, "eth_uninstallFilter", filter))!);
        Assert.Equal(
            "filter not found", (string)(await CallAsync(gateway, "eth_getFilterChanges", filter))["error"]!["message"]!);
        HeadFeeds feeds = gateway.Services.GetRequiredService<HeadFeeds>();
        tip.Grow(304, 304);
        await SiloWorld.UntilAsync(() => Task.FromResult(feeds.Count == 0), () => "The chain is still followed.");
    }

    [Fact]
    public async Task Filters_above_the_limit_are_rejected_and_a_filter_that_falls_too_far_behind_is_dropped()
    {
        FakeChainTip tip = new();
        tip.Grow(1, 1);
        await using TestGateway gateway =
            await TestGateway.OpenAsync(grains: tip.Over, rpc: new RpcLimits { CallerFiltersMax = 1 }, sharesSilo: true);
        string filter = (string)(await ResultAsync(gateway, "eth_newBlockFilter"))!;
        Assert.Equal(-32005, (int)(await CallAsync(gateway, "eth_newBlockFilter"))["error"]!["code"]!);

        HeadFeed feed = await gateway.Services.GetRequiredService<HeadFeeds>().EnterAsync(
            new GatewayChain(TestGateway.ChainName, TestChain.Right.Spec));
        for (ulong last = 200; last <= 600; last += 200)
        {
            tip.Grow(last == 200 ? 2 : last - 199, last);
            await SiloWorld.UntilAsync(
                () => Task.FromResult(feed.Log.Last == (long)last - 1), () => $"{feed.Log.Last} heads were published.");
        }

        feed.Leave();
        Assert.Equal(
            "filter not found", (string)(await CallAsync(gateway, "eth_getFilterChanges", filter))["error"]!["message"]!);
    }

    /// <summary>Polls until the given number of blocks has arrived, and returns their heights on a chain.</summary>
    private static async Task<ulong[]> ReadAsync(TestGateway gateway, string filter, TestChain chain, int count)
    {
        List<string> hashes = [];
        await SiloWorld.UntilAsync(
            async () =>
            {
                hashes.AddRange(
                    (await ResultAsync(gateway, "eth_getFilterChanges", filter))!.AsArray().Select(static h => (string)h!));
                return hashes.Count >= count;
            },
            () => string.Join(' ', hashes));
        return [.. hashes.Select(
            h => Enumerable.Range(290, 20).Select(static n => (ulong)n).Single(n => chain.HashAt(n).ToString() == h))];
    }

    private static async Task<JsonNode?> ResultAsync(TestGateway gateway, string method, params string[] parameters)
    {
        JsonNode answer = await CallAsync(gateway, method, parameters);
        Assert.Null(answer["error"]);
        return answer["result"];
    }

    private static Task<JsonNode> CallAsync(TestGateway gateway, string method, params string[] parameters)
    {
        string list = string.Join(',', parameters.Select(static p => $"\"{p}\""));
        return gateway.PostAsync(
            "/rpc/samples", $$"""{"jsonrpc":"2.0","id":1,"method":"{{method}}","params":[{{list}}]}""", HttpStatusCode.OK);
    }
}
