using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>Files that appear after the service has started, and signals that must not stop it.</summary>
public sealed class LateFilesTests(SharedChains chains) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    /// <summary>The systemd unit does not restart the service after exit code 2.</summary>
    [Fact]
    public async Task Missing_rollup_file_exits_with_1_but_an_invalid_setting_or_missing_config_with_2()
    {
        string rollup = _temp["rollup.json"];
        Opsync.Result missing = (await Opsync.RunAsync("up", "--rollup", rollup, "--data-dir", _temp["data"])).ExpectExit(1);
        Assert.Contains($"{rollup}' does not exist", missing.Error, StringComparison.Ordinal);

        // An additional configuration error is permanent.
        (await Opsync.RunAsync("up", "--rollup", rollup, "--data-dir", _temp["data"], "--log-level", "loud")).ExpectExit(2);
        (await Opsync.RunAsync("up", "--config", _temp["none.json"])).ExpectExit(2);
    }

    /// <summary>The file's disk may be mounted after the service starts.</summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Service_restarts_without_its_rollup_file_and_reports_a_problem_until_it_is_back()
    {
        ServedChain chain = await chains.SmallAsync();
        string rollup = _temp["rollup.json"];
        File.Copy(chain.Names[1], rollup);
        string[] arguments = ["--rollup", rollup, "--data-dir", _temp["data"]];
        await using (Service first = await Service.StartAsync(arguments)) Assert.Equal(0, await first.StopAsync());

        File.Delete(rollup);
        await using Service service = await Service.StartAsync(arguments);
        await UntilAsync(static text => text.Contains("\"configurationFileMissing\"", StringComparison.Ordinal));
        File.Copy(chain.Names[1], rollup);
        await UntilAsync(static text => !text.Contains("\"configurationFileMissing\"", StringComparison.Ordinal));
        string after = await service.Http.GetStringAsync("/v1/status", Token);
        Assert.DoesNotContain("\"restartNeeded\"", after, StringComparison.Ordinal);

        Task UntilAsync(Func<string, bool> isSo) => TestTime.UntilAsync(
            () => service.Http.GetStringAsync("/v1/status", Token), isSo, static text => text);
    }

    /// <summary>
    /// One chain has a corrupt file. The other chain keeps working, and the first recovers once the file is deleted.
    /// </summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Chain_whose_store_cannot_be_opened_does_not_block_other_chains()
    {
        ServedChain chain = await chains.SmallAsync();
        string broken = Directory.CreateDirectory(_temp["broken"]).FullName, config = _temp["opsync.json"];
        await File.WriteAllTextAsync(Path.Combine(broken, "blocks.db"), new string('x', 8_192), Token);
        await File.WriteAllTextAsync(config, $$"""
            {
              "dataDir": "data", "chains": [
                { "name": "broken", "network": "op-mainnet", "dataDir": "broken" },
                { "name": "well", "rollup": "{{chain.Names[1]}}", "peers": [ "{{chain.Server.Address}}" ] } ]
            }
            """, Token);
        await using Service service = await Service.StartAsync("--config", config);
        string range = await service.PostRangeAsync(chain.First, chain.Last, chain.LastHash, "well");
        await service.UntilAsync(range, static r => (string?)r["state"] == "complete");
        await UntilProblemAsync(static p => p is not null);

        File.Delete(Path.Combine(broken, "blocks.db"));
        await UntilProblemAsync(static p => p is null);

        Task UntilProblemAsync(Func<string?, bool> isSo) => TestTime.UntilAsync(
            async () => (string?)JsonNode.Parse(await service.Http.GetStringAsync("/v1/chains/broken/store", Token))!["problem"],
            isSo);
    }

    /// <summary>The disk of the only chain is not mounted at the second start.</summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Service_runs_and_reports_the_directory_until_its_disk_is_mounted()
    {
        string directory = _temp["disk/chain"];
        string[] arguments =
            [.. (await chains.SmallAsync()).Names, "--data-dir", _temp["data"], "--set", $"chains[0].dataDir={directory}"];
        await using (await SmallDisk.MountAsync(_temp["disk"], 64))
        {
            await using Service first = await Service.StartAsync(arguments);
            Assert.Equal(0, await first.StopAsync());
        }

        await using Service service = await Service.StartAsync(arguments);
        await UntilAsync(true);
        Assert.False(Path.Exists(directory));
        await using SmallDisk back = await SmallDisk.MountAsync(_temp["disk"], 64);
        await UntilAsync(false);
        Assert.True(File.Exists(Path.Combine(directory, "blocks.db")));

        Task UntilAsync(bool waits) => TestTime.UntilAsync(
            async () => await (await service.Http.GetAsync("/v1/status", Token)).Content.ReadAsStringAsync(Token),
            text => JsonNode.Parse(text)!["verdict"] is { } verdict
                && verdict.ToJsonString().Contains($"{directory} waits for its disk", StringComparison.Ordinal) == waits,
            static text => text);
    }

    /// <summary>A client creates its JWT secret on first start.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Client_is_driven_once_its_secret_exists_and_SIGHUP_does_not_stop_the_service()
    {
        Skip.UnlessLinux();
        ServedChain chain = await chains.SmallAsync();
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(chain.Names[1], Token), out ChainSpec? spec, out _));
        await using ScriptedEngine engine = new(spec);
        string secret = _temp["jwt.hex"];
        await using Service service = await Service.StartAsync(
            [.. chain.Names, "--data-dir", _temp["data"], "--engine", $"{engine.Url}", "--engine-jwt", secret]);
        await service.SignalAsync(PosixSignal.SIGHUP);
        JsonNode refused = await UntilAsync("refusing");
        Assert.Equal($"The client's JWT secret is missing: {secret} does not exist.", (string?)refused["note"]);

        await File.WriteAllTextAsync(secret, Convert.ToHexStringLower(engine.JwtSecret), Token);
        await TestTime.UntilAsync(
            async () => (string?)(await NodeAsync())["state"], static s => s is not ("refusing" or "starting" or "unreachable"));
        Assert.Equal(0, await service.StopAsync());

        Task<JsonNode> UntilAsync(string state) => TestTime.UntilAsync(NodeAsync, n => (string?)n["state"] == state);

        async Task<JsonNode> NodeAsync() =>
            JsonNode.Parse(await service.Http.GetStringAsync("/v1/nodes", Token))!["items"]![0]!;
    }
}
