using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Base class for a chain's PostgreSQL stores. Uses the database's connections and serializes writes.</summary>
public abstract class PostgresStore : IAsyncDisposable
{
    private readonly PostgresDatabase _database;
    private readonly SemaphoreSlim _writeGate = new(1);
    private readonly SemaphoreSlim _readGate;
    private volatile bool _disposed;

    private protected PostgresStore(PostgresDatabase database, ulong chainId)
    {
        _database = database;
        _readGate = database.ReadGateOf(chainId);
    }

    /// <summary>Rejects further calls. The database owns the connections.</summary>
    public ValueTask DisposeAsync()
    {
        _disposed = true;
        return ValueTask.CompletedTask;
    }

    private protected Task<T> ReadAsync<T>(Func<NpgsqlConnection, Task<T>> read, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        return _database.ReadAsync(_readGate, read, cancellationToken);
    }

    private protected Task<List<T>> ListAsync<T>(
        string sql, Func<NpgsqlDataReader, T> read, CancellationToken cancellationToken, params object[] parameters) =>
        ReadAsync(c => c.ListAsync(sql, read, parameters), cancellationToken);

    private protected Task<T> WriteAsync<T>(Func<NpgsqlConnection, Task<T>> write, CancellationToken cancellationToken) =>
        RunAsync(_writeGate, write, cancellationToken);

    private protected Task<T> RunAsync<T>(
        SemaphoreSlim gate, Func<NpgsqlConnection, Task<T>> work, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        return _database.RunAsync(gate, work, cancellationToken);
    }
}
