using System.Security.Authentication;
using System.Security.Cryptography;
using Npgsql;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>Classifies PostgreSQL errors for the stores.</summary>
internal static class PostgresFaults
{
    /// <summary>idle_in_transaction_session_timeout: this process froze, and the server aborted its transaction.</summary>
    private const string IdleInTransactionTimeout = "25P03";

    private const string TlsAdvice =
        "Either give the server a certificate that names the host, and set 'sslrootcert' (Root Certificate) to the file of its "
        + "authority. Or, on a trusted network, set 'sslmode=disable' (SSL Mode=Disable) to connect without TLS.";

    private const string PasswordAdvice =
        "Put the user's current password in the file that 'Passfile' or PGPASSFILE names, which a running service reads for "
        + "each new connection. Without such a file, correct the connection string or PGPASSWORD, and restart.";

    /// <summary>Advice for the operator when the server is read-only.</summary>
    public const string ReadOnlyAdvice =
        "It is a standby, or was set read-only. OpSync resumes automatically when the address points to a writable server.";

    /// <summary>
    /// True for a transient error. Every call is safe to retry: writes are idempotent or carry an expected version.
    /// </summary>
    public static bool IsTransient(NpgsqlException e) => !IsFull(e) && !IsTlsFailure(e) && HasTransientCause(e);

    /// <summary>True if the driver tried none of several hosts. Only the message identifies that error.</summary>
    public static bool AreAllHostsMarkedDown(NpgsqlException e) =>
        e is not PostgresException && e.Message.StartsWith("No suitable host", StringComparison.Ordinal);

    /// <summary>True if the session is connected to a read-only server, such as a standby.</summary>
    public static bool IsReadOnly(NpgsqlException e) =>
        e is PostgresException { SqlState: PostgresErrorCodes.ReadOnlySqlTransaction };

    /// <summary>True if a block's partition was dropped after this process cached it.</summary>
    public static bool IsPartitionMissing(NpgsqlException e) =>
        e is PostgresException { SqlState: PostgresErrorCodes.CheckViolation or PostgresErrorCodes.UndefinedTable };

    /// <summary>True if a lock could not be acquired because another session holds it.</summary>
    public static bool IsLockRefused(NpgsqlException e) =>
        e is PostgresException { SqlState: PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.DeadlockDetected };

    /// <summary>True if PgBouncer has too many clients, or has ended a client's wait for a server connection.</summary>
    public static bool IsPoolerLimit(Exception e) => e is PostgresException { SqlState: PostgresErrorCodes.ProtocolViolation } p
        && (p.MessageText.Contains("max_client_conn", StringComparison.Ordinal) || p.MessageText == "query_wait_timeout");

    /// <summary>Returns the error of a wrong or missing password, from the only host or one of several; otherwise null.</summary>
    public static NpgsqlException? FindPasswordFailure(Exception e)
    {
        IEnumerable<Exception> failures = e.InnerException is AggregateException hosts ? hosts.InnerExceptions : [e];
        return failures.OfType<NpgsqlException>().FirstOrDefault(IsPasswordFailure);
    }

