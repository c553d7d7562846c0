using Npgsql;
using OpSync.Storage.Postgres;
using Orleans.Storage;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The contract of grain storage, on Orleans' provider for PostgreSQL.</summary>
public sealed class PostgresGrainStorageTests : GrainStorageContract
{
    private static readonly GrainId Chain = GrainId.Create("chain", "10");

    private PostgresOptions? _options;
    private PostgresDatabase? _database;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    protected override async ValueTask<IGrainStorage> OpenAsync()
    {
        if (_database is not null) await _database.DisposeAsync();
        _options ??= await SharedPostgres.NewSchemaAsync();
        _database = await PostgresDatabase.OpenAsync(_options, null, Token);
        return await ProviderStorage.StartAsync(_database);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_database is null) return;
        await _database.DisposeAsync();
        await SharedPostgres.DropAsync(_options!);
    }

    /// <summary>The provider treats versions as 32-bit integers, but the table's column is wider.</summary>
    [Fact]
    public async Task Versions_continue_past_int_max_and_conflicts_are_still_detected()
    {
        await ExecuteAsync($"SELECT setval('opsync_state_version', {int.MaxValue - 3L})");
        GrainState<Persisted> state = New(0, []);
        HashSet<string> seen = [];
        for (int i = 1; i <= 8; i++)
        {
            await Storage.WriteStateAsync("state", Chain, state);
            Assert.True(seen.Add(state.ETag!));
            GrainState<Persisted> stale = await ReadAsync("state", Chain);
            Assert.Equal(state.ETag, stale.ETag);
            state.State!.Version = i;
            await Storage.WriteStateAsync("state", Chain, state);
            Assert.True(seen.Add(state.ETag!));
            await Assert.ThrowsAsync<InconsistentStateException>(() => Storage.WriteStateAsync("state", Chain, stale));
            await Assert.ThrowsAsync<InconsistentStateException>(() => Storage.ClearStateAsync("state", Chain, stale));
            Assert.Equal(i, (await ReadAsync("state", Chain)).State!.Version);
        }

        await Storage.ClearStateAsync("state", Chain, state);
        Assert.False((await ReadAsync("state", Chain)).RecordExists);
    }

    [Fact]
    public async Task Rows_from_the_previous_release_can_be_read_and_updated()
    {
        await _database!.DisposeAsync();
        await ExecuteAsync("DROP SCHEMA " + new NpgsqlConnectionStringBuilder(_options!.ConnectionString).SearchPath
            + " CASCADE; CREATE SCHEMA " + new NpgsqlConnectionStringBuilder(_options.ConnectionString).SearchPath);
        await PostgresDatabase.QueryAsync(
            _options, c => PostgresSchema.MigrateAsync(c, [.. PostgresMigration.All.Take(3)], Token), Token);
        await ExecuteAsync("""
            INSERT INTO opsync_state (grain_type, grain_key, name, version, payload)
            VALUES ('chain', '10', 'state', 42, '\x01000000' || convert_to('{"epoch":7}', 'UTF8'))
            """);
        await ReopenAsync();

        GrainState<Persisted> read = await ReadAsync("state", Chain);
        Assert.Equal(
            (1, "{\"epoch\":7}", "42", true),
            (read.State!.Version, System.Text.Encoding.UTF8.GetString(read.State.Json), read.ETag, read.RecordExists));
        read.State.Json = [];
        await Storage.WriteStateAsync("state", Chain, read);
        Assert.Equal(read.ETag, (await ReadAsync("state", Chain)).ETag);
    }

    [Fact]
    public async Task Read_that_hangs_ends_when_it_is_canceled()
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options!.ConnectionString);
        await using NpgsqlConnection blocker = await source.OpenConnectionAsync(Token);
        await using NpgsqlCommand command = new("BEGIN; LOCK TABLE opsync_state", blocker);
        await command.ExecuteNonQueryAsync(Token);
        using CancellationTokenSource activation = new();

        Task reading = Storage.ReadStateAsync("state", Chain, New(0, []), activation.Token);
        await activation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
    }

    private async Task ExecuteAsync(string sql)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(_options!.ConnectionString);
        await using NpgsqlCommand command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync(Token);
    }
}
