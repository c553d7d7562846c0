using Npgsql;
using OpSync.SiloKit;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Chains that the release before left unfinished are woken by reminders here too.</summary>
public sealed class PostgresReminderTests
{
    private static readonly string Reminder = $"chain/{TestChain.Id:X}|unfinished-ranges";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>That release kept the reminder in a table that Orleans does not read.</summary>
    [Fact]
    public async Task Chain_with_a_reminder_of_the_release_before_registers_it_anew_at_its_first_start()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        string connection = await server.CreateDatabaseAsync();
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(connection);
        await using World world = await World.StartAsync(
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

        await World.UntilAsync(async () => await RemindersAsync(source) == Reminder, "The chain has no reminder.");
    }

    private static async Task<string> RemindersAsync(NpgsqlDataSource source)
    {
        await using NpgsqlCommand select = source.CreateCommand(
            "SELECT coalesce(string_agg(grainid || '|' || remindername, ' '), '') FROM orleansreminderstable");
        return (string)(await select.ExecuteScalarAsync(Token))!;
    }
}
