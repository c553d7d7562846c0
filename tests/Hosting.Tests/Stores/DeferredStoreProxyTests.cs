using System.Diagnostics;
using Npgsql;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Storage;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Stores;

/// <summary>A chain whose store cannot be opened at startup serves both blocks and states once the store opens.</summary>
public sealed class DeferredStoreProxyTests : IDisposable
{
    private const ulong OpMainnet = 10;

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Long]
    [Fact]
    public async Task Corrupt_chain_store_reports_a_problem_and_opens_without_a_restart_once_it_is_deleted()
    {
        string damaged = Path.Combine(Directory.CreateDirectory(_temp["late"]).FullName, "blocks.db");
        await File.WriteAllTextAsync(damaged, new string('x', 8_192), Token);
        await using ServerStores stores = await ServerStores.OpenAsync(
            Plan(("dataDir", _temp["data"]), ("chains[1].dataDir", _temp["late"])), Token);
        await AssertComesAsync(stores, () =>
        {
            File.Delete(damaged);
            return Task.CompletedTask;
        });
    }

    [Long]
    [Fact]
    public async Task Database_that_fails_for_one_chain_serves_the_others_and_that_chain_after_repair()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        string database = await server.CreateDatabaseAsync();
        ServiceConfig config = Plan(("dataDir", _temp["data"]), ("postgres", database));
        await (await ServerStores.OpenAsync(config with { Chains = [config.Chains[0]] }, Token)).DisposeAsync();
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(database);
        await ExecuteAsync("""
            CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql
              AS $$ BEGIN RAISE 'invalid page in block 7' USING ERRCODE = 'data_corrupted'; END $$;
            CREATE TRIGGER refuse BEFORE INSERT ON opsync_chains EXECUTE FUNCTION refuse()
            """);
        await using ServerStores stores = await ServerStores.OpenAsync(config, Token);
        await AssertComesAsync(stores, () => ExecuteAsync("DROP TRIGGER refuse ON opsync_chains"));

        async Task ExecuteAsync(string sql)
        {
            await using NpgsqlCommand command = source.CreateCommand(sql);
            await command.ExecuteNonQueryAsync(Token);
        }
    }

    [Theory]
    [InlineData("/dev/sdb DISK ext4 defaults,nofail 0 2", true)]
    [InlineData("/dev/sdb\tDISK/\text4", true)]
    [InlineData("/dev/sdb DISK ext4 noauto 0 2", false)]
    [InlineData("#/dev/sdb DISK ext4 defaults 0 2", false)]
    [InlineData("/dev/sdb DISK2 ext4 defaults 0 2", false)]
    public async Task Startup_waits_for_an_unmounted_fstab_disk_unless_the_data_directory_already_has_data(
        string line, bool waits)
    {
        File.CreateSymbolicLink(_temp["link"], _temp["my disk"]);
        MountCheck disks = Mount(null, line);
        string? said = null;
        Task waiting = disks.WaitAsync(_temp["link/data"], text => said = text, Token);
        Assert.Equal((waits, waits), (!waiting.IsCompleted, said?.Contains(_temp["my disk"], StringComparison.Ordinal) == true));
        Mount("/dev/sdb", line);
        await waiting.WaitAsync(TestTime.Max, Token);

        // A service that already has data without the disk continues without it.
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(_temp["my disk/data"]).FullName, "a"), "", Token);
        Assert.True(Mount(null, line).WaitAsync(_temp["link/data"], static _ => { }, Token).IsCompleted);
    }

    [Fact]
    public async Task Missing_store_is_recreated_on_a_mounted_empty_disk_but_not_while_the_disk_is_unmounted()
    {
        string directory = _temp["my disk/chain"];
        ServiceConfig config = Plan(("dataDir", _temp["data"]), ("chains[1].dataDir", directory));
        config = config with { Chains = [config.Chains[1]] };
        Assert.Contains("is not mounted", await OpenAsync(Mount(null, "/dev/sdb DISK ext4")), StringComparison.Ordinal);
        Assert.False(Path.Exists(directory));
        Assert.Null(await OpenAsync(Mount("tank/blocks")));

        Directory.Delete(directory, recursive: true);
        Assert.Contains("its blocks were on tank/blocks", await OpenAsync(Mount(null)), StringComparison.Ordinal);
        Assert.False(Path.Exists(directory));
        Assert.Null(await OpenAsync(Mount("tank/blocks")));

        // The disk is removed permanently.
        Directory.Delete(directory, recursive: true);
        File.Delete(config.Paths.DiskMarkerOf(config.Chains[0].Spec.ChainId));
        Assert.Null(await OpenAsync(Mount(null)));

        async Task<string?> OpenAsync(MountCheck disks)
        {
            await using ServerStores stores = await ServerStores.OpenAsync(config, Token, disks);
            return (await stores.Chains[0].Store.GetUsageAsync(Token)).Problem;
        }
    }

    /// <summary>Opening a FIFO blocks until it has a writer, which simulates a hung disk.</summary>
    [Fact]
    public async Task Hung_directory_does_not_block_other_chains()
    {
        Skip.UnlessLinux();
        string pipe = Path.Combine(Directory.CreateDirectory(_temp["late"]).FullName, "chain.json");
        await Process.RunAsync("mkfifo", [pipe], cancellationToken: Token);
        ServiceConfig config = Plan(("dataDir", _temp["data"]), ("chains[1].dataDir", _temp["late"]));
        await using ServerStores stores = await Task.Run(
            () => ServerStores.OpenAsync(config, Token, gracePeriod: TimeSpan.Zero), Token)
            .WaitAsync(TestTime.Max, Token);
        await TestTime.UntilAsync(async () => (await stores.Chains[0].Store.GetUsageAsync(Token)).Problem, static p => p is null);
        await AssertComesAsync(stores, async () =>
        {
            await using FileStream writer = new(pipe, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        });
    }

    [Fact]
    public async Task Stop_during_startup_does_not_wait_for_a_hung_directory()
    {
        Skip.UnlessLinux();
        string pipe = Path.Combine(Directory.CreateDirectory(_temp["late"]).FullName, "chain.json");
        await Process.RunAsync("mkfifo", [pipe], cancellationToken: Token);
        ServiceConfig config = Plan(("dataDir", _temp["data"]), ("chains[1].dataDir", _temp["late"]));
        using CancellationTokenSource stop = new();
        Task opening = ServerStores.OpenAsync(config with { Chains = [config.Chains[1]] }, stop.Token);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => opening.WaitAsync(TestTime.Max, CancellationToken.None));
    }

    /// <param name="source">The device mounted at "my disk", or null.</param>
    /// <param name="listed">The fstab entry, with DISK as a placeholder for that mount point.</param>
    private MountCheck Mount(string? source, string listed = "")
    {
        string point = _temp["my disk"].Replace(" ", "\\040", StringComparison.Ordinal);
        File.WriteAllText(_temp["mounts.new"], "/dev/sda / ext4 rw 0 0\n" + (source is null ? "" : $"{source} {point} zfs rw"));
        File.Move(_temp["mounts.new"], _temp["mounts"], overwrite: true);
        File.WriteAllText(_temp["fstab"], listed.Replace("DISK", point, StringComparison.Ordinal));
        return new MountCheck(_temp["mounts"], _temp["fstab"]);
    }

    /// <summary>
    /// Asserts that the first chain is served, and that the second reports a problem until its store is repaired.
    /// </summary>
    private static async Task AssertComesAsync(ServerStores stores, Func<Task> repair)
    {
        Assert.Equal(OpMainnet, stores.Chains[0].Spec.ChainId);
        Assert.Null((await stores.Chains[0].Store.GetUsageAsync(Token)).Problem);
        OpSync.Silo.Chains.ServedChain late = stores.Chains[1];
        Assert.NotNull((await late.Store.GetUsageAsync(Token)).Problem);
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await late.Tries!.FindAsync(create: true, Token));
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await late.Store.CheckCallerSpaceAsync(Token));

        await repair();
        await TestTime.UntilAsync(async () => (await late.Store.GetUsageAsync(Token)).Problem, static p => p is null);
        Assert.Empty(await (await late.Tries!.FindAsync(create: true, Token))!.GetRootsAsync(Token));
    }

    private static ServiceConfig Plan(params (string Path, string Value)[] settings)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("chains[1].rollup", ReleasedFiles.First.PathOf("rollup.json"), "test");
        foreach ((string path, string value) in settings) values.AddText(path, value, "test");
        ServiceConfig? config = new ServiceConfigParser(values, Role.Up).Parse();
        Assert.Empty(values.Problems);
        return config!;
    }
}
