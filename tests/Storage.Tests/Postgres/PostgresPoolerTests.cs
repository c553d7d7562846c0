using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The database is behind a real PgBouncer.</summary>
public sealed class PostgresPoolerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>A process whose clock stands still sends nothing and closes nothing, like one whose machine has died.</summary>
    [Fact]
    public async Task Lock_of_a_silent_process_ends_and_a_released_session_has_no_idle_timeout()
    {
        Skip.Unless(PgBouncer.Obstacle is null, PgBouncer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        await using PgBouncer pooler = await PgBouncer.StartAsync(server, poolSize: 20);
        PostgresOptions options = new() { ConnectionString = pooler.ConnectionString };
        await using PostgresDatabase dead =
            PostgresDatabase.Create(options with { LockIdleTimeout = TimeSpan.FromSeconds(1) }, null);
        await using PostgresSchemaLock abandoned = await PostgresSchemaLock.TakeAsync(dead, new FakeTime(), Token);
        await using PostgresDatabase next = PostgresDatabase.Create(options, null);

        await (await PostgresSchemaLock.TakeAsync(next, null, Token)).DisposeAsync();

        await using NpgsqlConnection one = await next.Source.OpenConnectionAsync(Token);
        await using NpgsqlConnection other = await next.Source.OpenConnectionAsync(Token);
        Assert.Equal("0", await one.ScalarAsync("SHOW idle_session_timeout"));
        Assert.Equal("0", await other.ScalarAsync("SHOW idle_session_timeout"));
    }

    [Full(Part.Cluster)]
    [Fact]
    public async Task Pool_is_reported_as_exhausted_only_while_other_clients_hold_its_connections_and_the_server_responds()
    {
        Skip.Unless(PgBouncer.Obstacle is null, PgBouncer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        await using PgBouncer pooler = await PgBouncer.StartAsync(server, poolSize: 3);
        PostgresOptions options = new() { ConnectionString = pooler.ConnectionString };
        await using PostgresDatabase database = PostgresDatabase.Create(options, null);
        await using PostgresSchemaLock held = await PostgresSchemaLock.TakeAsync(database, null, Token);

        await using (NpgsqlConnection third = new($"{pooler.ConnectionString};Pooling=false"))
        {
            await third.OpenAsync(Token);
            await third.ScalarAsync("SELECT 1");
            await TestTime.UntilAsync(() => database.Pooler.IsExhaustedAsync(Token), static isExhausted => isExhausted);
        }

        await TestTime.UntilAsync(() => database.Pooler.IsExhaustedAsync(Token), static isExhausted => !isExhausted);
        await server.FreezeAsync(on: true);
        Assert.False(await database.Pooler.IsExhaustedAsync(Token));
        await server.FreezeAsync(on: false);
    }
}
