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

namespace OpSync.Cli.Tests;

/// <summary>A chain needs to be specified only once; afterwards its directory identifies it.</summary>
public sealed class ChainDirectoryTests : IDisposable
{
    private const ulong OpMainnet = 10;

    private static readonly ulong Own = ulong.Parse(ReleasedFiles.ChainId, System.Globalization.CultureInfo.InvariantCulture);
    private static readonly string Rollup = ReleasedFiles.First.PathOf("rollup.json");

    private readonly TempDirectory _temp = new();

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
