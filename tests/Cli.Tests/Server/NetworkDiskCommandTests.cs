using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Server;

/// <summary>Commands run with a mount table that lists their data directory as NFS.</summary>
public sealed class NetworkDiskCommandTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Long]
    [Fact]
    public async Task Commands_that_write_a_store_refuse_a_network_disk_unless_it_is_allowed()
    {
        Skip.UnlessLinux();
        Skip.Unless(Environment.UserName == "root", "Needs root, to give a process another mount table.");
        string data = _temp["nfs/data"];
        string[] store = ["--rollup", _temp["rollup.json"], "--data-dir", data];
        string[] restore = ["restore", _temp["nfs/backup"], "--data-dir", _temp["nfs/restored"]];
        File.WriteAllText(_temp["mounts"], $"server:/export {_temp["nfs"]} nfs4 rw 0 0\n");
        (await Opsync.RunAsync(["demo-chain", .. store, "--blocks", "3"])).ExpectExit(0);
        (await RunAsync(["backup", _temp["nfs/backup"], "--data-dir", data])).ExpectExit(0);
        (await Opsync.RunAsync(["export", _temp["blocks.rlp"], "--first", "1", "--last", "3", .. store])).ExpectExit(0);

        string[][] writers =
        [
            restore,
            ["import", _temp["blocks.rlp"], .. store],
            ["blocks", "prune", "--below", "2", "--yes", .. store],
            ["chains", "delete", "10", "--yes", "--data-dir", data],
            ["demo", "--json", "--blocks", "1", "--data-dir", _temp["nfs/demo"]],
        ];
        foreach (string[] command in writers)
        {
            Opsync.Result refused = await RunAsync(command);
            Assert.Contains("set allowNetworkDisk", refused.Error, StringComparison.Ordinal);
            refused.ExpectExit(2);
        }

        foreach (string[] target in (string[][])[["--data-dir", data], ["--role", "up", .. store]])
        {
            Opsync.Result check = (await RunAsync(["upgrade-check", "--json", .. target])).ExpectExit(1);
            Assert.Contains("set allowNetworkDisk", check.Output, StringComparison.Ordinal);
        }

        Assert.False(Directory.Exists(_temp["nfs/restored"]));
        Opsync.Result allowed = (await RunAsync(restore, "OPSYNC_ALLOW_NETWORK_DISK=true")).ExpectExit(0);
        Assert.Contains("network file system (nfs4)", allowed.Error, StringComparison.Ordinal);
    }

    private Task<Opsync.Result> RunAsync(string[] arguments, params string[] variables)
    {
        const string script = """mount --bind "$0" /proc/$$/mounts && exec env "$@" """;
        return Opsync.RunBehindAsync(["unshare", "--mount", "sh", "-c", script, _temp["mounts"], .. variables], arguments);
    }
}
