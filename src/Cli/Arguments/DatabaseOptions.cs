using System.CommandLine;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Arguments;

/// <summary>The options that select the database of a command that works only on PostgreSQL.</summary>
internal sealed class DatabaseOptions
{
    private readonly Option<string?> _postgres = CommonOptions.Postgres();

    private readonly Option<string?> _config = Flag.Of<string?>(
        "--config", "FILE", "Configuration file with the setting postgres; default: opsync.json in the current directory");

    /// <summary>Adds the options to a command.</summary>
    public DatabaseOptions(Command command)
    {
        command.Add(_postgres);
        command.Add(_config);
    }

    /// <exception cref="UsageException">No database is specified, or the connection string is invalid.</exception>
    public PostgresOptions Read(ParseResult parsed)
    {
        string? connection = parsed.GetValue(_postgres) ?? Variables.Get(CommonOptions.PostgresVariable)
            ?? AmbientConfig.Stores(parsed.GetValue(_config)).Postgres;
        if (string.IsNullOrEmpty(connection))
            throw new UsageException($"Specify the database with --postgres, --config or {CommonOptions.PostgresVariable}.");
        return ValueParser.Database(connection);
    }
}
