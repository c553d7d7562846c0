namespace OpSync.Storage.Postgres;

/// <summary>A database was rejected without being modified. The message explains the fix.</summary>
public sealed class DatabaseRefusedException(DatabaseRefusal reason, string message, Exception? inner = null)
    : IOException(message, inner)
{
    public DatabaseRefusal Reason { get; } = reason;
}
