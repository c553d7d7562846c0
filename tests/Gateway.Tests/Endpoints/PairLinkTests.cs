using System.Net;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.Modules.Fleet.Pair;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>An HA pair whose instances communicate over HTTP.</summary>
public sealed class PairLinkTests
{
    private volatile string _token = TestGateway.Reader.Token;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Node_changes_replicate_in_an_HA_pair_with_an_admin_token_and_after_a_partition_heals()
    {
        using BreakableProxy there = new(), back = new();
        await using TestGateway one = await OpenAsync(there), other = await OpenAsync(back);
        (there.To, back.To) = (other.Address, one.Address);
        await UntilAsync(one, static problem => problem?.Contains("rejects the token", StringComparison.Ordinal) == true);

        // A new token takes effect immediately.
        _token = TestGateway.Admin.Token;
        await UntilAsync(one, static problem => problem is null);
        await using ScriptedEngine engine = new(TestChain.Right.Spec);
        await one.PostAsync(
            "/v1/nodes",
            $$"""
            { "name": "n-1", "chain": "{{TestGateway.ChainName}}", "engine": "{{engine.Url}}",
              "jwtSecret": "{{Convert.ToHexStringLower(engine.JwtSecret)}}" }
            """,
            HttpStatusCode.Created);
        await one.PostAsync("/v1/nodes/n-1/pause?seconds=600&why=Its%20disk%20is%20changed.", "", HttpStatusCode.OK);
        await UntilPausedAsync(true);
        NodeOverrides orders = (await other.World.Grains.GetNode("n-1").GetOverrides())!;
        Assert.Equal(engine.JwtSecret, orders.Setup.JwtSecret);
        Assert.Equal("Its disk is changed.", orders.Why);
        await TestTime.UntilAsync(
            () => one.World.Grains.GetGrain<IPairReaderGrain>(0).GetNodes(),
            static nodes => nodes is [{ Name: "n-1", State: NodeState.Paused, Head: not null, LagSeconds: > 0 }]);

        (there.To, back.To) = (null, null);
        await UntilAsync(one, static problem => problem is not null);
        await one.PostAsync("/v1/nodes/n-1/resume", "", HttpStatusCode.OK);
        Assert.Equal("paused", (string?)(await other.GetAsync("/v1/nodes/n-1"))["state"]);
        (there.To, back.To) = (other.Address, one.Address);
        await UntilPausedAsync(false);
        await UntilAsync(one, static problem => problem is null);

        Assert.False(other.World.Service<PairView>().GetSnapshot().IsStopped);
        await TestTime.UntilAsync(one.World.Service<IPairLink>().HandOverAsync, static problem => problem is null);
        Assert.True(other.World.Service<PairView>().GetSnapshot().IsStopped);

        Task UntilPausedAsync(bool isPaused) => SiloWorld.UntilAsync(
            async () =>
            {
                using HttpResponseMessage answer = await other.Client.GetAsync("/v1/nodes/n-1", Token);
                string text = await answer.Content.ReadAsStringAsync(Token);
                return answer.IsSuccessStatusCode && text.Contains("\"state\":\"paused\"", StringComparison.Ordinal) == isPaused;
            },
            $"The other instance does not show it as {(isPaused ? "paused" : "resumed")}.");
    }

    [Fact]
    public async Task Pair_link_reports_an_unpaired_instance_a_rejected_token_or_a_server_that_is_not_OpSync()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using NamedServer otherServer = new("127.0.0.1", 0, "no OpSync");
        Assert.Contains("has no pair", await SendSyncAsync(gateway.Address, TestGateway.Admin.Token), StringComparison.Ordinal);
        Assert.Contains("rejects the token", await SendSyncAsync(gateway.Address, null), StringComparison.Ordinal);
        Assert.Contains(
            "is not OpSync", await SendSyncAsync(new Uri($"http://127.0.0.1:{otherServer.Port}"), null),
            StringComparison.Ordinal);
    }

    private static async Task<string?> SendSyncAsync(Uri url, string? token)
    {
        using OutboundHttpHandler outlet = new(PatientTime.Instance);
        using PairLink link = new(() => new PairSettings(url, token), outlet, PatientTime.Instance);
        return (await link.SendAsync(new PairSyncMessage { Run = "1" })).Problem;
    }

    private Task<TestGateway> OpenAsync(BreakableProxy to) => TestGateway.OpenAsync(world: new WorldOptions
    {
        Services = services => services.AddSingleton<IPairLink>(s => new PairLink(
            () => new PairSettings(to.Near, _token), s.GetRequiredService<OutboundHttpHandler>(), PatientTime.Instance)),
    });

    private static async Task UntilAsync(TestGateway gateway, Func<string?, bool> isSo)
    {
        PairReport? pair = null;
        await SiloWorld.UntilAsync(
            async () =>
                (pair = (await gateway.World.Grains.GetHealthMonitor().Evaluate()).Pair) is not null && isSo(pair.Problem),
            () => $"{pair}");
    }
}
