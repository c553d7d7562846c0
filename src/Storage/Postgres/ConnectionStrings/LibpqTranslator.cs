using System.Collections.Frozen;
using System.Globalization;
using Npgsql;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Translates libpq's parameters to Npgsql's, and rejects those that Npgsql cannot honor.</summary>
/// <remarks>
/// Npgsql's own keywords are also accepted, with underscores for spaces: <c>search_path</c>, <c>maximum_pool_size</c>. See
/// https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS.
/// </remarks>
internal static class LibpqTranslator
{
    /// <summary>Linux's default. libpq can leave one of the two keepalive times to the system, but Npgsql sets both.</summary>
    private const int KeepaliveIdleSeconds = 7_200;

    /// <summary>Linux's default.</summary>
    private const int KeepaliveIntervalSeconds = 75;

    /// <summary>The libpq parameters whose Npgsql keyword is not the same name with spaces.</summary>
    private static readonly FrozenDictionary<string, string> Keywords = new Dictionary<string, string>
    {
        ["user"] = "Username",
        ["dbname"] = "Database",
        ["connect_timeout"] = "Timeout",
        ["keepalives"] = "Tcp Keepalive",
        ["keepalives_idle"] = "Tcp Keepalive Time",
        ["keepalives_interval"] = "Tcp Keepalive Interval",
        ["requiressl"] = "SSL Mode",
        ["sslcert"] = "SSL Certificate",
        ["sslkey"] = "SSL Key",
        ["sslpassword"] = "SSL Password",
        ["sslrootcert"] = "Root Certificate",
        ["sslnegotiation"] = "SSL Negotiation",
        ["gssencmode"] = "GSS Encryption Mode",
        ["target_session_attrs"] = "Target Session Attributes",
        ["fallback_application_name"] = "Application Name",
    }.ToFrozenDictionary();

    /// <summary>The libpq parameters that Npgsql lacks, each with its default value, which is the only one accepted.</summary>
    private static readonly FrozenDictionary<string, string> Unsupported = new Dictionary<string, string>
    {
        ["gssdelegation"] = "0",
        ["gsslib"] = "",
        ["hostaddr"] = "",
        ["keepalives_count"] = "0",
        ["max_protocol_version"] = "3.0",
        ["min_protocol_version"] = "3.0",
        ["oauth_client_id"] = "",
        ["oauth_client_secret"] = "",
        ["oauth_issuer"] = "",
        ["oauth_scope"] = "",
        ["replication"] = "",
        ["requirepeer"] = "",
        ["scram_client_key"] = "",
        ["scram_server_key"] = "",
        ["service"] = "",
        ["ssl_max_protocol_version"] = "",
        ["ssl_min_protocol_version"] = "TLSv1.2",
        ["sslcertmode"] = "allow",
        ["sslcompression"] = "0",
        ["sslcrl"] = "",
        ["sslcrldir"] = "",
        ["sslkeylogfile"] = "",
        ["sslsni"] = "1",
        ["tcp_user_timeout"] = "0",
    }.ToFrozenDictionary();

    /// <summary>Returns the Npgsql settings. Of a repeated parameter, the last value applies.</summary>
    /// <exception cref="DatabaseRefusedException">A parameter is unknown, invalid or not supported.</exception>
    public static NpgsqlConnectionStringBuilder Translate(List<ConnectionParameter> parameters)
    {
        NpgsqlConnectionStringBuilder settings = [];
        Dictionary<string, string> given = [];
        bool IsKnown(string name) => Unsupported.ContainsKey(name) || settings.ContainsKey(KeywordOf(name));
        foreach ((string name, string value) in ParameterValidator.Validate(parameters, IsKnown))
        {
            given[name] = value;
            if (Unsupported.TryGetValue(name, out string? accepted))
            {
                if (value != accepted)
                    throw ConnectionStringError.Invalid($"The parameter '{name}' is not supported. Remove it.");
            }
            else if (name != "fallback_application_name")
            {
                ParameterValidator.Set(settings, name, KeywordOf(name), ValueOf(name, value));
            }
        }

        if (given.GetValueOrDefault("fallback_application_name") is [_, ..] fallback && settings.ApplicationName is null)
            ParameterValidator.Set(settings, "fallback_application_name", "Application Name", fallback);
        if (settings.Host is { } hosts && given.GetValueOrDefault("port") is { } ports && IsList(ports))
            settings.Host = HostList.WithPorts(hosts, ports);
        CompleteKeepalives(settings, given);
        return settings;
    }

    /// <summary>Returns Npgsql's spelling of a TLS mode such as <c>verify-full</c>.</summary>
    public static string SslModeOf(string value) => value.Replace("-", "", StringComparison.Ordinal);

    private static string KeywordOf(string name) => Keywords.GetValueOrDefault(name) ?? name.Replace('_', ' ');

    /// <summary>Returns Npgsql's spelling of a value, or null for the default. Npgsql validates the result.</summary>
    private static string? ValueOf(string name, string value) => name switch
    {
        // An empty mode is an error, as in libpq, because it is usually a variable that is not set.
        "sslmode" => SslModeOf(value),
        "channel_binding" or "gssencmode" => value,
        _ when value.Length == 0 => null,
        "port" when IsList(value) => null,
        "client_encoding" when value == "auto" => null,
        "requiressl" => value[0] == '1' ? "Require" : "Prefer",
        "keepalives" when int.TryParse(value, CultureInfo.InvariantCulture, out int number) => $"{number != 0}",
        "load_balance_hosts" when value is "random" or "disable" => $"{value == "random"}",
        "require_auth" => string.Join(',', value.Split(',').Select(AuthenticationMethodOf)),
        _ => value,
    };

    private static string AuthenticationMethodOf(string method) => method switch
    {
        ['!', .. var negated] when !negated.StartsWith('!') => $"!{AuthenticationMethodOf(negated)}",
        "password" => "Password",
        "md5" => "MD5",
        "gss" => "GSS",
        "sspi" => "SSPI",
        "scram-sha-256" => "ScramSHA256",
        "none" => "None",
        _ => method,
    };

    private static bool IsList(string value) => value.Contains(',', StringComparison.Ordinal);

    private static void CompleteKeepalives(NpgsqlConnectionStringBuilder settings, Dictionary<string, string> given)
    {
        bool isOff = given.GetValueOrDefault("keepalives") is [_, ..] && !settings.TcpKeepAlive;
        if (isOff || HostList.HasOnlySockets(settings.Host ?? ""))
        {
            // An explicit "off" stays, because it overrides OpSync's default.
            if (!isOff) settings.Remove("Tcp Keepalive");
            settings.Remove("Tcp Keepalive Time");
            settings.Remove("Tcp Keepalive Interval");
        }
        else if (settings is { TcpKeepAliveTime: 0, TcpKeepAliveInterval: > 0 })
        {
            settings.TcpKeepAliveTime = KeepaliveIdleSeconds;
        }
        else if (settings is { TcpKeepAliveTime: > 0, TcpKeepAliveInterval: 0 } && given.ContainsKey("keepalives_idle"))
        {
            settings.TcpKeepAliveInterval = KeepaliveIntervalSeconds;
        }
    }
}
