using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Server;

/// <c>opsync migrate</c>: migrates the OpSync and Orleans tables of a PostgreSQL database to this version's schema.
internal static class MigrateCommand
{
    public static Command Create()
    {
        Command command = new(
            "migrate", "Migrate a PostgreSQL database to this version's schema. Safe to repeat, and while OpSync is running.");
        DatabaseOptions database = new(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            PostgresOptions options = database.Read(parsed);
            IReadOnlyList<PostgresMigration> applied = await PostgresDatabase.MigrateAsync(options, cancellationToken);
            foreach (PostgresMigration migration in applied)
                await Console.Out.WriteLineAsync($"applied {migration.Name}", CancellationToken.None);
            if (applied.Count == 0)
                await Console.Out.WriteLineAsync($"up to date: {PostgresMigration.All[^1].Name}", CancellationToken.None);
            return ExitCode.Done;
        });
        return command;
    }
}
