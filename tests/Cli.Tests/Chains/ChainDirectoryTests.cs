using System.Text.Json.Nodes;
using OpSync.Cli.Arguments;
using OpSync.Codec.OpStack;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Chains;

/// <summary>A chain needs to be specified only once; afterwards its directory identifies it.</summary>
public sealed class ChainDirectoryTests : IDisposable
{
    private const ulong OpMainnet = 10;

    private static readonly ulong Own = ulong.Parse(ReleasedFiles.ChainId, System.Globalization.CultureInfo.InvariantCulture);
    private static readonly string Rollup = ReleasedFiles.First.PathOf("rollup.json");

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData(null, "op-mainnet", OpMainnet)]
    [InlineData("rollup.json", null, 7735701ul)]
    public async Task Directory_records_the_chain_that_was_specified_once(string? rollup, string? network, ulong chainId)
    {
        await ChainLocation.Find(_temp["data"], network, rollup is null ? null : ReleasedFiles.First.PathOf(rollup))
            .OpenWriter().DisposeAsync();

        ChainLocation again = ChainLocation.Find(_temp["data"], null, null);

        Assert.Equal((chainId, _temp["data"]), (again.Chain.ChainId, again.Directory));
        await again.OpenWriter().DisposeAsync();
        Assert.Equal(chainId, ChainLocation.Find(_temp["data"], null, null).Chain.ChainId);
    }

    [Fact]
    public async Task Directory_records_the_most_recently_specified_chain_config()
    {
        const string network = "unichain-mainnet";
        Assert.True(SuperchainRegistry.TryGet(network, out _, out ReadOnlyMemory<byte> json));
        await File.WriteAllBytesAsync(_temp["rollup.json"], json, TestContext.Current.CancellationToken);
        await ChainLocation.Find(_temp["data"], null, _temp["rollup.json"]).OpenWriter().DisposeAsync();
        Assert.NotNull(ChainLocation.Find(_temp["data"], null, null).Rollup);

        await ChainLocation.Find(_temp["data"], network, null).OpenWriter().DisposeAsync();

        Assert.Null(ChainLocation.Find(_temp["data"], null, null).Rollup);
    }

    [Fact]
    public void Directory_without_a_recorded_chain_requires_a_chain_option() =>
        Assert.Contains(
            "--rollup FILE", Assert.Throws<UsageException>(() => ChainLocation.Find(_temp["data"], null, null)).Message,
            StringComparison.Ordinal);

    [Fact]
    public async Task Service_defaults_to_the_chains_in_its_data_directory()
    {
        await MakeServiceAsync();

        Assert.Equal([("op-mainnet", OpMainnet), ($"chain-{Own}", Own)], Plan().Chains.Select(c => (c.Name, c.Spec.ChainId)));
        Assert.Equal([OpMainnet], Plan(("chains[0].network", "op-mainnet")).Chains.Select(c => c.Spec.ChainId));
    }

    [Fact]
    public async Task Commands_find_a_chain_in_the_data_directory_of_the_service()
    {
        await MakeServiceAsync();

        Assert.Equal(_temp[$"data/{Own}"], ChainLocation.Find(_temp["data"], null, Rollup).Directory);
        Assert.Equal(_temp["data/11155420"], ChainLocation.Find(_temp["data"], "op-sepolia", null).Directory);
        Assert.Contains(
            _temp["data/10"], Assert.Throws<UsageException>(() => ChainLocation.Find(_temp["data"], null, null)).Message,
            StringComparison.Ordinal);
        Directory.Delete(_temp["data/10"], recursive: true);
        Assert.Equal(
            (Own, _temp[$"data/{Own}"]),
            (ChainLocation.Find(_temp["data"], null, null).Chain.ChainId,
                ChainLocation.Find(_temp["data"], null, null).Directory));
    }

    [Fact]
    public async Task Config_check_rejects_a_new_genesis_until_the_chain_is_deleted()
    {
        await MakeServiceAsync();
        JsonNode reset = JsonNode.Parse(await File.ReadAllTextAsync(Rollup, TestContext.Current.CancellationToken))!;
        reset["genesis"]!["l2"]!["hash"] = $"0x{new string('7', 64)}";
        await File.WriteAllTextAsync(_temp["reset.json"], reset.ToJsonString(), TestContext.Current.CancellationToken);
        string[] check = ["config", "check", "--rollup", _temp["reset.json"], "--data-dir", _temp["data"]];
        string[] delete = ["chains", "delete", $"{Own}", "--data-dir", _temp["data"], "--yes"];
        StateKey own = new("heads", $"{Own:X}", "heads"), other = new("heads", $"{OpMainnet:X}", "heads");

        Assert.Contains($"chains delete {Own}", (await Opsync.RunAsync(check)).ExpectExit(2).Error, StringComparison.Ordinal);
        await using (StateDirectory running = StateDirectory.Open(_temp["data"]))
        {
            foreach (StateKey key in (StateKey[])[own, other])
                await running.State.WriteAsync(key, null, [1], CancellationToken.None);
            (await Opsync.RunAsync(delete)).ExpectExit(1);
        }

        (await Opsync.RunAsync(delete)).ExpectExit(0);

        (await Opsync.RunAsync(check)).ExpectExit(0);
        Assert.Equal((false, true), (Path.Exists(_temp[$"data/{Own}"]), DataDirectory.HasBlocks(_temp["data/10"])));
        await using StateDirectory state = StateDirectory.Open(_temp["data"]);
        Assert.Null(await state.State.ReadAsync(own, CancellationToken.None));
        Assert.NotNull(await state.State.ReadAsync(other, CancellationToken.None));
    }

    [Theory]
    [InlineData("devnet", "devnet")]
    [InlineData(null, "chain-7735701")]
    public async Task Configured_chain_is_deleted_by_its_name(string? configured, string name)
    {
        await MakeServiceAsync();
        JsonObject own = new() { ["rollup"] = Rollup, ["name"] = configured };
        JsonObject config = new()
        {
            ["dataDir"] = _temp["data"],
            ["chains"] = new JsonArray(new JsonObject { ["network"] = "op-mainnet" }, own),
        };
        await File.WriteAllTextAsync(_temp["opsync.json"], config.ToJsonString(), TestContext.Current.CancellationToken);
        string[] delete = ["chains", "delete", "--config", _temp["opsync.json"], "--yes"];
        (await Opsync.RunAsync([.. delete, "other"])).ExpectExit(2);

        (await Opsync.RunAsync([.. delete, name])).ExpectExit(0);

        Assert.Equal((false, true), (Path.Exists(_temp[$"data/{Own}"]), DataDirectory.HasBlocks(_temp["data/10"])));
    }

    [Theory]
    [InlineData("ae2fa5ad", 0)]
    [InlineData("69b92daa", 0)]
    [InlineData("69b92daa", 2)]
    [InlineData("69b92daa", 5)]
    public async Task Service_keeps_the_blocks_of_a_released_sync_even_after_an_interrupted_move(string release, int moved)
    {
        await ReleasedFiles.Of(release).ExtractAsync("sync.tar.gz", _temp["data"], Token);
        string[] verify = ["blocks", "verify", "--data-dir", _temp["data"]];
        string before = (await Opsync.RunAsync(verify)).ExpectExit(0).Output;
        if (moved > 0)
        {
            Directory.CreateDirectory(_temp["data/.moving"]);
            File.Copy(_temp["data/chain.json"], _temp["data/.moving/chain.json"]);
            string[] order = ["payloads", "state.db", "blocks.db-wal", "blocks.db-shm", "blocks.db"];
            foreach (string name in order[..moved].Where(n => Path.Exists(_temp[$"data/{n}"])))
                Directory.Move(_temp[$"data/{name}"], _temp[$"data/.moving/{name}"]);
            Assert.Contains("was interrupted", (await Opsync.RunAsync(verify)).ExpectExit(1).Error, StringComparison.Ordinal);
        }

        await using (ServerStores stores = await ServerStores.OpenAsync(Plan(), Token))
            Assert.Equal(Own, Assert.Single(stores.Chains).Spec.ChainId);

        Assert.Contains("64", before, StringComparison.Ordinal);
        Assert.Equal(before, (await Opsync.RunAsync(verify)).ExpectExit(0).Output);
        Assert.Equal(_temp[$"data/{Own}"], ChainLocation.Find(_temp["data"], null, null).Directory);
        Assert.Equal(_temp[$"data/{Own}"], Assert.Single(Plan().Chains).DataDir);
    }

    [Fact]
    public async Task Service_moves_nothing_that_is_in_use_or_would_replace_other_blocks()
    {
        await using (ChainLocation.Find(_temp["data"], "op-mainnet", null).OpenWriter())
            Assert.Equal(DataDirectoryReason.InUse, (await FailToStartAsync(_temp["data"])).Reason);

        await ChainLocation.Find(_temp["data/10"], "op-mainnet", null).OpenWriter().DisposeAsync();

        Assert.Contains("not empty", (await FailToStartAsync(_temp["data"])).Message, StringComparison.Ordinal);
        Assert.Throws<UsageException>(() => ChainLocation.Find(_temp["data"], "op-mainnet", null));
        Assert.True(DataDirectory.HasBlocks(_temp["data"]));
    }

    [Fact]
    public async Task Directory_of_one_chain_is_not_taken_from_its_service()
    {
        await MakeServiceAsync();

        Assert.Contains("one chain of a service", (await FailToStartAsync(_temp["data/10"])).Message, StringComparison.Ordinal);
        (await Opsync.RunAsync("chains", "delete", "10", "--yes", "--data-dir", _temp["data/10"])).ExpectExit(2);
        Assert.True(DataDirectory.HasBlocks(_temp["data/10"]));
    }

    [Theory]
    [InlineData("data")]
    [InlineData("data/10")]
    public async Task Commands_find_a_chain_in_either_layout_before_any_service_has_run(string directory)
    {
        await ChainLocation.Find(_temp[directory], "op-mainnet", null).OpenWriter().DisposeAsync();

        Assert.Equal(_temp[directory], ChainDirectory.Find(_temp["data"], OpMainnet, isConfigured: true));
        Assert.Equal(_temp[directory], ChainDirectory.Find(_temp["data"], OpMainnet, isConfigured: false));
        (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["data"])).ExpectExit(0);
        (await Opsync.RunAsync("chains", "delete", "8453", "--yes", "--data-dir", _temp["data"])).ExpectExit(1);
        (await Opsync.RunAsync("chains", "delete", "10", "--yes", "--data-dir", _temp["data"])).ExpectExit(0);
        Assert.False(DataDirectory.HasBlocks(_temp[directory]));
    }

    [Fact]
    public async Task Second_chain_does_not_hide_one_in_a_subdirectory()
    {
        await ChainLocation.Find(_temp["data/10"], "op-mainnet", null).OpenWriter().DisposeAsync();

        Assert.Equal(_temp[$"data/{Own}"], ChainLocation.Find(_temp["data"], null, Rollup).Directory);
    }

    [Fact]
    public async Task Commands_find_a_chain_that_has_its_own_directory_and_never_replace_it_with_an_empty_one()
    {
        ServiceConfig config = Plan(("chains[0].network", "op-mainnet"), ("chains[0].dataDir", _temp["disk"]));
        await (await ServerStores.OpenAsync(config, Token)).DisposeAsync();

        Assert.Equal(_temp["disk"], ChainLocation.Find(_temp["data"], "op-mainnet", null).Directory);
        Assert.Equal(_temp["disk"], ChainLocation.Find(_temp["data"], null, null).Directory);
        Directory.Move(_temp["disk"], _temp["unmounted"]);
        Assert.Throws<IOException>(() => ChainLocation.Find(_temp["data"], "op-mainnet", null));
    }

    private Task<DataDirectoryException> FailToStartAsync(string dataDir) => Assert.ThrowsAsync<DataDirectoryException>(
        () => ServerStores.OpenAsync(Plan(("chains[0].network", "op-mainnet")) with { DataDir = dataDir }, Token));

    /// <summary>Creates the data directory of a service with two chains.</summary>
    private async Task MakeServiceAsync()
    {
        ServiceConfig config = Plan(("chains[0].network", "op-mainnet"), ("chains[1].rollup", Rollup));
        await (await ServerStores.OpenAsync(config, TestContext.Current.CancellationToken)).DisposeAsync();
    }

    private ServiceConfig Plan(params (string Path, string Value)[] settings)
    {
        SettingValues values = new();
        foreach ((string path, string value) in settings.Append(("dataDir", _temp["data"]))) values.AddText(path, value, "test");
        ServiceConfig? config = new ServiceConfigParser(values, Role.Up).Parse();
        Assert.Empty(values.Problems);
        return config!;
    }
}
