using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Server;

/// <c>opsync migrate</c>: migrates the OpSync and Orleans tables of a PostgreSQL database to this version's schema.
internal static class MigrateCommand
{
    public static Command Create()
    {
        Option<string?> postgres = CommonOptions.Postgres();
        Option<string?> config = Flag.Of<string?>(
            "--config", "FILE", "Configuration file with the setting postgres; default: opsync.json in the current directory");
        Command command = new(
            "migrate", "Migrate a PostgreSQL database to this version's schema. Safe to repeat, and while OpSync is running.")
        {
            postgres, config
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            string? connection = parsed.GetValue(postgres) ?? Variables.Get(CommonOptions.PostgresVariable)
                ?? AmbientConfig.Stores(parsed.GetValue(config)).Postgres;
            if (string.IsNullOrEmpty(connection))
                throw new UsageException($"Specify the database with --postgres, --config or {CommonOptions.PostgresVariable}.");
            PostgresOptions options = ValueParser.Database(connection);
            IReadOnlyList<PostgresMigration> applied = await PostgresDatabase.MigrateAsync(options, cancellationToken);
            foreach (PostgresMigration migration in applied) await Console.Out.WriteLineAsync($"applied {migration.Name}");
            if (applied.Count == 0) await Console.Out.WriteLineAsync($"up to date: {PostgresMigration.All[^1].Name}");
            return ExitCode.Done;
        });
        return command;
    }
}
