using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>
/// Failover as on managed servers: the primary dies and its standby takes over. The host name resolves for a while to the old
/// primary, by then a standby, and later to the new one.
/// </summary>
[Long]
public sealed class PostgresFailoverTests : IAsyncLifetime
{
    private const ulong Group = 16;

    private readonly TestChain _chain = new(seed: 1);
    private readonly FailoverAddress _name = new();
    private readonly List<PostgresServer> _servers = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        _servers.Add(await PostgresServer.StartAsync());
        _servers.Add(await _servers[0].StartStandbyAsync());
    }

    public async ValueTask DisposeAsync()
    {
        _name.Dispose();
        foreach (PostgresServer server in _servers) await server.DisposeAsync();
    }

    [Fact]
    public async Task Store_is_read_only_while_the_host_resolves_to_a_standby_and_writes_to_the_new_primary()
    {
        _name.LeadTo(_servers[0]);
        PostgresOptions options = await SharedPostgres.NewSchemaAsync(_servers[0].ConnectionString);
        options = options with
        {
            ConnectionString = _name.In(options.ConnectionString, _servers[0]),
            RetryTime = TimeSpan.FromSeconds(1),
        };
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, cancellationToken: Token);
        await using PostgresBlockStore store = await database.OpenBlocksAsync(TestChain.Identity, Token);
        await using PostgresSchemaLock use = await PostgresSchemaLock.TakeAsync(database, null, Token);
        await AppendAsync(store, 0);
        Assert.Null((await store.GetUsageAsync(Token)).Problem);
        await FollowedAsync();

        await _servers[0].StopAsync(crash: true);
        await _servers[1].PromoteAsync();
        _servers.Add(await _servers[1].StartStandbyAsync());   // the old primary comes back as a copy of the new one
        _name.LeadTo(_servers[2]);

        IOException refused = await Assert.ThrowsAsync<StoreUnavailableException>(() => AppendAsync(store, 1));
        Assert.Contains("does not accept writes", refused.Message, StringComparison.Ordinal);
        StoreUsage room = await store.GetUsageAsync(Token);
        Assert.True(room.IsReadOnly);
        Assert.Contains("does not accept writes", room.Problem, StringComparison.Ordinal);

        // Stored blocks are still served.
        Assert.Single(await store.ReadAsync(new BlockRange(1, 1), TrustRank.Caller, 1, 1 << 20, Token));

        _name.LeadTo(_servers[1]);
        await AppendAsync(store, 1);
        Assert.Null((await store.GetUsageAsync(Token)).Problem);
        Assert.False(use.Lost.IsCompleted);
        await TestTime.UntilAsync(
            () => CountAsync(_servers[1], "pg_locks WHERE locktype = 'advisory' AND objsubid = 1 AND granted"),
            static c => c == 1);
    }

    [Fact]
    public async Task Primary_is_found_among_several_hosts()
    {
        PostgresOptions options = await SharedPostgres.NewSchemaAsync(_servers[0].ConnectionString);
        await FollowedAsync();
        string hosts = $"{_servers[1].Directory},{_servers[0].Directory}";
        string connection = options.ConnectionString.Replace(_servers[0].Directory, hosts, StringComparison.Ordinal);
        options = options with { ConnectionString = connection };
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, cancellationToken: Token);
        await using PostgresBlockStore store = await database.OpenBlocksAsync(TestChain.Identity, Token);
        await AppendAsync(store, 0);
        await FollowedAsync();

        await _servers[0].StopAsync(crash: true);
        await _servers[1].PromoteAsync();
        await AppendAsync(store, 1);
    }

    /// <summary>A powered-off machine does not respond at all, not even with a connection refusal.</summary>
    [Fact]
    public async Task Append_completes_within_12_seconds_if_an_unresponsive_host_precedes_the_primary()
    {
        PostgresOptions options = await SharedPostgres.NewSchemaAsync(_servers[0].ConnectionString);
        string hosts = $"{_servers[1].Directory},{_servers[0].Directory}";
        string connection = options.ConnectionString.Replace(_servers[0].Directory, hosts, StringComparison.Ordinal);
        options = options with { ConnectionString = connection };
        await _servers[1].FreezeAsync(on: true);

        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, cancellationToken: Token);
        await using PostgresBlockStore store = await database.OpenBlocksAsync(TestChain.Identity, Token);

        // Only the release run applies the deadline, so every run checks the settings that it depends on.
        NpgsqlConnectionStringBuilder settings = new(database.Source.ConnectionString);
        Assert.Equal((2, 60), (settings.Timeout, settings.HostRecheckSeconds));

        long began = TimeProvider.System.GetTimestamp();
        for (ulong group = 0; TimeProvider.System.GetElapsedTime(began) < TimeSpan.FromSeconds(5); group++)
        {
            database.Source.Clear();   // makes each call try the unresponsive host if it can
            await AppendAsync(store, group).WaitAsync(TestTime.Deadline(12), Token);
        }
    }

    /// <summary>Waits until the standby has all that was committed.</summary>
    private Task<long> FollowedAsync() =>
        TestTime.UntilAsync(
            () => CountAsync(_servers[0], "pg_stat_replication WHERE replay_lsn = pg_current_wal_lsn()"), static c => c == 1);

    private static async Task<long> CountAsync(PostgresServer server, string rows)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(server.ConnectionString);
        await using NpgsqlCommand count = source.CreateCommand($"SELECT count(*) FROM {rows}");
        return (long)(await count.ExecuteScalarAsync(Token))!;
    }

    private async Task AppendAsync(PostgresBlockStore store, ulong group) =>
        await store.AppendAsync(_chain.Items((group * Group) + 1, (group + 1) * Group), Token);
}