    /// <summary>Converts a driver error to the exception that a store's caller sees.</summary>
    /// <param name="server">Human-readable server address.</param>
    /// <param name="passwordCause">See <see cref="PostgresPasswordProbe.LikelyCause"/>.</param>
    public static IOException Translate(NpgsqlException e, string server, string? passwordCause = null)
    {
        if (IsFull(e))
        {
            return new StoreFullException(
                $"The disk of {server} is full: {Text(e)}. Free space there, or prune old blocks; OpSync resumes automatically.",
                e);
        }
        if (IsReadOnly(e))
            return new StoreUnavailableException($"{server} does not accept writes: {Text(e)}. {ReadOnlyAdvice}", e);
        if (e is PostgresException { SqlState: PostgresErrorCodes.InsufficientPrivilege })
        {
            const string rights = "The user needs the USAGE and CREATE privileges on the schema.";
            return new IOException($"{server} rejected the request: {Text(e)}. {rights}", e);
        }

        if (e is PostgresException { SqlState: PostgresErrorCodes.ProtocolViolation } && e.Message.Contains("search_path"))
        {
            const string schema = "PgBouncer does not support 'Search Path': set the schema with ALTER ROLE ... SET search_path.";
            return new IOException($"{server} rejected the request: {Text(e)}. {schema}", e);
        }

        if (e is PostgresException { SqlState: PostgresErrorCodes.TooManyConnections })
        {
            const string limit = "Raise max_connections there, or lower 'Maximum Pool Size' in the connection string.";
            return new StoreUnavailableException($"{server} has no free connection: {Text(e)}. {limit}", e);
        }

        if (IsPoolerLimit(e))
        {
            const string limit = "In PgBouncer, raise default_pool_size and max_client_conn.";
            return new StoreUnavailableException($"The pooler of {server} has no free connection: {Text(e)}. {limit}", e);
        }

        if (FindPasswordFailure(e) is { } password)
        {
            string advice = $"{passwordCause} {PasswordAdvice}".TrimStart();
            string text = $"{server} rejected the password: {Text(password)}. {advice}";
            return IsTransient(e) ? new StoreUnavailableException(text, e) : new IOException(text, e);
        }

        if (FindTlsFailure(e) is { } tls)
        {
            string text = $"TLS handshake with {server} failed: {Text(tls)}. {TlsAdvice}";

            // Of several hosts, another one may only be down.
            return tls != e && IsTransient(e) ? new StoreUnavailableException(text, e) : new IOException(text, e);
        }

        string pooler = e.InnerException is TimeoutException ? " If it is behind a pooler, that pool may be exhausted." : "";
        string retry = $"A running service retries automatically.{pooler}";
        return IsTransient(e)
            ? new StoreUnavailableException($"{server} is unreachable: {Text(e)}. {retry}", e)
            : new IOException($"{server} rejected the request: {Text(e)}.", e);
    }

    /// <summary>True if the server responds but rejects writes: it is a standby, or its disk is full.</summary>
    public static bool IsUnwritable(NpgsqlException e) =>
        IsFull(e) || IsReadOnly(e);

    private static bool HasTransientCause(NpgsqlException e) => e.IsTransient || HasNoHost(e) || e is PostgresException
    {
        SqlState: PostgresErrorCodes.AdminShutdown or PostgresErrorCodes.CrashShutdown or PostgresErrorCodes.CannotConnectNow
            or PostgresErrorCodes.QueryCanceled or PostgresErrorCodes.ReadOnlySqlTransaction or IdleInTransactionTimeout
    };

    /// <summary>Returns the TLS failure of the only host, or of one of several hosts; null if there is none.</summary>
    private static NpgsqlException? FindTlsFailure(NpgsqlException e)
    {
        if (IsTlsFailure(e)) return e;
        return (e.InnerException as AggregateException)?.InnerExceptions.OfType<NpgsqlException>().FirstOrDefault(IsTlsFailure);
    }

    /// <summary>
    /// True if the certificate was rejected, the root certificate is unreadable, or the server offers no TLS. Only the message
    /// identifies the last error.
    /// </summary>
    private static bool IsTlsFailure(NpgsqlException e) =>
        e.InnerException is AuthenticationException or CryptographicException or FileNotFoundException
            or DirectoryNotFoundException or UnauthorizedAccessException
        || e.Message.StartsWith("SSL connection requested", StringComparison.Ordinal);

    /// <summary>Only the message identifies the error of PgBouncer, and the driver's error for a missing password.</summary>
    private static bool IsPasswordFailure(NpgsqlException e) => e switch
    {
        PostgresException { SqlState: PostgresErrorCodes.InvalidPassword } => true,
        PostgresException { SqlState: PostgresErrorCodes.ProtocolViolation } pooler =>
            pooler.MessageText.EndsWith("authentication failed", StringComparison.Ordinal),
        { InnerException: PassfileException } => true,
        _ => e.Message.StartsWith("No password has been provided", StringComparison.Ordinal),
    };

    private static bool HasNoHost(NpgsqlException e) => AreAllHostsMarkedDown(e)
        || (e.InnerException is AggregateException hosts && hosts.InnerExceptions.OfType<NpgsqlException>().Any(IsTransient));

    private static bool IsFull(NpgsqlException e) => e is PostgresException p
        && (p.SqlState == PostgresErrorCodes.DiskFull
            || (p.SqlState == PostgresErrorCodes.IoError && p.MessageText.Contains("No space left", StringComparison.Ordinal)));

    private static string Text(NpgsqlException e) => e switch
    {
        PostgresException p => $"{p.MessageText} ({p.SqlState})",
        { InnerException: PassfileException file } => $"the Passfile {file.Message.TrimEnd('.')}",
        { InnerException: { } inner } => $"{e.Message.TrimEnd('.')} ({inner.GetBaseException().Message.TrimEnd('.')})",
        _ => e.Message.TrimEnd('.'),
    };
}
