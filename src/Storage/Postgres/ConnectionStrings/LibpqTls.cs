using Npgsql;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Applies libpq's rules for TLS where Npgsql's differ.</summary>
/// <remarks>See https://www.postgresql.org/docs/current/libpq-ssl.html.</remarks>
internal static class LibpqTls
{
    /// <summary>The value of <c>sslrootcert</c> that selects the operating system's certificate authorities.</summary>
    private const string SystemRoots = "system";

    /// <param name="environment">Returns the value of an environment variable, or null.</param>
    /// <param name="isReleasedForm">True if OpSync 0.5.0 accepted this form, so that it must keep working.</param>
    /// <exception cref="DatabaseRefusedException">The server cannot be verified as the settings demand.</exception>
    public static void Apply(NpgsqlConnectionStringBuilder settings, Func<string, string?> environment, bool isReleasedForm)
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
        else if (mode == SslMode.Require && Path.Exists(root))
        {
            mode = SslMode.VerifyCA;
        }
        else if (mode == SslMode.VerifyCA && root is null && !isReleasedForm)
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

    /// <summary>The weaker modes are ignored, so that a variable that was set for psql cannot turn encryption off.</summary>
    private static SslMode? ModeOf(string? variable) => variable switch
    {
        "require" => SslMode.Require,
        "verify-ca" => SslMode.VerifyCA,
        "verify-full" => SslMode.VerifyFull,
        _ => null,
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
