using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Stores;

public sealed class CallerSpaceTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Store_of_a_service_stops_callers_before_it_is_full()
    {
        using TempDirectory temp = new();
        await using SmallDisk disk = await SmallDisk.MountAsync(temp["disk"], megabytes: 40);
        File.WriteAllText(temp["x.json"], """{ "dataDir": "disk/data", "chains": [ { "network": "op-mainnet" } ] }""");
        SettingValues values = new();
        values.AddFile(temp["x.json"]);
        await using ServerStores stores = await ServerStores.OpenAsync(new ServiceConfigParser(values, Role.Up).Parse()!, Token);
        IBlockStore store = stores.Chains[0].Store;
        Assert.Null(await store.CheckCallerSpaceAsync(Token));

        // The ballast may take 2 of these 7.5 MiB.
        long size = new DriveInfo(disk.Path).AvailableFreeSpace - (15 << 19);
        await File.WriteAllBytesAsync(temp["disk/other"], new byte[size], Token);

        Assert.Contains("less than 8 MB free", await store.CheckCallerSpaceAsync(Token), StringComparison.Ordinal);
        Assert.Null((await store.GetUsageAsync(Token)).Problem);
        File.Delete(temp["disk/other"]);
        Assert.Null(await store.CheckCallerSpaceAsync(Token));
    }
}
