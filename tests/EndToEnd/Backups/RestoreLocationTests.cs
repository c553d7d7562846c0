using System.Diagnostics;
using OpSync.Cli;
using OpSync.Cli.Backup;
using OpSync.EndToEnd.Kit;
using OpSync.Hosting.Stores;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Backups;

/// <summary>Where backup and restore find and put files, and who owns them.</summary>
[Long]
public sealed class RestoreLocationTests(SharedChains chains) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Files_created_by_root_belong_to_the_owner_of_the_directory()
    {
        Skip.UnlessLinux();
        Skip.Unless(Environment.IsPrivilegedProcess, "Needs root.");
        foreach (string name in (string[])["source", "target"])
            await RunToolAsync("chown", "4242:4243", Directory.CreateDirectory(_temp[name]).FullName);
        await File.WriteAllTextAsync(_temp["source/notes"], "root's own file", Token);

        await chains.ImportMainnetAsync(_temp["source/10"]);
        (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["source/10"])).ExpectExit(0);
        (await Opsync.RunAsync("restore", _temp["backup"], "--data-dir", _temp["target"])).ExpectExit(0);

        Assert.Equal(
            _temp["source/notes"],
            await RunToolAsync("find", _temp["source"], _temp["target"], "!", "(", "-uid", "4242", "-gid", "4243", ")"));
    }

    [Theory]
    [InlineData("sync")]
    [InlineData("state")]
    public async Task Files_of_a_sync_or_state_import_by_root_belong_to_the_owner_of_the_directory(string command)
    {
        Skip.UnlessLinux();
        Skip.Unless(Environment.IsPrivilegedProcess, "Needs root.");
        string data = Directory.CreateDirectory(_temp["data"]).FullName;
        if (command == "state") await DevnetStore.MakeAsync(data);
        await RunToolAsync("chown", "-R", "4242:4243", data);
        string before = await RunToolAsync("find", data);

        (await Opsync.RunAsync(command == "sync" ? (await chains.MainnetAsync()).Sync(data)
            : ["state", "import", DevnetDump.File, "--block", DevnetBlocks.Anchor, "--data-dir", data])).ExpectExit(0);

        Assert.NotEqual(before, await RunToolAsync("find", data));
        Assert.Equal("", await RunToolAsync("find", data, "!", "(", "-uid", "4242", "-gid", "4243", ")"));
    }

    [Fact]
    public async Task Restore_killed_after_moving_a_chain_leaves_no_files_of_root_and_can_be_repeated()
    {
        Skip.UnlessLinux();
        Skip.Unless(Environment.IsPrivilegedProcess, "Needs root.");
        string host = Directory.CreateDirectory(_temp["host"]).FullName;
        await RunToolAsync("chown", "4242:4243", host, Directory.CreateDirectory(_temp["host/data"]).FullName);
        DataPaths paths = new(_temp["host/data"], [KeyValuePair.Create(10UL, _temp["host/disk/op"])]);
        using (FileOwnership.Begin())
        using (RestoreTargets killed = Stage())
        {
            // An unexpected file stops the restore between its moves. The copy is what a kill would leave there.
            await File.WriteAllTextAsync(_temp["host/data/stop"], "", Token);
            Assert.Throws<Hosting.UsageException>(killed.Finish);
            File.Delete(_temp["host/data/stop"]);
            await RunToolAsync("cp", "-a", host, _temp["left"]);
        }

        Directory.Delete(host, recursive: true);
        Directory.Move(_temp["left"], host);
        Assert.Equal("", await RunToolAsync("find", host, "-uid", "0"));
        using (RestoreTargets repeated = Stage()) repeated.Finish();

        Assert.Equal(
            [_temp["host/data/state"], _temp["host/disk/op/blocks"]],
            Directory.GetFiles(host, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal));

        RestoreTargets Stage()
        {
            RestoreTargets targets = new(paths, new MountCheck());
            foreach (string name in (string[])["state", "10/blocks"]) File.WriteAllText(targets.PathOf(name), name);
            return targets;
        }
    }

    [Theory]
    [InlineData("disk/data", "disk/data/10")]
    [InlineData("data", "disk/op")]
    public void Restore_to_a_disk_that_is_not_mounted_fails(string root, string chain)
    {
        File.WriteAllText(_temp["mounts"], "/dev/sda / ext4 rw 0 0\n");
        File.WriteAllText(_temp["fstab"], $"/dev/sdb {_temp["disk"]} ext4 defaults 0 0\n");
        DataPaths paths = new(_temp[root], [KeyValuePair.Create(10UL, _temp[chain])]);

        Assert.Throws<DiskNotMountedException>(() =>
        {
            using RestoreTargets targets = new(paths, new MountCheck(_temp["mounts"], _temp["fstab"]));
            targets.PathOf("10/blocks.db");
        });

        Assert.False(Directory.Exists(_temp["disk"]));
    }

    [Theory]
    [InlineData("backup", """ "nodes": [ { "jwtSecret": "${UNSET}/jwt.hex" } ] """)]
    [InlineData("backup", """ "p2p": { "key": "${UNSET}/identity.key" } """)]
    [InlineData("restore", """ "p2p": { "key": "${UNSET}/identity.key" } """)]
    public async Task Backup_or_restore_fails_if_the_path_of_a_key_has_an_unset_variable(string command, string setting)
    {
        await StateDirectory.Open(_temp[command == "backup" ? "data" : "backup"]).DisposeAsync();
        await File.WriteAllTextAsync(_temp["opsync.json"], $$"""{ "dataDir": "data", {{setting}} }""", Token);

        Opsync.Result failed = await Opsync.RunBehindAsync(
            ["env", $"OPSYNC_CONFIG={_temp["opsync.json"]}"], [command, _temp["backup"]]);

        Assert.Contains("UNSET", failed.ExpectExit(2).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("data/disk/op", true)]
    [InlineData("data/disk/op", false)]   // older versions record only the marker
    [InlineData("data/10", false)]
    public async Task Backup_with_an_unmounted_disk_below_the_data_directory_fails(string directory, bool isRecorded)
    {
        await StateDirectory.Open(_temp["data"]).DisposeAsync();
        Directory.CreateDirectory(_temp[directory]);
        if (isRecorded) new DataPaths(_temp["data"], [KeyValuePair.Create(10UL, _temp[directory])]).Save();
        else
            await File.WriteAllTextAsync(
                _temp["data/10.on-disk"], $"{_temp[directory]}\n/dev/sdb at {_temp[directory]}\n", Token);

        Opsync.Result failed = await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["data"]);

        Assert.Contains("mounted", failed.ExpectExit(1).Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_temp["backup"]));
    }

    [Full(Part.Program)]
    [Theory]
    [InlineData("10", "disk/op", false)]
    [InlineData("10", "disk/op", true)]
    [InlineData("disk/old", "disk/op", true)]
    [InlineData("disk/op", "10", false)]
    [InlineData("10", "10", true)]
    public async Task Restore_puts_a_chain_where_the_configuration_expects_it(string from, string to, bool hasMountPoint)
    {
        await StateDirectory.Open(_temp["old"]).DisposeAsync();
        await chains.ImportMainnetAsync(_temp[$"old/{from}"]);
        (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["old"])).ExpectExit(0);
        if (hasMountPoint) Directory.CreateDirectory(_temp[$"new/{to.Split('/')[0]}"]);
        await File.WriteAllTextAsync(_temp["opsync.json"], $$"""
            { "dataDir": "new", "chains": [ { "network": "op-mainnet", "dataDir": "new/{{to}}" } ] }
            """, Token);

        (await Opsync.RunBehindAsync(["env", $"OPSYNC_CONFIG={_temp["opsync.json"]}"], ["restore", _temp["backup"]]))
            .ExpectExit(0);

        Assert.Equal([_temp[$"new/{to}/blocks.db"]], Directory.GetFiles(_temp["new"], "blocks.db", SearchOption.AllDirectories));
        Opsync.Result verified = await Opsync.RunAsync("blocks", "verify", "--data-dir", _temp[$"new/{to}"], "--json");
        Assert.Equal(6, (long)verified.ExpectExit(0).Json["verified"]!);
    }

    [Fact]
    public async Task Backup_to_a_directory_deletes_the_scratch_directory_of_a_killed_backup()
    {
        await chains.ImportMainnetAsync(_temp["data"]);
        Directory.CreateDirectory(_temp["data/backup-1.partial/.databases"]);
        await File.WriteAllTextAsync(_temp["data/backup-1.partial/.running"], "", Token);

        (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["data"])).ExpectExit(0);

        Assert.False(Directory.Exists(_temp["data/backup-1.partial"]));
    }

    private static async Task<string> RunToolAsync(string tool, params string[] arguments)
    {
        ProcessTextOutput run = await Process.RunAndCaptureTextAsync(tool, arguments, Token);
        Assert.Equal(0, run.ExitStatus.ExitCode);
        return run.StandardOutput.Trim();
    }
}
