using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Backup;
using OpSync.EndToEnd.Kit;
using OpSync.Hosting.Stores;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Backups;

/// <summary>Backup, restore and pruning of a running service's data.</summary>
[Long]
public sealed class BackupTests(SharedChains chains) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Full(Part.Program)]
    [Fact]
    public async Task Service_resumes_from_a_backup_taken_during_a_sync()
    {
        ServedChain chain = await chains.SmallAsync();
        string[] peer = ["--peer", chain.Server.Address, "--p2p-peer-rate"];
        string range;
        await using (Service service = await Service.StartAsync([.. chain.Names, "--data-dir", _temp["data"], .. peer, "300"]))
        {
            range = await service.PostRangeAsync(chain.First, chain.Last, chain.LastHash);
            await service.UntilAsync(range, r => (long)r["stored"]! > 100);
            (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["data"])).ExpectExit(0);
        }

        string[] there = ["--data-dir", _temp["other"]];
        Assert.NotEqual(0, (await Opsync.RunAsync(["restore", _temp["data/none"], .. there])).ExitCode);
        (await Opsync.RunAsync(["restore", _temp["backup"], .. there])).ExpectExit(0);
        Assert.Contains("not empty", (await Opsync.RunAsync(["restore", _temp["backup"], .. there])).ExpectExit(2).Error,
            StringComparison.Ordinal);
        Assert.Equal(await File.ReadAllBytesAsync(_temp["data/identity.key"], Token),
            await File.ReadAllBytesAsync(_temp["other/identity.key"], Token));

        await using Service moved = await Service.StartAsync([.. chain.Names, .. there, .. peer, "10000"]);
        JsonNode done = await moved.UntilAsync(range, r => (string?)r["state"] != "running");
        Assert.Equal(("complete", (long)(chain.Last - chain.First + 1)), ((string?)done["state"], (long)done["stored"]!));
        await moved.StopAsync();
        string[] stored = [.. chain.Names, "--data-dir", Directory.GetDirectories(_temp["other"]).Single()];
        Assert.Equal((long)done["stored"]!,
            (long)(await Opsync.RunAsync(["blocks", "verify", .. stored, "--json"])).ExpectExit(0).Json["verified"]!);
    }

    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Prune_command_deletes_old_blocks_of_a_running_service()
    {
        ServedChain chain = await chains.SmallAsync();
        await using Service service = await Service.StartAsync(
            [.. chain.Names, "--data-dir", _temp["data"], "--peer", chain.Server.Address, "--p2p-peer-rate", "10000"]);
        string range = await service.PostRangeAsync(chain.First, chain.Last, chain.LastHash);
        await service.UntilAsync(range, r => (string?)r["state"] == "complete");

        string[] prune = ["blocks", "prune", "--gateway", service.Address, "--below", $"{chain.First + 400}", "--json"];
        Assert.Contains("--force", (await Opsync.RunAsync(prune)).ExpectExit(2).Error, StringComparison.Ordinal);
        Assert.Equal(400, (long)(await Opsync.RunAsync([.. prune, "--force"])).ExpectExit(0).Json["pruned"]!);
        JsonNode store = await service.GetAsync($"/v1/chains/{7735701}/store");
        Assert.Equal((long)(chain.Last - chain.First + 1) - 400, (long)store["blocks"]!);
        Assert.True((long)store["freeBytes"]! > 0);
        Assert.True((await service.Http.GetFromJsonAsync<JsonNode>("/readyz", Token))!["ok"]!.GetValue<bool>());
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Backup_and_restore_work_through_a_pipe()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        using Process backup = Opsync.Start(["backup", "-", "--data-dir", _temp["source"]]);
        using MemoryStream tar = new();
        await backup.StandardOutput.BaseStream.CopyToAsync(tar, Token);
        await backup.WaitForExitAsync(Token);
        Assert.Equal(0, backup.ExitCode);

        Assert.Equal(0, await RestoreAsync(tar.ToArray(), _temp["target"]));
        Assert.Equal(6, (long)(await Opsync.RunAsync("blocks", "verify", "--network", "op-mainnet", "--data-dir",
            _temp["target"], "--json")).ExpectExit(0).Json["verified"]!);

        // Every file's checksum is verified, including data that would not be read for a long time.
        byte[] damaged = tar.ToArray();
        damaged[damaged.AsSpan().IndexOf("/000001.blocks"u8) + 2_000] ^= 1;
        Assert.Equal(1, await RestoreAsync(damaged, _temp["half"]));

        // A broken pipe leaves no files behind.
        Assert.Equal(1, await RestoreAsync(tar.ToArray()[..(int)(tar.Length / 2)], _temp["half"]));
        int list = tar.ToArray().AsSpan().LastIndexOf("SHA256SUMS"u8) / 512 * 512;
        Assert.Equal(1, await RestoreAsync(tar.ToArray()[..list], _temp["half"]));
        Assert.False(Directory.Exists(_temp["half"]));
    }

    /// <summary>A slow reader may take hours, during which the service needs its disk space.</summary>
    [Fact]
    public async Task Backup_to_a_pipe_leaves_no_scratch_files_even_when_killed()
    {
        Skip.UnlessLinux();
        (await Opsync.RunAsync("backup", _temp["source"], "--data-dir", (await chains.SmallAsync()).DataDir)).ExpectExit(0);
        using Process backup = Opsync.Start(["backup", "-", "--data-dir", _temp["source"]]);
        await backup.StandardOutput.BaseStream.ReadExactlyAsync(new byte[512], Token);
        Assert.Equal([".running"], Directory.GetDirectories(_temp["source"], "*.partial")
            .SelectMany(static d => Directory.GetFiles(d, "*", SearchOption.AllDirectories)).Select(Path.GetFileName));
        backup.Kill();
        await backup.WaitForExitAsync(Token);
    }

    [Fact]
    public async Task Corrupt_or_missing_backup_file_is_reported_and_nothing_is_restored()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["source"])).ExpectExit(0);
        string file = Directory.GetFiles(_temp["backup/payloads"]).Single(), name = Path.GetFileName(file);
        byte[] content = await File.ReadAllBytesAsync(file, Token);
        content[content.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(file, content, Token);
        await RefusesAsync();
        File.Delete(file);
        await RefusesAsync();

        async Task RefusesAsync()
        {
            Opsync.Result refused = await Opsync.RunAsync("restore", _temp["backup"], "--data-dir", _temp["target"]);
            Assert.Contains($"damaged: 'payloads/{name}'", refused.ExpectExit(1).Error, StringComparison.Ordinal);
            Assert.False(Directory.Exists(_temp["target"]));
        }
    }

    /// <summary>The first released version wrote no checksums.</summary>
    [Fact]
    public async Task Backup_without_a_checksum_file_is_restored_with_a_warning()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["source"])).ExpectExit(0);
        File.Delete(_temp["backup/SHA256SUMS"]);
        Opsync.Result restored = await Opsync.RunAsync("restore", _temp["backup"], "--data-dir", _temp["target"]);
        Assert.Contains("without checksums", restored.ExpectExit(0).Error, StringComparison.Ordinal);
        Assert.Equal(6, (long)(await Opsync.RunAsync("blocks", "verify", "--network", "op-mainnet", "--data-dir",
            _temp["target"], "--json")).ExpectExit(0).Json["verified"]!);
    }

    /// <summary>The root of a file system contains lost+found, and a killed run leaves partial files.</summary>
    [Fact]
    public async Task Backup_and_restore_tolerate_lost_and_found_and_leftovers_of_a_killed_run()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        foreach (string place in (string[])["source", "backup", "target"])
            Directory.CreateDirectory(_temp[$"{place}/lost+found"]);
        foreach (string place in (string[])["backup/.partial", "target/.partial", "new.partial", "source/backup-1.partial"])
        {
            Directory.CreateDirectory(_temp[place]);
            await File.WriteAllTextAsync(_temp[$"{place}/.running"], "", Token);
            await File.WriteAllTextAsync(_temp[$"{place}/blocks.db"], "half", Token);
        }

        string[] from = ["--data-dir", _temp["source"]];
        (await Opsync.RunAsync(["backup", _temp["backup"], .. from])).ExpectExit(0);
        (await Opsync.RunAsync(["backup", _temp["new"], .. from])).ExpectExit(0);
        Assert.Equal(Names("backup"), Names("new"));

        // Killed between the moves of the last step.
        await File.WriteAllTextAsync(_temp["target/blocks.db"], "moved", Token);
        await File.WriteAllTextAsync(_temp["target/.partial/.moved"], "blocks.db\nstate.db\n", Token);
        (await Opsync.RunAsync("restore", _temp["backup"], "--data-dir", _temp["target"])).ExpectExit(0);
        Assert.Equal(Names("backup"), Names("target"));
        Assert.Equal(6, (long)(await Opsync.RunAsync("blocks", "verify", "--network", "op-mainnet", "--data-dir",
            _temp["target"], "--json")).ExpectExit(0).Json["verified"]!);

        // Files that a service has used since then are not rolled back.
        Directory.CreateDirectory(_temp["target/.partial"]);
        await File.WriteAllTextAsync(_temp["target/.partial/.running"], "", Token);
        await File.WriteAllTextAsync(_temp["target/.partial/.moved"], "blocks.db\n", Token);
        (await Opsync.RunAsync("restore", _temp["backup"], "--data-dir", _temp["target"])).ExpectExit(2);

        string[] Names(string place) => [.. Directory.GetFiles(_temp[place], "*", SearchOption.AllDirectories)
            .Select(f => Path.GetRelativePath(_temp[place], f)).Where(static n => n != "SHA256SUMS")
            .Order(StringComparer.Ordinal)];
    }

    /// <summary>Maintenance commands must find all data directories of a service.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Chain_with_its_own_directory_is_backed_up_checked_and_restored_to_the_configured_path()
    {
        ServedChain chain = await chains.SmallAsync();
        (await Opsync.RunAsync("backup", _temp["disk2/chain"], "--data-dir", chain.DataDir)).ExpectExit(0);
        string[] alone = ["--p2p-allow-only", "--p2p-allow", "192.0.2.1"];
        string answers;
        Directory.CreateDirectory(_temp["keys"]);
        string own = await ConfigureAsync("data", "disk2/chain");
        await using (Service service = await Service.StartAsync(["--config", own, .. alone]))
        {
            answers = await AnswersAsync(service);
            Assert.Contains(chain.LastHash, answers, StringComparison.Ordinal);
            await TestTime.UntilAsync(
                () => Task.FromResult(File.Exists(_temp["disk2/chain/ballast"])), static isThere => isThere);
            (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["data"])).ExpectExit(0);
        }

        Opsync.Result check = await Opsync.RunAsync("upgrade-check", "--data-dir", _temp["data"]);
        Assert.Contains(_temp["disk2/chain/blocks.db"], check.Output, StringComparison.Ordinal);

        // Restore on a machine without a second disk, then on one that stores the chain on another disk.
        (await Opsync.RunAsync("restore", _temp["backup"], "--data-dir", _temp["one"])).ExpectExit(0);
        Directory.CreateDirectory(_temp["one/backup-1.partial"]);
        await File.WriteAllTextAsync(_temp["one/backup-1.partial/.running"], "", Token);   // left by a killed 'opsync backup -'
        await using (Service one = await Service.StartAsync(["--config", _temp["one/configuration/opsync.json"], .. alone]))
            Assert.Equal(answers, await AnswersAsync(one));
        Assert.False(Directory.Exists(_temp["one/backup-1.partial"]));
        string config = await ConfigureAsync("two", "disk3/chain");
        (await Opsync.RunBehindAsync(["env", $"OPSYNC_CONFIG={config}"], ["restore", _temp["backup"]])).ExpectExit(0);
        await using (Service two = await Service.StartAsync(["--config", config, .. alone]))
            Assert.Equal(answers, await AnswersAsync(two));
        Assert.Equal(await File.ReadAllTextAsync(_temp["keys/data.key"], Token),
            await File.ReadAllTextAsync(_temp["keys/two.key"], Token));
        Assert.Equal(await File.ReadAllTextAsync(_temp["keys/data.key"], Token),
            await File.ReadAllTextAsync(_temp["one/identity.key"], Token));
        Assert.False(File.Exists(_temp["two/identity.key"]));

        // The chain was moved back into the data directory, and no service has run since.
        Directory.Move(_temp["disk3/chain"], _temp[$"two/{Path.GetFileName(Assert.Single(Chains("one")))}"]);
        config = await ConfigureAsync("two", null);
        (await Opsync.RunBehindAsync(["env", $"OPSYNC_CONFIG={config}"], ["backup", _temp["back"]])).ExpectExit(0);
        Assert.Single(Chains("back"));

        // An unmounted disk must not be treated as an empty chain.
        Directory.Move(_temp["disk2"], _temp["away"]);
        Opsync.Result refused = await Opsync.RunAsync("backup", _temp["late"], "--data-dir", _temp["data"]);
        Assert.Contains("mounted", refused.ExpectExit(1).Error, StringComparison.Ordinal);

        string[] Chains(string place) =>
            [.. Directory.GetDirectories(_temp[place]).Where(static d => !d.EndsWith("configuration", StringComparison.Ordinal))];

        async Task<string> ConfigureAsync(string data, string? directory)
        {
            string file = _temp[$"{data}.json"];
            JsonObject named = new() { [chain.Names[0].TrimStart('-')] = chain.Names[1] };
            if (directory is not null) named["dataDir"] = _temp[directory];
            JsonObject config = new()
            {
                ["dataDir"] = _temp[data],
                ["chains"] = new JsonArray(named),
                ["p2p"] = new JsonObject { ["key"] = _temp[$"keys/{data}.key"] },
            };
            await File.WriteAllTextAsync(file, config.ToJsonString(), Token);
            return file;
        }

        async Task<string> AnswersAsync(Service service)
        {
            JsonNode found = (await service.GetAsync("/v1/chains"))["items"]![0]!;
            JsonNode detail = await service.GetAsync($"/v1/chains/{found["chainId"]}");
            byte[] block = await service.Http.GetByteArrayAsync($"/v1/chains/{found["chainId"]}/blocks/{chain.Last}", Token);
            return $"{detail["islands"]!.ToJsonString()} {chain.LastHash} {Convert.ToHexString(block)}";
        }
    }

    /// <summary>Such a backup is shared with others, for example in a support request.</summary>
    [Fact]
    public void Config_copy_without_secrets_omits_them_from_URLs_comments_unknown_keys_and_invalid_files()
    {
        const string key = "k3y", config = $$"""
            { "chains": [ { "network": "op-mainnet", "endpoints": [ "https://rpc.example/{{key}}", "http://10.0.0.1:8545" ] } ],
              /* "alerts": { "webhook": "https://hooks.example/{{key}}" }, */ "postgress": "Password={{key}}" }
            """;
        string copy = Copy(config, out string missing);
        Assert.DoesNotContain(key, copy, StringComparison.Ordinal);
        Assert.Contains("http://10.0.0.1:8545", copy, StringComparison.Ordinal);
        Assert.Contains("chains[0].endpoints[0], postgress", missing, StringComparison.Ordinal);
        Assert.Equal("", Copy(config[..^5], out missing));   // a partially written file
        Assert.Contains("opsync.json, which is invalid", missing, StringComparison.Ordinal);

        string Copy(string text, out string missing)
        {
            File.WriteAllText(_temp["opsync.json"], text);
            DataPaths places = new(_temp["data"], [], null, _temp["opsync.json"]);
            BackupConfig copied = BackupConfig.Read(places, hasSecrets: false);
            missing = copied.Missing ?? "";
            Assert.False(copied.Includes("configuration/jwt.hex"));   // from an earlier backup
            return string.Concat(copied.Files.Select(static f => Encoding.UTF8.GetString(f.Content)));
        }
    }

    [Fact]
    public async Task Key_files_in_the_data_directory_are_backed_up_unless_the_backup_is_without_secrets()
    {
        const string key = "k3y";
        await chains.ImportMainnetAsync(_temp["data/10"]);
        await StateDirectory.Open(_temp["data"]).DisposeAsync();
        string[] secrets = ["own.key", "jwt.hex", "opsync.json.bak"];
        foreach (string name in secrets) await File.WriteAllTextAsync(_temp[$"data/{name}"], key, Token);
        await File.WriteAllTextAsync(
            _temp["data/opsync.json"], """{ "dataDir": ".", "p2p": { "key": "own.key" } }""", Token);
        new DataPaths(_temp["data"], [], _temp["data/own.key"], _temp["data/opsync.json"]).Save();

        (await Opsync.RunAsync("backup", _temp["whole"], "--data-dir", _temp["data"])).ExpectExit(0);
        JsonNode copied = JsonNode.Parse(await File.ReadAllTextAsync(_temp["whole/configuration/opsync.json"], Token))!;
        Assert.Equal(_temp["whole/own.key"], Path.GetFullPath((string)copied["p2p"]!["key"]!, _temp["whole/configuration"]));
        Assert.Equal(key, await File.ReadAllTextAsync(_temp["whole/own.key"], Token));

        Opsync.Result bare = await Opsync.RunAsync("backup", _temp["bare"], "--data-dir", _temp["data"], "--without-secrets");
        Assert.All(secrets, name => Assert.Contains(name, bare.ExpectExit(0).Error, StringComparison.Ordinal));
        Assert.Equal(["SHA256SUMS", "state.db"],
            Directory.GetFiles(_temp["bare"]).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        Assert.Equal(6, (long)(await Opsync.RunAsync("blocks", "verify", "--network", "op-mainnet", "--data-dir",
            _temp["bare"], "--json")).ExpectExit(0).Json["verified"]!);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Backup_reports_that_data_in_PostgreSQL_is_not_included()
    {
        JsonObject config = new()
        {
            ["dataDir"] = _temp["data"],
            ["postgres"] = "Host=db.invalid",
            ["p2p"] = new JsonObject { ["key"] = _temp["own.key"] },
        };
        await File.WriteAllTextAsync(_temp["opsync.json"], config.ToJsonString(), Token);
        string[] here = ["env", $"OPSYNC_CONFIG={_temp["opsync.json"]}"];
        string refused = (await Opsync.RunBehindAsync(here, ["backup", _temp["backup"]])).ExpectExit(2).Error;
        Assert.Contains("pg_dump", refused, StringComparison.Ordinal);
        Assert.Contains(_temp["own.key"], refused, StringComparison.Ordinal);

        // The directory holds data from before the switch to PostgreSQL.
        await chains.ImportMainnetAsync(_temp["data"]);
        Opsync.Result partly = await Opsync.RunBehindAsync(here, ["backup", _temp["backup"], "--data-dir", _temp["data"]]);
        Assert.Contains("Not copied: the data in PostgreSQL", partly.ExpectExit(0).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("usb", "usb/.partial")]
    [InlineData("nas/opsync", "nas/opsync.partial")]
    public async Task Backup_and_restore_fail_and_keep_user_files_found_at_the_staging_path(string target, string place)
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["source"])).ExpectExit(0);
        Directory.CreateDirectory(_temp[place]);
        await File.WriteAllTextAsync(_temp[$"{place}/letter"], "mine", Token);
        foreach (string[] command in (string[][])
            [["backup", _temp[target], "--data-dir", _temp["source"]], ["restore", _temp["backup"], "--data-dir", _temp[target]]])
        {
            Assert.Contains("staging directory", (await Opsync.RunAsync(command)).ExpectExit(2).Error, StringComparison.Ordinal);
            Assert.Equal("mine", await File.ReadAllTextAsync(_temp[$"{place}/letter"], Token));
        }
    }

    [Fact]
    public async Task Backups_inside_the_data_directory_do_not_include_each_other()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        for (int i = 1; i <= 3; i++)
            (await Opsync.RunAsync("backup", _temp[$"source/backups/{i}"], "--data-dir", _temp["source"])).ExpectExit(0);
        Assert.Equal(Names("1"), Names("3"));

        // A restored backup is ordinary service data.
        (await Opsync.RunAsync("restore", _temp["source/backups/3"], "--data-dir", _temp["again"])).ExpectExit(0);
        Opsync.Result counted = await Opsync.RunAsync("blocks", "count", "--data-dir", _temp["again"], "--json");
        Assert.Equal(6, (long)counted.ExpectExit(0).Json["blocks"]!);

        string[] Names(string number)
        {
            string backup = _temp[$"source/backups/{number}"];
            return [.. Directory.GetFiles(backup, "*", SearchOption.AllDirectories)
                .Select(f => Path.GetRelativePath(backup, f)).Order(StringComparer.Ordinal)];
        }
    }

    [Fact]
    public async Task Data_directory_of_an_interrupted_restore_is_rejected_with_advice_to_restore_again()
    {
        await chains.ImportMainnetAsync(_temp["half"]);
        Directory.CreateDirectory(_temp["half/.partial"]);
        File.Move(_temp["half/state.db"], _temp["half/.partial/state.db"]);
        await File.WriteAllTextAsync(_temp["half/.partial/.moved"], "blocks.db\nstate.db\n", Token);
        Opsync.Result refused = await Opsync.RunAsync("blocks", "count", "--data-dir", _temp["half"]);
        Assert.Contains("opsync restore", refused.ExpectExit(1).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Backup_interrupted_while_moving_files_is_not_restored()
    {
        await chains.ImportMainnetAsync(_temp["source"]);
        (await Opsync.RunAsync("backup", _temp["usb"], "--data-dir", _temp["source"])).ExpectExit(0);
        Directory.CreateDirectory(_temp["usb/.partial"]);
        await File.WriteAllTextAsync(_temp["usb/.partial/.moved"], "blocks.db\npayloads\nSHA256SUMS\n", Token);
        foreach (string name in (string[])["payloads", "SHA256SUMS"])
            Directory.Move(_temp[$"usb/{name}"], _temp[$"usb/.partial/{name}"]);
        string[] restore = ["restore", _temp["usb"], "--data-dir", _temp["target"]];
        Assert.Contains("incomplete backup", (await Opsync.RunAsync(restore)).ExpectExit(1).Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_temp["target"]));

        // Follow the advice in the error message.
        foreach (string name in (string[])["payloads", "SHA256SUMS"])
            Directory.Move(_temp[$"usb/.partial/{name}"], _temp[$"usb/{name}"]);
        (await Opsync.RunAsync(restore)).ExpectExit(0);
    }

    /// <summary>A service manager may start the service in the empty directory during the restore.</summary>
    [Fact]
    public async Task Staging_directory_fails_to_finish_and_keeps_a_file_that_appeared_in_the_target()
    {
        Directory.CreateDirectory(_temp["target"]);
        using StagingDirectory copy = StagingDirectory.For(_temp["target"]);
        foreach (string name in (string[])["blocks.db", "state.db"])
            await File.WriteAllTextAsync(Path.Combine(copy.Location, name), "restored", Token);
        await File.WriteAllTextAsync(_temp["target/state.db"], "begun", Token);
        Assert.ThrowsAny<Exception>(copy.Finish);
        copy.Dispose();
        Assert.Equal([_temp["target/state.db"]], Directory.GetFileSystemEntries(_temp["target"]));
        Assert.Equal("begun", await File.ReadAllTextAsync(_temp["target/state.db"], Token));
    }

    /// <summary>The next run deletes only directories that contain the marker file.</summary>
    [Fact]
    public async Task Partial_copy_keeps_its_marker_file_until_it_is_moved_into_place()
    {
        using StagingDirectory copy = StagingDirectory.For(_temp["new"]);
        Directory.CreateDirectory(_temp["new"]);
        await File.WriteAllTextAsync(_temp["new/letter"], "mine", Token);
        Assert.ThrowsAny<IOException>(copy.Finish);
        Assert.True(File.Exists(Path.Combine(copy.Location, ".running")));
        Directory.Delete(_temp["new"], recursive: true);
        copy.Finish();
        Assert.Empty(Directory.GetFileSystemEntries(_temp["new"]));
    }

    [Fact]
    public async Task Backup_to_a_full_disk_reports_the_target_path_and_does_not_advise_pruning()
    {
        await using SmallDisk disk = await SmallDisk.MountAsync(_temp["usb"], 1);
        disk.Fill();
        await chains.ImportMainnetAsync(_temp["source"]);
        string error = (await Opsync.RunAsync("backup", _temp["usb/backup"], "--data-dir", _temp["source"])).ExpectExit(1).Error;
        Assert.Contains(_temp["usb"], error, StringComparison.Ordinal);
        Assert.DoesNotContain("prune", error, StringComparison.Ordinal);
    }

    private static async Task<int> RestoreAsync(byte[] tar, string target)
    {
        using Process restore = Opsync.Start(["restore", "-", "--data-dir", target]);
        await restore.StandardInput.BaseStream.WriteAsync(tar, Token);
        restore.StandardInput.Close();
        await restore.WaitForExitAsync(Token);
        return restore.ExitCode;
    }
}
