using System.Text.RegularExpressions;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Splits a libpq connection URI, such as <c>postgresql://user:password@a:5432,b/opsync?sslmode=require</c>.</summary>
/// <remarks><see cref="Uri"/> cannot parse it, because it may have several hosts, or a socket directory as its host.</remarks>
internal static partial class UrlForm
{
    /// <summary>True if the text has the scheme of a connection URI.</summary>
    public static bool Matches(string text) => text.StartsWith("postgresql://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("postgres://", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the parameters in order, with their libpq names.</summary>
    /// <exception cref="DatabaseRefusedException">The URL is malformed.</exception>
    public static List<ConnectionParameter> Split(string url)
    {
        Match parts = Parts().Match(url);
        if (!parts.Success)
            throw ConnectionStringError.Invalid("Percent-encode '/', '?' and '@' in the URL's 'user', 'password' and 'dbname'.");

        string query = parts.Groups["query"].Value;

        // A later '@' may end a password that contains '?'.
        bool mayBeInPassword = query.Contains('@', StringComparison.Ordinal);
        return
        [
            new("user", Decode("user")),
            new("password", Decode("password")),
            .. SplitHosts(Decode("hosts")),
            new("dbname", Decode("dbname")),
            .. query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(p => SplitQueryParameter(p, mayBeInPassword)),
        ];

        string Decode(string group) => Uri.UnescapeDataString(parts.Groups[group].Value);
    }

    /// <summary>The ports of several hosts stay in the list, where Npgsql expects them.</summary>
    private static ConnectionParameter[] SplitHosts(string hosts)
    {
        Match single = HostAndPort().Match(hosts);
        if (single.Success) return [new("host", single.Groups["host"].Value), new("port", single.Groups["port"].Value)];
        return [new("host", EmptyPort().Replace(hosts, ""))];
    }

    private static ConnectionParameter SplitQueryParameter(string text, bool mayBeInPassword)
    {
        if (text.Split('=', 2) is not [var name, var value]) return ConnectionParameter.Malformed;
        ConnectionParameter parameter = new(Uri.UnescapeDataString(name), Uri.UnescapeDataString(value), mayBeInPassword);

        // libpq accepts this spelling of JDBC in a URL.
        return parameter is { Name: "ssl", Value: "true" } ? new ConnectionParameter("sslmode", "require") : parameter;
    }

    /// <remarks>A password that contains / or ? without escaping must not match, or errors would show it as the host.</remarks>
    [GeneratedRegex(@"^\w+://(?:(?<user>[^:/?]*)(?::(?<password>[^/?]*))?@)?(?<hosts>[^/?@]*)(?:/(?<dbname>[^?@]*))?"
        + @"(?:\?(?<query>.*))?$")]
    private static partial Regex Parts();

    [GeneratedRegex(@"^(?:\[(?<host>[^\]]*)\]|(?<host>[^:,]*))(?::(?<port>[^,]*))?$")]
    private static partial Regex HostAndPort();

    [GeneratedRegex(":(?=,|$)")]
    private static partial Regex EmptyPort();
}
