using System.Net;
using System.Text.Json.Nodes;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>The <c>driver</c> field of <c>POST /v1/nodes</c>.</summary>
public sealed class NodeDriverTests
{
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
