using System.Net;
using Npgsql;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>A validated connection string in one of three forms. TLS modes have psql's meaning in all of them.</summary>
/// <remarks>
/// <code>
/// postgresql://opsync@db/opsync?sslmode=require               UrlForm
/// host=db dbname=opsync user=opsync sslmode=require           KeywordForm
/// Host=db;Database=opsync;Username=opsync;SSL Mode=Require    SemicolonForm
/// </code>
/// </remarks>
public sealed class PostgresConnectionString
{
    private PostgresConnectionString(NpgsqlConnectionStringBuilder settings)
    {
        ValidateCombinations(settings);

        // Npgsql rejects a preference among hosts if there is only one.
        if (!HasSeveralHosts(settings)) settings.TargetSessionAttributes = null;
        Settings = settings;
    }

    /// <summary>The same settings in Npgsql's terms.</summary>
    internal NpgsqlConnectionStringBuilder Settings { get; }

    /// <exception cref="DatabaseRefusedException">The text is invalid. The message includes none of its values.</exception>
    public static PostgresConnectionString Parse(string text)
    {
        // Npgsql reads these itself, and takes an empty value, as Compose passes it, for a path. To psql, it means unset.
        foreach (string name in (string[])["PGSSLROOTCERT", "PGSSLCERT", "PGSSLKEY"])
        {
            if (Environment.GetEnvironmentVariable(name) is "") Environment.SetEnvironmentVariable(name, null);
        }

        return Parse(text, Environment.GetEnvironmentVariable);
    }

    /// <summary>Returns the parts of a connection string that must not be shown. For an invalid one, that is all of it.</summary>
    public static IEnumerable<string> SecretsOf(string text)
    {
        try
        {
            NpgsqlConnectionStringBuilder settings = Parse(text).Settings;

            // A URL has its password in another spelling.
            string?[] secrets = [UrlForm.Matches(text) ? text : null, settings.Password, settings.SslPassword];
            return secrets.OfType<string>();
        }
        catch (DatabaseRefusedException)
        {
            return [text];
        }
    }

    /// <param name="environment">Returns the value of an environment variable, or null.</param>
    internal static PostgresConnectionString Parse(string text, Func<string, string?> environment)
    {
        NpgsqlConnectionStringBuilder settings = ParseAnyForm(text);
        LibpqTls.Apply(settings, environment);
        return new PostgresConnectionString(settings);
    }

    private static NpgsqlConnectionStringBuilder ParseAnyForm(string text)
    {
        if (UrlForm.Matches(text)) return ParseLibpqForm(UrlForm.Split(text.TrimEnd()));

        // Some strings fit two forms, such as "options=-c a=b;host=db". The semicolon form is older, so it takes precedence.
        bool isKeywordForm = KeywordForm.Matches(text);
        try
        {
            return ParseSemicolonForm(text);
        }
        catch (DatabaseRefusedException) when (isKeywordForm)
        {
            return ParseKeywordForm(text);
        }
    }

    private static NpgsqlConnectionStringBuilder ParseLibpqForm(List<ConnectionParameter> parameters)
    {
        NpgsqlConnectionStringBuilder settings = LibpqTranslator.Translate(parameters);
        ValidateHosts(settings);
        return settings;
    }

    private static NpgsqlConnectionStringBuilder ParseKeywordForm(string text)
    {
        NpgsqlConnectionStringBuilder settings = ParseLibpqForm(KeywordForm.Split(text));

        // To libpq, an empty entry is its default socket. It usually comes from a comma between parameters.
        if (HostList.HasEmptyEntry(settings.Host!))
            throw ConnectionStringError.Malformed("'host' has an empty entry. Separate parameters with spaces only.");
        return settings;
    }

    private static NpgsqlConnectionStringBuilder ParseSemicolonForm(string text)
    {
        NpgsqlConnectionStringBuilder settings = [];
        foreach ((string name, string value) in ParameterValidator.Validate(SemicolonForm.Split(text), settings.ContainsKey))
        {
            string spelled = name is "sslmode" or "ssl mode" ? LibpqTranslator.SslModeOf(value) : value;
            ParameterValidator.Set(settings, name, name, value.Length > 0 ? spelled : null);
        }

        ValidateHosts(settings);
        return settings;
    }

    private static void ValidateHosts(NpgsqlConnectionStringBuilder settings)
    {
        if (string.IsNullOrWhiteSpace(settings.Host)) throw ConnectionStringError.NoHost();
        if (!HostList.IsValid(settings.Host))
            throw ConnectionStringError.Malformed("The value of 'host' is not a host or a list of hosts. Check the separators.");
        if (settings.Port > IPEndPoint.MaxPort) throw ConnectionStringError.InvalidValue("port");
    }

    /// <summary>Rejects the combinations that Npgsql would reject only when it connects.</summary>
    private static void ValidateCombinations(NpgsqlConnectionStringBuilder settings)
    {
        if (settings is { SslNegotiation: SslNegotiation.Direct, SslMode: < SslMode.Require })
            throw ConnectionStringError.Invalid("'sslnegotiation=direct' requires 'sslmode=require' or a stricter mode.");
        bool isRequirement = settings.TargetSessionAttributes is not (null or "any" or "prefer-primary" or "prefer-standby");
        if (isRequirement && !HasSeveralHosts(settings))
        {
            throw ConnectionStringError.Invalid(
                "'target_session_attrs' (Target Session Attributes) is supported only with several hosts. Remove it: "
                    + "OpSync reconnects automatically while its one host is read-only.");
        }
    }

    private static bool HasSeveralHosts(NpgsqlConnectionStringBuilder settings) =>
        settings.Host!.Contains(',', StringComparison.Ordinal);
}
