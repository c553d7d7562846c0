using System.Net;
using System.Text.Json.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>Sync targets over the REST API: the permissions for each kind of target, and how targets end.</summary>
public sealed class TargetTests
{
    private const string Path = $"/v1/chains/{TestGateway.ChainName}/targets";

    [Fact]
    public async Task Hash_target_requires_the_admin_scope_and_a_head_target_requires_a_known_head()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        string hash = TestChain.Right.HashAt(50).ToString();
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        using StringContent body = new(
            $"{{\"to\":\"{hash}\"}}", new System.Net.Http.Headers.MediaTypeHeaderValue("application/json"));
        using HttpResponseMessage refused = await syncer.PostAsync(Path, body, TestContext.Current.CancellationToken);
        Assert.Equal("forbidden", (string?)(await TestGateway.ReadAsync(refused, HttpStatusCode.Forbidden))["code"]);
        Assert.Equal(
            "no-head", (string?)(await gateway.PostAsync(Path, """{"to":"safe"}""", HttpStatusCode.UnprocessableEntity))["code"]);
        Assert.Equal(
            "bad-target", (string?)(await gateway.PostAsync(Path, """{"to":"newest"}""", HttpStatusCode.BadRequest))["code"]);

        ScriptedPeer peer = ScriptedPeer.Honest("honest");
        peer.Ancestors = TestChain.Right;
        await gateway.World.AddAsync(peer);
        await gateway.PostAsync(Path, $"{{\"to\":\"{hash}\",\"first\":20}}", HttpStatusCode.Accepted);
        JsonNode target = await gateway.GetAsync($"{Path}/{hash}");
        await SiloWorld.UntilAsync(
            async () => (string?)(target = await gateway.GetAsync($"{Path}/{hash}"))["state"] != "running",
            () => target.ToJsonString());
        Assert.Equal(("complete", 50), ((string?)target["state"], (int)target["number"]!));
        Assert.Equal("[\"admin\"]", target["postedBy"]?.ToJsonString());
        Assert.Contains("honest", target["asked"]!.AsArray().Select(static a => (string?)a));
        Assert.Equal(hash, (string?)Assert.Single((await gateway.GetAsync(Path))["items"]!.AsArray())!["hash"]);
        await gateway.World.AssertHoldsAsync(20, 50);
    }
}
