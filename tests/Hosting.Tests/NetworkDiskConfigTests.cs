using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests;

/// <summary>The data directory is on a network file system.</summary>
public sealed class NetworkDiskConfigTests
{
    [Theory]
    [InlineData("", false, true)]
    [InlineData(""" "allowNetworkDisk": true, """, false, false)]
    [InlineData("", true, false)]
    public void Only_a_new_store_is_refused_unless_it_is_allowed(string settings, bool hasState, bool isRefused)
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
}
