using Npgsql;
using OpSync.Storage.Postgres;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Which silos may join a cluster with live members.</summary>
public sealed class PostgresMembersTests : IAsyncLifetime
{
    private const int Joining = 2, Active = 3, Dead = 6;

    private PostgresOptions _options = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _options = await SharedPostgres.NewSchemaAsync();

    public async ValueTask DisposeAsync()
    {
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    [Theory]
    [InlineData(3)]   // as left by the previous release, not yet migrated
    [InlineData(4)]
    public async Task Live_silo_of_the_previous_release_blocks_joining_and_is_named(int schema)
    {
        await MigrateAsync(schema);
        await AddAsync("silo-1", Active, ageSeconds: 30);
        DatabaseRefusedException refused =
            await Assert.ThrowsAsync<DatabaseRefusedException>(() => PostgresMembers.CheckAsync(_options, "c", "self", Token));
        Assert.Equal(DatabaseRefusal.OtherContract, refused.Reason);
        Assert.Matches(@"silo-1 \(contract 0, last heartbeat [3-8][0-9] s ago\)", refused.Message);
        Assert.Contains("Stop all silos and gateways", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
        await Assert.ThrowsAsync<DatabaseRefusedException>(() => PostgresMembers.CheckAsync(_options, "another", "self", Token));
    }

    [Fact]
    public async Task Departed_or_long_silent_silos_do_not_block_joining()
    {
        await PostgresMembers.CheckAsync(_options, "c", "self", Token);   // there is no schema yet
        await MigrateAsync(PostgresMigration.All.Count);
        await AddAsync("left", Dead, ageSeconds: 1);
        await AddAsync("silent", Active, ageSeconds: 100);
        await PostgresMembers.CheckAsync(_options, "c", "self", Token);
    }

    [Fact]
    public async Task Incompatible_silo_stops_a_running_member_only_once_it_is_active()
    {
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(_options, cancellationToken: Token);
        MemberSettings own = new(HasCertificates: false, IsFast: true, "a");
        await AddAsync("joining", Joining, ageSeconds: 1);
        await PostgresMembers.RecheckAsync(database, own, "c", "self", Token);

        await AddAsync("active", Active, ageSeconds: 2);
        await Assert.ThrowsAsync<DatabaseRefusedException>(() => PostgresMembers.RecheckAsync(database, own, "c", "self", Token));
    }

    [Theory]
    [InlineData(true, false, true, false, "a", null)]
    [InlineData(false, true, false, true, "a", null)]
    [InlineData(true, false, false, false, "a", "cluster.tls")]
    [InlineData(false, false, true, null, null, "cluster.tls")]
    [InlineData(false, false, false, false, "b", "another cluster.secret")]
    [InlineData(false, false, false, null, "b", "another cluster.secret")]
    [InlineData(true, false, true, false, "b", "another cluster.secret")]
    [InlineData(false, true, false, false, "a", "cluster.fastFailover")]
    [InlineData(false, false, false, true, "a", "cluster.fastFailover")]
    [InlineData(true, true, true, null, null, null)]   // a gateway with cluster.tls
    public async Task Member_whose_settings_differ_from_live_silos_is_rejected_naming_the_setting(
        bool tls, bool isFast, bool joinsWithTls, bool? joinsFast, string? secretId, string? setting)
    {
        await using (PostgresDatabase database = await PostgresDatabase.OpenAsync(
            _options with { Manner = new MemberSettings(tls, isFast, "a") }, cancellationToken: Token))
        {
            await PostgresMembers.PrepareJoinAsync(database, Token);
            await JoinAsync(database.Source, "silo-1", TimeProvider.System.GetUtcNow().UtcDateTime);
        }

        PostgresOptions next = _options with { Manner = new MemberSettings(joinsWithTls, joinsFast, secretId) };
        Exception? elsewhere = await Record.ExceptionAsync(() => PostgresMembers.CheckAsync(next, "another", "silo-1", Token));
        Assert.Equal(secretId == "b", elsewhere is not null);   // the clusters of a schema share the encrypted documents
        await PostgresMembers.CheckAsync(next, "c", "silo-1", Token);   // its own previous incarnation
        Task check = PostgresMembers.CheckAsync(next, "c", "silo-2", Token);
        if (setting is null) await check;
        else Assert.Matches($"silo-1.*{setting}|{setting}.*silo-1",
            (await Assert.ThrowsAsync<DatabaseRefusedException>(() => check)).Message);
    }

    [Fact]
    public async Task Silo_of_the_previous_contract_records_its_own_after_a_rollback()
    {
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(_options, cancellationToken: Token);
        await PostgresMembers.PrepareJoinAsync(database, Token);
        await PostgresMembers.PrepareJoinAsync(database, Token);

        await JoinAsync(database.Source, "silo-1", TimeProvider.System.GetUtcNow().UtcDateTime);

        DatabaseRefusedException refused =
            await Assert.ThrowsAsync<DatabaseRefusedException>(() => PostgresMembers.CheckAsync(_options, "c", "self", Token));
        Assert.Contains("silo-1 (contract 1,", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>A migration may run beside the previous release's cluster, which still needs its key.</summary>
    [Theory]
    [InlineData("UPDATE opsync_state SET payload = 'key'")]
    [InlineData("DELETE FROM opsync_state")]
    public async Task Member_key_is_retired_by_a_new_schema_and_by_a_joining_silo_but_not_by_a_migration(string previous)
    {
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(_options, cancellationToken: Token);
        byte[]? marker = await ReadKeyAsync();
        Assert.NotNull(marker);
        await using NpgsqlCommand restore = database.Source.CreateCommand(previous);
        await restore.ExecuteNonQueryAsync(Token);

        await MigrateAsync(PostgresMigration.All.Count);
        Assert.NotEqual(marker, await ReadKeyAsync());
        await PostgresMembers.PrepareJoinAsync(database, Token);
        Assert.Equal(marker, await ReadKeyAsync());

        Task<byte[]?> ReadKeyAsync() => PostgresStateRows.ReadAsync(_options, new StateKey("settings", "0", "memberKey"), Token);
    }

    private static async Task JoinAsync(NpgsqlDataSource source, string name, DateTime now)
    {
        foreach ((string key, (string, object)[] values) in new (string, (string, object)[])[]
        {
            ("InsertMembershipVersionKey", [("DeploymentId", "c")]),
            ("InsertMembershipKey",
            [
                ("DeploymentId", "c"), ("Address", "10.0.0.1"), ("Port", 1), ("Generation", 1), ("SiloName", name),
                    ("HostName", "h"),
                ("Status", Active), ("ProxyPort", 2), ("StartTime", now), ("IAmAliveTime", now), ("Version", 0),
            ]),
        })
        {
            await using NpgsqlCommand text = source.CreateCommand($"SELECT querytext FROM orleansquery WHERE querykey = '{key}'");
            await using NpgsqlCommand command = source.CreateCommand((string)(await text.ExecuteScalarAsync(Token))!);
            foreach ((string parameter, object value) in values) command.Parameters.AddWithValue(parameter, value);
            Assert.Equal(1, await command.ExecuteScalarAsync(Token));
        }
    }

    private Task MigrateAsync(int schema) =>
        PostgresDatabase.QueryAsync(
            _options, c => PostgresSchema.MigrateAsync(c, [.. PostgresMigration.All.Take(schema)], Token), Token);

    /// <summary>Adds a silo row as the previous release wrote it.</summary>
    private async Task AddAsync(string name, int status, int ageSeconds)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options.ConnectionString);
        await using NpgsqlCommand command = source.CreateCommand($"""
            INSERT INTO orleansmembershipversiontable (deploymentid) VALUES ('c') ON CONFLICT DO NOTHING;
            INSERT INTO orleansmembershiptable (deploymentid, address, port, generation, siloname, hostname, status, proxyport, starttime, iamalivetime)
            VALUES ('c', '10.0.0.1', 11111, {ageSeconds}, '{name}', 'host', {status}, 30000, now(), now() - interval '{ageSeconds} s')
            """);
        await command.ExecuteNonQueryAsync(Token);
    }
}
