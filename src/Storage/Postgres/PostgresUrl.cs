using System.Collections.Frozen;
using System.Text.RegularExpressions;
using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Converts a libpq connection URI, such as <c>postgresql://user:password@a:5432,b/opsync?sslmode=require</c>.</summary>
/// <remarks><see cref="Uri"/> cannot parse it, because it may have several hosts, or a socket directory as its host.</remarks>
public static partial class PostgresUrl
{
    /// <summary>The libpq parameters whose Npgsql keyword is not the same name with spaces.</summary>
    private static readonly FrozenDictionary<string, string> Keywords = new Dictionary<string, string>
    {
        ["user"] = "Username",
        ["dbname"] = "Database",
        ["connect_timeout"] = "Timeout",
        ["sslcert"] = "SSL Certificate",
        ["sslkey"] = "SSL Key",
        ["sslpassword"] = "SSL Password",
        ["sslrootcert"] = "Root Certificate",
        ["sslnegotiation"] = "SSL Negotiation",
        ["gssencmode"] = "GSS Encryption Mode",
        ["target_session_attrs"] = "Target Session Attributes",
    }.ToFrozenDictionary();

    /// <summary>True if the text has the scheme of a connection URI.</summary>
    public static bool IsUrl(string text) => text.StartsWith("postgresql://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("postgres://", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the equivalent Npgsql connection string.</summary>
    /// <exception cref="ArgumentException">The URL is malformed, or has an unknown parameter.</exception>
    public static string ToConnectionString(string url)
    {
        Match parts = Parts().Match(url);
        if (!parts.Success) throw new ArgumentException("Invalid connection URI.", nameof(url));
        NpgsqlConnectionStringBuilder text = [];
        foreach (string keyword in (string[])["Username", "Password", "Host", "Database"])
        {
            if (parts.Groups[keyword].Value is [_, ..] value) text[keyword] = Uri.UnescapeDataString(value);
        }

        // Npgsql accepts a port after a host name only in a list of hosts.
        if (text.Host is { } host && HostAndPort().Match(host) is { Success: true } single)
        {
            text.Host = single.Groups["Host"].Value;
            if (single.Groups["Port"].Success) text["Port"] = single.Groups["Port"].Value;
        }

        foreach (string parameter in parts.Groups["Query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            if (parameter.Split('=', 2) is not [var name, var value])
                throw new ArgumentException("A parameter has no value.", nameof(url));
            Set(text, Uri.UnescapeDataString(name), Uri.UnescapeDataString(value));
        }

        return text.ConnectionString;
    }

    private static void Set(NpgsqlConnectionStringBuilder text, string name, string value)
    {
        if (name == "sslmode") value = value.Replace("-", "", StringComparison.Ordinal);
        if (name == "sslrootcert" && value == "system") return;   // Npgsql's default
        text[Keywords.GetValueOrDefault(name) ?? name.Replace('_', ' ')] = value;
    }

    /// <remarks>A password that contains / or ? without escaping must not match, or errors would show it as the host.</remarks>
    [GeneratedRegex(@"^\w+://(?:(?<Username>[^:/?]*)(?::(?<Password>[^/?]*))?@)?(?<Host>[^/?@]*)(?:/(?<Database>[^?@]*))?"
        + @"(?:\?(?<Query>.*))?$")]
    private static partial Regex Parts();

    [GeneratedRegex(@"^(?:\[(?<Host>[^\]]*)\]|(?<Host>[^:,]*))(?::(?<Port>[^,]+))?$")]
    private static partial Regex HostAndPort();
}
