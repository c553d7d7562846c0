using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Configuration;

/// <summary>The data directory is on a network file system.</summary>
public sealed class NetworkDiskConfigTests
{
    [Theory]
    [InlineData("", false, true)]
    [InlineData(""" "allowNetworkDisk": true, """, false, false)]
    [InlineData("", true, true)]
    public void Store_is_refused_unless_it_is_allowed(string settings, bool hasState, bool isRefused)
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        Directory.CreateDirectory(temp["data"]);
        if (hasState) File.WriteAllText(Path.Combine(temp["data"], "state.db"), "");
        File.WriteAllText(temp["mounts"], $"server:/export {temp["data"]} nfs4 rw 0 0\n");
        File.WriteAllText(temp["x.json"], $$"""{ {{settings}} "dataDir": "data", "chains": [ { "network": "op-mainnet" } ] }""");
        SettingValues values = new();
        values.AddFile(temp["x.json"]);

        ServiceConfig? config = new ServiceConfigParser(values, Role.Up) { Mounts = new MountCheck(temp["mounts"]) }.Parse();

        Assert.Equal(isRefused, config is null);
        Assert.Contains(
            isRefused ? values.Problems : values.Warnings,
            static p => p.Text.Contains("network file system (nfs4)", StringComparison.Ordinal));
    }

    [Fact]
    public void Symlink_from_a_network_disk_to_a_local_one_is_accepted()
    {
        Skip.UnlessLinux();
        using TempDirectory temp = new();
        Directory.CreateDirectory(temp["home"]);
        Directory.CreateSymbolicLink(temp["home/data"], Directory.CreateDirectory(temp["local"]).FullName);
        File.WriteAllText(temp["mounts"], $"server:/export {temp["home"]} nfs4 rw 0 0\n");
        File.WriteAllText(temp["x.json"], """{ "dataDir": "home/data", "chains": [ { "network": "op-mainnet" } ] }""");
        SettingValues values = new();
        values.AddFile(temp["x.json"]);

        Assert.NotNull(new ServiceConfigParser(values, Role.Up) { Mounts = new MountCheck(temp["mounts"]) }.Parse());
    }
}
