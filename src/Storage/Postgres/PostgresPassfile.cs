using System.Text.RegularExpressions;
using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Supplies each new connection with the password from a <c>Passfile</c> that contains nothing else.</summary>
/// <remarks>
/// Secret stores and database operators write such files. The driver itself reads one in the format of <c>.pgpass</c>, also for
/// each new connection.
/// </remarks>
internal static partial class PostgresPassfile
{
    /// <summary>Returns a builder whose connections prefer such a file, while it exists, to any other password.</summary>
    public static NpgsqlDataSourceBuilder CreateBuilder(string connectionString)
    {
        NpgsqlDataSourceBuilder builder = new(connectionString);
        NpgsqlConnectionStringBuilder settings = builder.ConnectionStringBuilder;
        if (PathOf(settings) is not { } path || HasPgpassFormat(path)) return builder;
        string? fallback = FixedPasswordOf(settings);

        // The driver rejects a provider beside either of these.
        settings.Password = null;
        settings.Passfile = null;
        return builder.UsePasswordProvider(_ => Read(path, fallback), (_, _) => ValueTask.FromResult(Read(path, fallback)));
    }

    /// <summary>True if the settings or the environment have a password, or name a file for one.</summary>
    public static bool HasPassword(NpgsqlConnectionStringBuilder settings) =>
        (PathOf(settings) ?? FixedPasswordOf(settings)) is not null;

    /// <summary>Returns a sentence about whitespace around a password in the file, or null if there is none.</summary>
    /// <remarks>It is not trimmed, because a password may contain it. The driver trims the lines of a <c>.pgpass</c>.</remarks>
    public static string? DescribeWhitespace(NpgsqlConnectionStringBuilder settings)
    {
        if (PathOf(settings) is not { } path || HasPgpassFormat(path)) return null;
        try
        {
            string password = Read(path, fallback: null);
            return password != password.Trim()
                ? $"The password in {path} begins or ends with whitespace, which counts as part of it."
                : null;
        }
        catch (PassfileException)
        {
            return null;   // the connection's own error names that cause
        }
    }

    private static string? PathOf(NpgsqlConnectionStringBuilder settings) => settings.Passfile ?? FindVariable("PGPASSFILE");

    private static string? FixedPasswordOf(NpgsqlConnectionStringBuilder settings) =>
        settings.Password ?? FindVariable("PGPASSWORD");

    private static string? FindVariable(string name) => Environment.GetEnvironmentVariable(name) is [_, ..] text ? text : null;

    private static bool HasPgpassFormat(string path)
    {
        try
        {
            return File.ReadLines(path).Any(PgpassLine().IsMatch);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;   // the first connection that needs a password reports it
        }
    }

    /// <summary>Uses the fallback only if the file is absent. An unreadable file may have a newer password.</summary>
    private static string Read(string path, string? fallback)
    {
        try
        {
            return File.ReadAllText(path).TrimEnd('\r', '\n') is [_, ..] password
                ? password
                : throw new PassfileException($"{path} is empty");
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return fallback ?? throw new PassfileException($"{path} does not exist");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new PassfileException($"{path} cannot be read: {e.Message}");
        }
    }

    /// <summary>Matches HOST:PORT:DATABASE:USER:PASSWORD.</summary>
    [GeneratedRegex(@"^(\\.|[^:\\])*:(\*|[0-9]+):.*:.*:")]
    private static partial Regex PgpassLine();
}

/// <summary>The <c>Passfile</c> has no password. Not an I/O error, which the driver takes for a network fault.</summary>
internal sealed class PassfileException(string message) : Exception(message);
