using System.Data;
using System.Net;
using System.Text.Json.Nodes;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>The <c>driver</c> field of the routes that add and change a node.</summary>
public sealed class NodeDriverTests
{
    [Fact]
    public async Task Patch_keeps_the_other_settings_and_post_replaces_them()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        JsonObject node = new() { ["name"] = "n", ["chain"] = TestGateway.ChainName, ["engine"] = $"{engine.Url}" };
        string bare = node.ToJsonString();
        node["jwtSecret"] = Convert.ToHexStringLower(engine.JwtSecret);
        node["rpc"] = $"{engine.Url}";
        node["head"] = "1h";
        node["skipSyncStartCheck"] = true;
        await PatchAsync("opsync", HttpStatusCode.NotFound);
        await gateway.PostAsync("/v1/nodes", node.ToJsonString(), HttpStatusCode.Created);
        NodeSetup before = await ReadAsync();

        await PatchAsync("opsync", HttpStatusCode.OK);
        await PatchAsync("unknown", HttpStatusCode.BadRequest);
        Assert.Equivalent(before with { IsSoleDriver = true }, await ReadAsync(), strict: true);
        await PatchAsync("any", HttpStatusCode.OK);
        Assert.Equivalent(before, await ReadAsync(), strict: true);

        await gateway.PostAsync("/v1/nodes", bare, HttpStatusCode.Created);
        Assert.True(await ReadAsync() is { JwtSecret: null, Rpc: null, Head: null });

        Task PatchAsync(string driver, HttpStatusCode expected) =>
            gateway.SendAsync(HttpMethod.Patch, "/v1/nodes/n", $$"""{"driver":"{{driver}}"}""", expected);

        async Task<NodeSetup> ReadAsync() => (await gateway.World.Grains.GetNode("n").GetOverrides())!.Setup;
    }

    [Fact]
    public async Task Concurrent_patches_all_apply_and_a_late_one_does_not_restore_a_removed_node()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        JsonObject node = new() { ["name"] = "n", ["chain"] = TestGateway.ChainName, ["engine"] = $"{engine.Url}" };
        node["jwtSecret"] = Convert.ToHexStringLower(engine.JwtSecret);
        string[] patches = ["""{"driver":"opsync"}""", """{"head":"1h"}""", """{"skipSyncStartCheck":true}"""];
        INodeGrain grain = gateway.World.Grains.GetNode("n");
        for (int round = 0; round < 10; round++)
        {
            await gateway.PostAsync("/v1/nodes", node.ToJsonString(), HttpStatusCode.Created);
            await Task.WhenAll(patches.Select(p => gateway.SendAsync(HttpMethod.Patch, "/v1/nodes/n", p, HttpStatusCode.OK)));
            Assert.True((await grain.GetOverrides())!.Setup is { IsSoleDriver: true, Head: "1h", SkipsStartCheck: true });
        }

        NodeSetup last = (await grain.GetOverrides())!.Setup;
        await grain.Remove();
        await Assert.ThrowsAsync<DBConcurrencyException>(() => grain.Configure(last with { Expected = last }));
    }

    [Fact]
    public async Task Delete_completes_an_interrupted_removal()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.Grains.GetNodeRegistry().Add("n");

        await gateway.SendAsync(HttpMethod.Delete, "/v1/nodes/n", null, HttpStatusCode.NoContent);

        Assert.Empty(await gateway.World.Grains.GetNodeRegistry().List());
        await gateway.SendAsync(HttpMethod.Delete, "/v1/nodes/n", null, HttpStatusCode.NotFound);
    }

    [Fact]
    public async Task Driver_of_a_posted_node_is_stored_if_valid_and_rejected_otherwise()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        Assert.Equal((true, false), await AddAsync("opsync"));
        Assert.Equal((false, true), await AddAsync("op-supernode"));
        Assert.Equal((false, false), await AddAsync(null));
        Assert.Equal("bad-driver", (string?)(await PostAsync("engine", "op-node", HttpStatusCode.BadRequest))["code"]);
        Assert.Equal("bad-driver", (string?)(await PostAsync("opNode", "opsync", HttpStatusCode.BadRequest))["code"]);

        async Task<(bool IsSoleDriver, bool HasSupernode)> AddAsync(string? driver)
        {
            await PostAsync("engine", driver, HttpStatusCode.Created);
            NodeSetup setup = (await gateway.World.Grains.GetNode("n").GetOverrides())!.Setup;
            return (setup.IsSoleDriver, setup.HasSupernode);
        }

        Task<JsonNode> PostAsync(string kind, string? driver, HttpStatusCode expected) => gateway.PostAsync(
            "/v1/nodes",
            new JsonObject { ["name"] = "n", ["chain"] = TestGateway.ChainName, [kind] = $"{engine.Url}", ["driver"] = driver }
                .ToJsonString(),
            expected);
    }
}
