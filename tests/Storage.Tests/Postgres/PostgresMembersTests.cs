using Npgsql;
using OpSync.Storage.Postgres;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Which silos may join a cluster with live members.</summary>
public sealed class PostgresMembersTests : IAsyncLifetime
{
    private const int Active = 3, Dead = 6;

    private static readonly DateTime Now = new(2026, 10, 1, 12, 0, 0, DateTimeKind.Utc);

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
        Assert.Contains("opsync migrate", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
        await PostgresMembers.CheckAsync(_options, "another", "self", Token);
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

    [Theory]
    [InlineData(MemberTls.Certificates, false, MemberTls.Certificates, false, null)]
    [InlineData(MemberTls.MemberKey, true, MemberTls.MemberKey, true, null)]
    [InlineData(MemberTls.Certificates, false, MemberTls.None, false, "Set cluster.tls")]
    [InlineData(MemberTls.Certificates, false, MemberTls.MemberKey, false, "Set cluster.tls")]
    [InlineData(MemberTls.None, false, MemberTls.Certificates, false, "need cluster.tls")]
    [InlineData(MemberTls.MemberKey, false, MemberTls.Certificates, null, "need cluster.tls")]
    [InlineData(MemberTls.None, false, MemberTls.MemberKey, false, "Stop all members")]
    [InlineData(MemberTls.MemberKey, false, MemberTls.None, false, "opsync member-key new")]
    [InlineData(MemberTls.None, true, MemberTls.None, false, "cluster.fastFailover")]
    [InlineData(MemberTls.None, false, MemberTls.None, true, "cluster.fastFailover")]
    [InlineData(MemberTls.None, true, MemberTls.None, null, null)]   // a gateway
    public async Task Silo_whose_settings_differ_from_live_silos_is_rejected_naming_the_setting(
        MemberTls tls, bool isFast, MemberTls joinsWithTls, bool? joinsFast, string? setting)
    {
        await using (PostgresDatabase database = await PostgresDatabase.OpenAsync(
            _options with { Manner = new MemberSettings(tls, isFast) }, cancellationToken: Token))
        {
            await JoinAsync(database.Source, "silo-1", TimeProvider.System.GetUtcNow().UtcDateTime);
        }

        PostgresOptions next = _options with { Manner = new MemberSettings(joinsWithTls, joinsFast) };
        await PostgresMembers.CheckAsync(next, "c", "silo-1", Token);   // its own previous incarnation
        Task check = PostgresMembers.CheckAsync(next, "c", "silo-2", Token);
        if (setting is null) await check;
        else Assert.Matches($"silo-1.*{setting}|{setting}.*silo-1",
            (await Assert.ThrowsAsync<DatabaseRefusedException>(() => check)).Message);
    }

    [Fact]
    public async Task Member_key_is_not_replaced_while_a_silo_without_a_session_is_live()
    {
        await MigrateAsync(PostgresMigration.All.Count);
        await AddAsync("left", Dead, ageSeconds: 1);
        await PostgresMemberKey.ReplaceAsync(_options, Token);
        await AddAsync("silo-1", Active, ageSeconds: 2);

        DatabaseRefusedException refused =
            await Assert.ThrowsAsync<DatabaseRefusedException>(() => PostgresMemberKey.ReplaceAsync(_options, Token));

        Assert.Contains("silo-1", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(MemberTls.None, true)]
    [InlineData(MemberTls.Certificates, false)]
    public async Task Cluster_without_TLS_is_recognized_by_its_last_silo(MemberTls tls, bool expected)
    {
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(
            _options with { Manner = new MemberSettings(tls, false) }, cancellationToken: Token);
        Assert.False(await PostgresMembers.RanWithoutTlsAsync(_options, Token));

        await JoinAsync(database.Source, "silo-1", Now);

        Assert.Equal(expected, await PostgresMembers.RanWithoutTlsAsync(_options, Token));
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

    [Fact]
    public async Task Membership_row_of_a_joining_silo_records_the_current_cluster_contract_version()
    {
        await using OrleansDatabase database = await OrleansDatabase.OpenAsync();
        await database.QueryAsync("InsertMembershipVersionKey", ("DeploymentId", "c"));
        await database.QueryAsync(
            "InsertMembershipKey", ("DeploymentId", "c"), ("Address", "10.0.0.1"),
            ("Port", 1), ("Generation", 1), ("SiloName", "s"), ("HostName", "h"),
            ("Status", Active), ("ProxyPort", 2), ("StartTime", Now), ("IAmAliveTime", Now), ("Version", 0));
        await using NpgsqlCommand select = database.Source.CreateCommand("SELECT contract FROM orleansmembershiptable");
        Assert.Equal(PostgresMembers.Contract, await select.ExecuteScalarAsync(Token));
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
