using Npgsql;
using OpSync.SiloKit;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Chains with unfinished ranges from the previous release are still activated by reminders.</summary>
public sealed class PostgresReminderTests
{
    private static readonly string Reminder = $"chain/{TestChain.Id:X}|unfinished-ranges";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>That release stored the reminder in a table that Orleans does not read.</summary>
    [Fact]
    public async Task Reminder_from_the_previous_release_is_registered_again_on_first_start()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        string connection = await server.CreateDatabaseAsync();
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(connection);
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Postgres = new PostgresOptions { ConnectionString = connection } });
        await world.PostAsync(1, 100);
        Assert.Equal(Reminder, await RemindersAsync(source));
        await world.KillAsync();
        await using (NpgsqlCommand back = source.CreateCommand($"""
            DELETE FROM orleansreminderstable;
            INSERT INTO opsync_reminders VALUES ('chain', '{TestChain.Id:X}', 'unfinished-ranges', 639000000000000000, 600000000)
            """))
        {
            await back.ExecuteNonQueryAsync(Token);
        }

        await world.StartSiloAsync();

        await SiloWorld.UntilAsync(async () => await RemindersAsync(source) == Reminder, "The chain has no reminder.");
    }

    private static async Task<string> RemindersAsync(NpgsqlDataSource source)
    {
        await using NpgsqlCommand select = source.CreateCommand(
            "SELECT coalesce(string_agg(grainid || '|' || remindername, ' '), '') FROM orleansreminderstable");
        return (string)(await select.ExecuteScalarAsync(Token))!;
    }
}
