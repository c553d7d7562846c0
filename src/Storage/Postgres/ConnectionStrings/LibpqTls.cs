using Npgsql;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Selects the TLS mode: an explicit one with libpq's meaning, or else <c>verify-full</c> for a remote host.</summary>
/// <remarks>See https://www.postgresql.org/docs/current/libpq-ssl.html.</remarks>
internal static class LibpqTls
{
    /// <summary>The value of <c>sslrootcert</c> that selects the operating system's certificate authorities.</summary>
    private const string SystemRoots = "system";

    /// <param name="environment">Returns the value of an environment variable, or null.</param>
    /// <exception cref="DatabaseRefusedException">The server cannot be verified as the settings demand.</exception>
    public static void Apply(NpgsqlConnectionStringBuilder settings, Func<string, string?> environment)
    {
        // libpq ignores the TLS parameters on a Unix socket, where the server offers no TLS.
        if (HostList.HasOnlySockets(settings.Host ?? ""))
        {
            settings.Remove("SSL Mode");
            settings.Remove("SSL Negotiation");
            return;
        }

        // libpq connects without a client certificate if the file is missing.
        if (!Path.Exists(settings.SslCertificate)) settings.SslCertificate = null;

        SslMode? mode = settings.Keys.Contains("SSL Mode") ? settings.SslMode : ModeOf(environment("PGSSLMODE"));
        string? ambientRoot = AmbientRoot(environment);
        string? root = settings.RootCertificate ?? ambientRoot;
        if (root == SystemRoots)
        {
            CheckSystemRoots(mode, ambientRoot);
            settings.RootCertificate = null;
            mode = SslMode.VerifyFull;
        }
        else if (mode is null && !HostList.IsLocal(settings.Host ?? ""))
        {
            // The default of libpq and Npgsql, "prefer", accepts any certificate and falls back to no encryption.
            mode = SslMode.VerifyFull;
        }
        else if (mode == SslMode.Require && Path.Exists(root))
        {
            mode = SslMode.VerifyCA;
        }
        else if (mode == SslMode.VerifyCA && root is null)
        {
            // Npgsql would accept a certificate that any public authority has issued for any host.
            throw ConnectionStringError.Invalid(
                "'sslmode=verify-ca' requires a root certificate. Set 'sslrootcert' to its file, or use 'sslmode=verify-full'.");
        }

        if (mode is { } chosen) settings.SslMode = chosen;
    }

    private static void CheckSystemRoots(SslMode? mode, string? ambientRoot)
    {
        if (mode is not (null or SslMode.VerifyFull))
        {
            throw ConnectionStringError.Invalid("'sslrootcert=system' requires 'sslmode=verify-full'.");
        }

        // Npgsql uses the system's authorities only if it finds no file, and takes "system" for a file name.
        if (ambientRoot is not null)
        {
            throw ConnectionStringError.Invalid(
                "'sslrootcert=system' is not supported while PGSSLROOTCERT is set or ~/.postgresql/root.crt exists. "
                    + "Remove those, or set 'sslrootcert' to the system's CA file.");
        }
    }

    private static SslMode? ModeOf(string? variable) => variable switch
    {
        null or "" => null,
        "disable" => SslMode.Disable,
        "allow" => SslMode.Allow,
        "prefer" => SslMode.Prefer,
        "require" => SslMode.Require,
        "verify-ca" => SslMode.VerifyCA,
        "verify-full" => SslMode.VerifyFull,
        _ => throw ConnectionStringError.Invalid(
            "The value of PGSSLMODE is invalid. Expected disable, allow, prefer, require, verify-ca or verify-full."),
    };

    /// <summary>Returns the root certificate that both libpq and Npgsql use if the connection string names none.</summary>
    private static string? AmbientRoot(Func<string, string?> environment)
    {
        if (environment("PGSSLROOTCERT") is [_, ..] named) return named;
        bool isWindows = OperatingSystem.IsWindows();
        if (environment(isWindows ? "APPDATA" : "HOME") is not { } home) return null;
        string file = Path.Combine(home, isWindows ? "postgresql" : ".postgresql", "root.crt");
        return File.Exists(file) ? file : null;
    }
}
