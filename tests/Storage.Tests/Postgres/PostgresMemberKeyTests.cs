using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>When the member key is created, and when it may be replaced.</summary>
public sealed class PostgresMemberKeyTests : IAsyncLifetime
{
    private PostgresOptions _options = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _options = await SharedPostgres.NewSchemaAsync();

    public async ValueTask DisposeAsync()
    {
        if (_options is not null) await SharedPostgres.DropAsync(_options);
    }

    [Fact]
    public async Task Processes_that_create_the_schema_concurrently_get_the_same_key()
    {
        Assert.Equal((false, null), await PostgresMemberKey.ReadAsync(_options, Token));

        MemberKey[] keys = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => MigrateAndReadAsync()));

        Assert.All(keys, key => Assert.True(key.IsSameAs(keys[0])));
        Assert.True(keys[0].IsSameAs(await MigrateAndReadAsync()));
    }

    [Fact]
    public async Task Schema_is_not_created_if_its_key_cannot_be_stored()
    {
        PostgresMigration obstacle =
            new(PostgresMigration.All.Count + 1, "obstacle", "ALTER TABLE opsync_state ADD CHECK (false)");

        await Assert.ThrowsAsync<IOException>(() => MigrateAsync([.. PostgresMigration.All, obstacle]));

        Assert.Equal((false, null), await PostgresMemberKey.ReadAsync(_options, Token));
    }

    [Fact]
    public async Task Schema_of_an_earlier_release_gets_a_key_from_the_command_and_not_from_a_migration()
    {
        await MigrateAsync([.. PostgresMigration.All.SkipLast(1)]);
        await ExecuteAsync("DELETE FROM opsync_state");

        await MigrateAsync(PostgresMigration.All);
        Assert.Equal((true, null), await PostgresMemberKey.ReadAsync(_options, Token));

        await PostgresMemberKey.ReplaceAsync(_options, Token);
        Assert.NotNull((await PostgresMemberKey.ReadAsync(_options, Token)).Key);
    }

    [Theory]
    [InlineData("''")]
    [InlineData("substring(payload FOR length(payload) - 60)")]
    [InlineData("overlay(payload PLACING '2' FROM length('OpSync member key 1'))")]
    public async Task Invalid_key_is_an_error_until_it_is_replaced(string damaged)
    {
        MemberKey first = await MigrateAndReadAsync();
        await ExecuteAsync($"UPDATE opsync_state SET payload = {damaged}");

        DatabaseRefusedException refused = await Assert.ThrowsAsync<DatabaseRefusedException>(MigrateAndReadAsync);
        Assert.Contains("opsync member-key new", refused.Message, StringComparison.Ordinal);

        await PostgresMemberKey.ReplaceAsync(_options, Token);
        Assert.False(first.IsSameAs(await MigrateAndReadAsync()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Key_is_not_replaced_while_a_gateway_or_a_starting_silo_runs(bool isGateway)
    {
        MemberKey first = await MigrateAndReadAsync();
        await using (PostgresDatabase database = await PostgresDatabase.OpenAsync(_options, null, Token))
        {
            if (isGateway) await PostgresMemberKey.HoldAsync(database, Token);
            await using PostgresSchemaLock? silo =
                isGateway ? null : await PostgresSchemaLock.TakeAsync(database, null, Token, isShared: true);

            Assert.False(await TryReplaceAsync());
            Assert.True(first.IsSameAs(await MigrateAndReadAsync()));
        }

        await TestTime.UntilAsync(TryReplaceAsync, static isReplaced => isReplaced);
        Assert.False(first.IsSameAs(await MigrateAndReadAsync()));
    }

    private async Task<bool> TryReplaceAsync()
    {
        try
        {
            await PostgresMemberKey.ReplaceAsync(_options, Token);
            return true;
        }
        catch (DatabaseRefusedException e) when (e.Reason == DatabaseRefusal.InUse)
        {
            return false;
        }
    }

    private async Task<MemberKey> MigrateAndReadAsync()
    {
        await MigrateAsync(PostgresMigration.All);
        return Assert.IsType<MemberKey>((await PostgresMemberKey.ReadAsync(_options, Token)).Key);
    }

    private Task MigrateAsync(IReadOnlyList<PostgresMigration> known) =>
        PostgresDatabase.QueryAsync(_options, c => PostgresSchema.MigrateAsync(c, known, Token), Token);

    private async Task ExecuteAsync(string sql)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options.ConnectionString);
        await using NpgsqlCommand command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync(Token);
    }
}
