using System.Text.Json.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.State;

/// <summary>A running service serves a state imported by a command, from either storage backend.</summary>
[InProcess]
public sealed class StateServiceTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Long]
    [Fact]
    public async Task Status_shows_the_state_that_is_being_fetched()
    {
        using TempDirectory temp = new();
        await DevnetStore.MakeAsync(Path.Combine(temp["data"], $"{DevnetBlocks.ChainId}"));
        await using Service service = await Service.StartAsync("--rollup", DevnetBlocks.Rollup, "--data-dir", temp["data"]);
        string[] where = ["--gateway", service.Address];
        Assert.DoesNotContain("the state of block", (await Opsync.RunAsync(["status", "--wide", .. where])).ExpectExit(0).Output);

        // The timeout also limits each request, so the command shows the progress only once the service responds that fast.
        Opsync.Result fetch = await TestTime.UntilAsync(
            () => Opsync.RunAsync(["state", "fetch", "--block", DevnetBlocks.Anchor, "--timeout", "0.5", .. where]),
            static result => !result.ExpectExit(3).Error.Contains("did not respond within", StringComparison.Ordinal));
        Assert.Contains("The fetch continues at", fetch.ExpectExit(3).Error);
        string expected = $"0.0 % of the state of block {DevnetBlocks.Last}, 0 nodes/s";
        Assert.Contains(expected, fetch.Output);
        string status = await TestTime.UntilAsync(
            async () => (await Opsync.RunAsync(["status", "--wide", .. where])).ExpectExit(0).Output,
            static s => s.Contains("No source", StringComparison.Ordinal));
        Assert.Contains($"{expected}: No source of the state is known.", status);
    }

    [Long]
    [Fact]
    public async Task Service_serves_a_state_from_its_data_directory()
    {
        using TempDirectory temp = new();
        await DevnetStore.MakeAsync(Path.Combine(temp["data"], $"{DevnetBlocks.ChainId}"));
        string[] where = ["--rollup", DevnetBlocks.Rollup, "--data-dir", temp["data"]];
        await ImportAsync(where);
        await using Service service = await Service.StartAsync(where);
        await AssertAnswersAsync(service);
    }

    [Long]
    [Fact]
    public async Task Service_serves_a_state_imported_into_its_database_while_it_runs()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        using TempDirectory temp = new();
        await using PostgresServer server = await PostgresServer.StartAsync();
        string connection = await server.CreateDatabaseAsync();
        RollupFile rollup = RollupFile.Read(DevnetBlocks.Rollup);
        ChainIdentity chain = new(rollup.Chain.ChainId, rollup.Chain.Genesis.Hash);
        await using (PostgresDatabase database = await PostgresDatabase.OpenAsync(
            new PostgresOptions { ConnectionString = connection }, null, Token))
        {
            await DevnetStore.FillAsync(await database.OpenBlocksAsync(chain, Token), rollup.Chain);
        }

        string[] where = ["--rollup", DevnetBlocks.Rollup, "--postgres", connection];
        await using Service service = await Service.StartAsync([.. where, "--data-dir", temp["data"]]);
        await AssertHasNoneAsync(service);
        Assert.Equal("No state is stored.\n", (await Opsync.RunAsync(["state", "list", .. where])).ExpectExit(0).Output);
        await ImportAsync(where);
        await AssertAnswersAsync(service);
        (await Opsync.RunAsync(["state", "verify", .. where])).ExpectExit(0);
        JsonObject pruned = (await Opsync.RunAsync(["state", "prune", "--keep", "0", "--json", .. where])).ExpectExit(0).Json;
        Assert.True((long)pruned["deleted"]! > 1_000, pruned.ToJsonString());
        await AssertHasNoneAsync(service);
    }

    private static async Task ImportAsync(string[] where) =>
        (await Opsync.RunAsync(["state", "import", DevnetDump.File, "--block", DevnetBlocks.Anchor, .. where])).ExpectExit(0);

    private static async Task AssertHasNoneAsync(Service service) => Assert.Contains(
        "no state of this chain", (string?)(await CallAsync(service, "[]"))["error"]!["message"], StringComparison.Ordinal);

    private static async Task AssertAnswersAsync(Service service)
    {
        JsonNode expected = JsonNode.Parse(DevnetDump.Proofs)![0]!;
        JsonArray keys = [.. expected["storageProof"]!.AsArray().Select(static s => s!["key"]!.DeepClone())];
        JsonNode answer = await CallAsync(service, keys.ToJsonString());
        Assert.True(JsonNode.DeepEquals(expected, answer["result"]), answer.ToJsonString());
    }

    /// <summary>Requests the first recorded proof.</summary>
    private static async Task<JsonNode> CallAsync(Service service, string keys)
    {
        JsonNode address = JsonNode.Parse(DevnetDump.Proofs)![0]!["address"]!;
        JsonArray parameters = [address.DeepClone(), JsonNode.Parse(keys), "latest"];
        JsonObject call = new() { ["jsonrpc"] = "2.0", ["id"] = 1, ["method"] = "eth_getProof", ["params"] = parameters };
        using HttpResponseMessage answer = await service.Http.PostAsJsonAsync("/rpc", call, Token);
        return (await answer.Content.ReadFromJsonAsync<JsonNode>(Token))!;
    }
}
