using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>A peer, range or chain with unreadable state is listed with that problem and does not hide the others.</summary>
public sealed class UnreadableItemTests
{
    private const string Spoilt = "spoilt";

    private static IOException Unreadable => new("State 'peer' has only 3 bytes.");

    [Fact]
    public async Task Peer_with_unreadable_grain_state_is_still_listed_by_REST_and_opp2p_peers()
    {
        await using TestGateway gateway =
            await TestGateway.OpenAsync(grains: static inner => StubProxy.Over(inner, (method, args) =>
            method.ReturnType == typeof(IPeerGrain) && args[0] is Spoilt
                ? StubProxy.Of<IPeerGrain>(static (_, _) => Task.FromException<PeerReport>(Unreadable))
                : null));
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"), ScriptedPeer.Honest(Spoilt));

        JsonArray listed = (await gateway.GetAsync("/v1/peers"))["items"]!.AsArray();
        JsonNode rpc = (await gateway.PostAsync(
            $"/rpc/{TestChain.Id}", """{"jsonrpc":"2.0","id":1,"method":"opp2p_peers","params":[false]}""",
            System.Net.HttpStatusCode.OK))["result"]!;

        Assert.Equal(
            [(Spoilt, false), ("honest", true)], listed.Select(p => ((string)p!["peerId"]!, (string)p["state"]! == "ok")));
        Assert.Contains("Status is unavailable", (string)listed[0]!["state"]!, StringComparison.Ordinal);
        Assert.Equal(["honest", Spoilt], rpc["peers"]!.AsObject().Select(p => p.Key).Order());
    }

    [Fact]
    public async Task Range_with_unreadable_grain_state_is_listed_with_the_state_unknown()
    {
        string spoilt = "";
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: inner => StubProxy.Over(inner, (method, args) =>
            method.ReturnType == typeof(ISyncRangeGrain) && spoilt.Length > 0
                && args.OfType<string>().Any(a => a.Contains(spoilt, StringComparison.Ordinal))
                ? StubProxy.Of<ISyncRangeGrain>(static (_, _) => Task.FromException<RangeReport>(Unreadable))
                : null));
        string[] ids = [await gateway.PostRangeAsync(1, 10), await gateway.PostRangeAsync(20, 30)];
        spoilt = ids[0].Split('-')[1];

        JsonArray listed = (await gateway.GetAsync("/v1/ranges"))["items"]!.AsArray();

        Assert.Equal([(ids[1], "running"), (ids[0], "unknown")], listed.Select(r => ((string)r!["id"]!, (string)r["state"]!)));
        Assert.Contains("Status is unavailable", (string)listed[1]!["stall"]!["text"]!, StringComparison.Ordinal);
    }

    /// <summary>
    /// The chain's grains are blocked on a hung disk. A restart would not fix that and would interrupt the other chain.
    /// </summary>
    [Fact]
    public async Task Liveness_and_read_readiness_probes_pass_while_the_grains_of_one_of_two_chains_fail()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            others: [new GatewayChain("well", Networks.OpSepolia)],
            grains: static inner => StubProxy.Over(inner, static (method, args) =>
                args is not [long id, ..] || id != (long)TestChain.Id ? null
                : method.ReturnType == typeof(IChainGrain)
                    ? StubProxy.Of<IChainGrain>(static (_, _) => new TaskCompletionSource<ChainReport>().Task)
                : method.ReturnType == typeof(IHeadGrain)
                    ? StubProxy.Of<IHeadGrain>(static (_, _) => Task.FromException<HeadsReport>(Unreadable))
                : null));
        await gateway.GetAsync("/healthz");
        await gateway.GetAsync("/readyz/reads");
    }

    [Fact]
    public async Task Status_lists_both_chains_and_a_problem_only_for_the_one_with_unreadable_grain_state()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            others: [new GatewayChain(Spoilt, Networks.OpSepolia)],
            grains: static inner => StubProxy.Over(inner, static (method, args) =>
                method.ReturnType == typeof(IChainGrain) && args[0] is (long)11_155_420
                    ? StubProxy.Of<IChainGrain>(static (_, _) => Task.FromException<ChainReport>(Unreadable))
                    : null));

        foreach (JsonArray chains in new[]
        {
            (await gateway.GetAsync("/v1/chains"))["items"]!.AsArray(),
            (await gateway.GetAsync("/v1/status"))["chains"]!.AsArray()
        })
        {
            Assert.Equal(
                [(TestGateway.ChainName, false), (Spoilt, true)],
                chains.Select(c => ((string)c!["name"]!, c["problem"] is not null)));
        }
    }
}
