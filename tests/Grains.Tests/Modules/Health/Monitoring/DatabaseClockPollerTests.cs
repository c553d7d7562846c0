using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using Npgsql;
using OpSync.Modules.Health.Monitoring;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Monitoring;

/// <summary>The silos of a cluster use the database's clock as their common reference.</summary>
public sealed class DatabaseClockPollerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Silo_detects_that_its_clock_is_ahead_of_the_database()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions options = new() { ConnectionString = await server.CreateDatabaseAsync() };
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, cancellationToken: Token);
        ShiftedTime time = new();
        time.SkipWall(TimeSpan.FromMinutes(1));
        ClockSkewMonitor clock = new(time);
        using DatabaseClockPoller comparison = new(database, clock, time, NullLogger<DatabaseClockPoller>.Instance);

        await comparison.StartAsync(Token);
        await SiloWorld.UntilAsync(() => Task.FromResult(clock.Ahead is not null), "The clocks were not compared.");
        await comparison.StopAsync(Token);

        Assert.True(clock.Ahead <= -60, $"{clock.Ahead}");
    }

    /// <summary>For example, a password was changed, or a pooler rejects connections while the database restarts.</summary>
    [Fact]
    public async Task Clock_comparison_resumes_after_the_database_rejects_a_connection()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions options = new() { ConnectionString = await server.CreateDatabaseAsync() };
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, cancellationToken: Token);
        await using NpgsqlConnection admin = new(server.ConnectionString);
        await admin.OpenAsync(Token);
        await AllowAsync(false);
        FakeTime time = new();
        ClockSkewMonitor clock = new(time);
        FakeLogger<DatabaseClockPoller> log = new();
        using DatabaseClockPoller comparison = new(database, clock, time, log);

        await comparison.StartAsync(Token);
        await SiloWorld.UntilAsync(() => Task.FromResult(log.Messages().Length > 0), "The refusal was not logged.");
        await AllowAsync(true);
        await SiloWorld.UntilAsync(
            () =>
            {
                time.AdvanceToNext();
                return Task.FromResult(clock.Ahead is not null);
            },
            "The clocks are no longer compared.");
        await comparison.StopAsync(Token);

        async Task AllowAsync(bool on)
        {
            await using NpgsqlCommand command = new($"""
                ALTER ROLE CURRENT_USER {(on ? "LOGIN" : "NOLOGIN")};
                SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = CURRENT_USER AND pid <> pg_backend_pid()
                """, admin);
            await command.ExecuteNonQueryAsync(Token);
        }
    }
}
