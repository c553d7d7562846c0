using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts.StateSync;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Tests.Kit;
using OpSync.Gateway.Tests.Telemetry;
using OpSync.Gateway.Views;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>SiloWorld state over the REST API.</summary>
[Collection(nameof(MetricsTests))]
public sealed class StateTests
{
    private const string Path = $"/v1/chains/{TestGateway.ChainName}/states";

    [Fact]
    public async Task State_sync_is_requested_listed_and_canceled()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 3);
        string hash = TestChain.Right.HashAt(2).ToString();
        Assert.Equal("bad-block", await CodeAsync("newest", HttpStatusCode.BadRequest));
        Assert.Equal("bad-block", await CodeAsync($"2:{hash}0", HttpStatusCode.BadRequest));
        Assert.Equal("state-refused", await CodeAsync("safe", HttpStatusCode.UnprocessableEntity));
        Assert.Equal("state-refused", await CodeAsync($"3:{hash}", HttpStatusCode.UnprocessableEntity));

        Assert.Null((await gateway.GetAsync("/v1/status"))["chains"]![0]!["stateSync"]);
        JsonNode posted = await gateway.PostAsync(Path, $"{{\"block\":\"2:{hash}\"}}", HttpStatusCode.Accepted);
        Assert.Equal((2, hash, "running"), ((int)posted["number"]!, (string?)posted["hash"], (string?)posted["state"]));
        Assert.Equal(hash, (string?)Assert.Single((await gateway.GetAsync(Path))["items"]!.AsArray())!["hash"]);
        await ShownAsync("running");
        Assert.Contains(
            $"opsync_chain_states_done{TestGateway.ChainLabels} 0\n",
            await gateway.Client.GetStringAsync("/metrics", TestContext.Current.CancellationToken), StringComparison.Ordinal);
        using HttpResponseMessage removed = await gateway.Client.DeleteAsync(
            $"{Path}/{hash}", TestContext.Current.CancellationToken);
        Assert.Equal(HttpStatusCode.NoContent, removed.StatusCode);
        Assert.Equal("cancelled", (string?)(await gateway.GetAsync($"{Path}/{hash}"))["state"]);
        await ShownAsync(null);

        // The chain snapshot is cached for up to 1 second.
        async Task ShownAsync(string? state) => await SiloWorld.UntilAsync(
            async () => (string?)(await gateway.GetAsync("/v1/status"))["chains"]![0]!["stateSync"]?["state"] == state,
            $"The status does not show {state ?? "nothing"}.");

        async Task<string?> CodeAsync(string block, HttpStatusCode status) =>
            (string?)(await gateway.PostAsync(Path, $"{{\"block\":\"{block}\"}}", status))["code"];
    }

    [Fact]
    public async Task State_sync_names_its_owners_and_only_its_last_one_supersedes_or_cancels_it()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 3);
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);

        await PostAsync(gateway.Client, 2);
        JsonNode refusal = await PostAsync(syncer, 3, HttpStatusCode.ServiceUnavailable);
        Assert.Equal(("state-refused", true), ((string?)refusal["code"], (bool)refusal["retry"]!));
        Assert.Equal("running [\"admin\"]", await DeleteAsync(2, HttpStatusCode.Forbidden));
        Assert.Equal("[\"admin\",\"syncer\"]", (await PostAsync(syncer, 2))["postedBy"]?.ToJsonString());
        await PostAsync(syncer, 3, HttpStatusCode.ServiceUnavailable);
        await PostAsync(gateway.Client, 3, HttpStatusCode.ServiceUnavailable);
        Assert.Equal("running [\"admin\"]", await DeleteAsync(2, HttpStatusCode.NoContent));

        await PostAsync(gateway.Client, 3);
        Assert.Equal("superseded", (string?)(await gateway.GetAsync($"{Path}/{TestChain.Right.HashAt(2)}"))["state"]);
        await gateway.SendAsync(HttpMethod.Delete, $"{Path}/{TestChain.Right.HashAt(3)}", null, HttpStatusCode.NoContent);

        await PostAsync(syncer, 3);
        Assert.Equal("cancelled [\"syncer\"]", await DeleteAsync(3, HttpStatusCode.NoContent));
        Assert.Equal("cancelled [\"syncer\"]", await DeleteAsync(3, HttpStatusCode.NoContent));

        async Task<JsonNode> PostAsync(HttpClient client, ulong number, HttpStatusCode expected = HttpStatusCode.Accepted)
        {
            using StringContent body = new(
                $"{{\"block\":\"{number}:{TestChain.Right.HashAt(number)}\"}}", Encoding.UTF8, "application/json");
            return await TestGateway.ReadAsync(await client.PostAsync(Path, body, token), expected);
        }

        async Task<string> DeleteAsync(ulong number, HttpStatusCode expected)
        {
            string path = $"{Path}/{TestChain.Right.HashAt(number)}";
            await TestGateway.ReadAsync(await syncer.DeleteAsync(path, token), expected);
            JsonNode state = await gateway.GetAsync(path);
            return $"{(string?)state["state"]} {state["postedBy"]?.ToJsonString()}";
        }
    }

    [Fact]
    public async Task State_sync_report_is_cached_while_idle_and_fetched_on_every_read_while_a_sync_runs()
    {
        int asked = 0;
        StateReport[] states = [Report(5, StateSyncState.Complete), Report(4, StateSyncState.Superseded)];
        IStateSyncGrain grain = StubProxy.Of<IStateSyncGrain>((_, _) =>
        {
            asked++;
            return Task.FromResult(states);
        });
        ShiftedTime time = new(new FrozenTime());
        IGrainFactory grains = StubProxy.Of<IGrainFactory>((_, _) => grain);
        GrainReportReader reports = new(
            grains, new NodeStatusCache(grains, time), new Outages(time), time, NullLogger<GrainReportReader>.Instance);
        StateReportCache views = new(reports, time);
        for (int second = 0; second < 20; second++)
        {
            Assert.Equal(states[0], await views.FindAsync(TestChain.Id));
            time.Skip(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(2, asked);
        states = [Report(7, StateSyncState.Running) with { IsFollowed = true }, Report(6, StateSyncState.Running), .. states];
        views.Invalidate(TestChain.Id);
        for (int look = 0; look < 5; look++) Assert.Equal(states[1], await views.FindAsync(TestChain.Id));
        Assert.Equal(7, asked);

        static StateReport Report(ulong number, StateSyncState state) =>
            new() { Block = TestChain.Right.IdAt(number), Root = TestChain.Right.HashAt(number), State = state };
    }

    private sealed class FrozenTime : TimeProvider
    {
        public override long GetTimestamp() => 0;
    }
}
