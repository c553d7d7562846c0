using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>This build opens and continues with the data that a released version stored.</summary>
[InProcess]
public sealed class UpgradeTests(SharedChains chains) : IDisposable
{
    private const long Blocks = 64;

    /// <summary>
    /// Disables dialing, so that a range can complete only from stored blocks and no recorded address is contacted.
    /// </summary>
    private static readonly string[] Alone = ["--p2p-allow-only", "--p2p-allow", "192.0.2.1"];

    private readonly TempDirectory _temp = new();

    public static TheoryData<string> Commits => [.. ReleasedFiles.All.Select(r => r.Commit)];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Long]
    [Theory]
    [MemberData(nameof(Commits))]
    public async Task Service_resumes_from_the_data_directory_of_a_killed_released_version(string commit)
    {
        ReleasedFiles released = ReleasedFiles.Of(commit);
        await released.ExtractAsync("up.tar.gz", _temp["data"], Token);
        byte[] identity = await File.ReadAllBytesAsync(_temp["data/identity.key"], Token);
        string[] stored = [.. released.Names, "--data-dir", _temp[$"data/{ReleasedFiles.ChainId}"]];
        long before = (await released.AnswersAsync("up.json", Token))["ranges"]!.AsArray().Sum(r => (long)r!["stored"]!);
        Assert.Equal(before, await VerifyAsync(released, stored));
        await released.UnpackAsync("blocks.opsync.gz", _temp["blocks.opsync"], Token);
        Opsync.Result imported = (await Opsync.RunAsync(["import", _temp["blocks.opsync"], .. stored])).ExpectExit(0);
        Assert.StartsWith($"{Blocks - before} new blocks", imported.Output, StringComparison.Ordinal);

        await AssertGoesOnAsync(released, "up.json", "--data-dir", _temp["data"]);

        Assert.Equal(Blocks, await VerifyAsync(released, stored));
        Assert.Equal(identity, await File.ReadAllBytesAsync(_temp["data/identity.key"], Token));
    }

    [Long]
    [Theory]
    [MemberData(nameof(Commits))]
    public async Task Service_resumes_from_the_database_of_a_killed_released_version(string commit)
    {
        ReleasedFiles released = ReleasedFiles.Of(commit);
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        string database = await server.CreateDatabaseAsync();
        await released.UnpackAsync("database.sql.gz", _temp["database.sql"], Token);
        await server.RestoreAsync(database, _temp["database.sql"]);
        (await Opsync.RunAsync("migrate", "--postgres", database)).ExpectExit(0);
        string[] stored = [.. released.Names, "--postgres", database];
        Assert.Equal(Blocks, await VerifyAsync(released, stored));

        await AssertGoesOnAsync(released, "database.json", "--data-dir", _temp["data"], "--postgres", database);
    }

    [Long]
    [Theory]
    [MemberData(nameof(Commits))]
    public async Task Sync_directory_of_a_released_version_is_complete_and_nothing_is_refetched(string commit)
    {
        ReleasedFiles released = ReleasedFiles.Of(commit);
        await released.ExtractAsync("sync.tar.gz", _temp["data"], Token);
        string[] stored = [.. released.Names, "--data-dir", _temp["data"]];
        Assert.Equal(Blocks, await VerifyAsync(released, stored));

        ServedChain other = await chains.SmallAsync();
        JsonObject done = (await Opsync.RunAsync(
            [
                "sync", "--first", "1", "--last", $"{Blocks}", "--anchor", released.Anchor,
                "--peer", other.Server.Address, "--json", .. stored
            ])).ExpectExit(0).Json;

        Assert.Equal(Blocks, (long)done["stored"]!);
        Assert.All(done["peers"]!.AsArray(), p => Assert.Equal(0, (long)p!["requests"]!));
    }

    [Fact]
    public async Task Upgrade_check_reports_pending_migrations_and_changes_nothing()
    {
        ReleasedFiles released = ReleasedFiles.First;
        await released.ExtractAsync("up.tar.gz", _temp["data"], Token);
        string chain = _temp[$"data/{ReleasedFiles.ChainId}"];
        string[] check = ["upgrade-check", "--data-dir", _temp["data"]], files = ["blocks.db", "blocks.db-wal"];
        byte[][] before = [.. files.Select(f => File.ReadAllBytes(Path.Combine(chain, f)))];

        Opsync.Result found = (await Opsync.RunAsync(check)).ExpectExit(0);
        Assert.Contains("Migration needed: schema 1 becomes", found.Output, StringComparison.Ordinal);
        Assert.Equal(before, files.Select(f => File.ReadAllBytes(Path.Combine(chain, f))));

        await released.UnpackAsync("blocks.opsync.gz", _temp["blocks.opsync"], Token);
        (await Opsync.RunAsync(["import", _temp["blocks.opsync"], .. released.Names, "--data-dir", chain])).ExpectExit(0);
        Assert.DoesNotContain("becomes", (await Opsync.RunAsync(check)).ExpectExit(0).Output, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task Export_file_of_a_released_version_is_imported_into_an_empty_directory(string commit)
    {
        ReleasedFiles released = ReleasedFiles.Of(commit);
        await released.UnpackAsync("blocks.opsync.gz", _temp["blocks.opsync"], Token);
        string[] stored = [.. released.Names, "--data-dir", _temp["data"]];

        (await Opsync.RunAsync(["import", _temp["blocks.opsync"], "--anchor", released.Anchor, .. stored])).ExpectExit(0);

        Assert.Equal(Blocks, await VerifyAsync(released, stored));
    }

    /// <summary>
    /// Starts the service and asserts that the open range completes without requests and that range and peer state is preserved.
    /// </summary>
    private static async Task AssertGoesOnAsync(ReleasedFiles released, string answers, params string[] where)
    {
        JsonNode before = await released.AnswersAsync(answers, Token);
        await using Service service = await Service.StartAsync([.. released.Names, .. Alone, .. where]);
        JsonNode open = before["ranges"]!.AsArray().Single(r => (ulong)r!["first"]! == 1)!;

        JsonNode done = await service.UntilAsync((string)open["id"]!, r => (string?)r["state"] == "complete");

        Assert.Equal((32, 0, 0), ((int)done["stored"]!, (int)done["bytes"]!, done["shares"]!.AsArray().Count));
        Assert.NotNull(done["ended"]);
        Assert.Equal(open["began"] is null, done["began"] is null);   // not every release recorded it
        JsonArray ranges = await ListAsync(service, "ranges"),
            peers = await ListAsync(service, "peers"), blocked = await ListAsync(service, "blocked");
        foreach (JsonNode? range in before["ranges"]!.AsArray().Where(r => r != open))
            AssertHas(ranges, "id", range!, [.. range!.AsObject().Select(m => m.Key)]);
        foreach (JsonNode? entry in before["blocked"]!.AsArray())
            AssertHas(blocked, "subject", entry!, "kind", "byOperator", "until");
        foreach (JsonNode? peer in before["peers"]!.AsArray())
        {
            // The score decays over time. The counters and the ledger from which it is derived are preserved.
            JsonNode now = AssertHas(
                peers, "peerId", peer!, "addresses", "chains", "configured", "protected",
                "bannedUntil", "requests", "ok", "notFound", "rateLimited", "timeouts", "failed",
                "malformed", "rejected", "bytes");
            foreach (JsonNode? entry in peer!["ledger"]!.AsArray())
                Assert.Contains(now["ledger"]!.AsArray(), e => JsonNode.DeepEquals(e, entry));
        }

        Assert.Equal(0, await service.StopAsync());
    }

    /// <summary>Finds the item with the same key and compares the given members.</summary>
    private static JsonNode AssertHas(JsonArray items, string key, JsonNode expected, params string[] members)
    {
        JsonNode found = Assert.Single(items, i => JsonNode.DeepEquals(i![key], expected[key]))!;
        Assert.All(members, m => Assert.True(
            JsonNode.DeepEquals(expected[m], found[m]),
            $"{m} was {expected[m]?.ToJsonString()} and is {found[m]?.ToJsonString()}"));
        return found;
    }

    private static async Task<JsonArray> ListAsync(Service service, string what) =>
        JsonNode.Parse(await service.Http.GetStringAsync($"/v1/{what}", Token))!["items"]!.AsArray();

    private static async Task<long> VerifyAsync(ReleasedFiles released, string[] stored) =>
        (long)(await Opsync.RunAsync(["blocks", "verify", "--anchor", released.Anchor, "--json", .. stored]))
            .ExpectExit(0).Json["verified"]!;
}
