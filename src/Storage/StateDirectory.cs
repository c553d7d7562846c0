using OpSync.Storage.Schema;
using OpSync.Storage.Sqlite;
using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>
/// The grain state and reminders of a process that serves several chains: a state.db that is not bound to a chain, and the writer
/// lock. Each chain's blocks have their own <see cref="DataDirectory"/>.
/// </summary>
/// <remarks>One process at a time. A rejected open changes nothing. Owns the store that it opens.</remarks>
public sealed class StateDirectory : IAsyncDisposable
{
    private const string DamageAdvice =
        "That file has the stored heads, pauses and added nodes. Restore a backup into an empty directory.";

    /// <summary>Placeholder identity for state that is not bound to a chain.</summary>
    private static readonly ChainIdentity NoChain = new(0, default);

    private readonly DirectoryLock _lock;

    private StateDirectory(string path, SqliteStateStore state, DirectoryLock held)
    {
        Path = path;
        State = state;
        _lock = held;
    }

    public string Path { get; }

    public SqliteStateStore State { get; }

    /// <summary>Opens a directory, creates any missing files, and holds the writer lock until disposal.</summary>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <exception cref="DataDirectoryException">The directory is rejected; nothing was changed.</exception>
    public static StateDirectory Open(string path, StorageOptions? options = null)
    {
        (path, options) = DataDirectory.Prepare(path, options);
        return DataDirectory.Guard(path, () =>
        {
            string file = System.IO.Path.Combine(path, DataDirectory.StateFile);
            if (!File.Exists(file)) DataDirectory.CreateDirectory(path);
            DirectoryLock held = DirectoryLock.Take(path, create: true)!;
            StateConnection? connection = null;
            try
            {
                connection = Connect(file, options);
                held.WriteHolder(path);
                return new StateDirectory(path, new SqliteStateStore(connection, options), held);
            }
            catch
            {
                connection?.Dispose();
                held.Dispose();
                throw;
            }
        }, DamageAdvice);
    }

    /// <summary>True if a directory holds the state of such a process, and no blocks of its own.</summary>
    public static bool Exists(string path) =>
        File.Exists(System.IO.Path.Combine(path, DataDirectory.StateFile)) && !DataDirectory.HasBlocks(path);

    /// <summary>True while a process holds the directory's lock.</summary>
    public static bool IsInUse(string path)
    {
        try
        {
            DirectoryLock.Take(path, create: false)?.Dispose();
            return false;
        }
        catch (DataDirectoryException)
        {
            return true;
        }
        catch (UnauthorizedAccessException)
        {
            return false;   // opening the directory reports a better error
        }
    }

    /// <summary>Completes pending work, closes the store and releases the lock.</summary>
    public async ValueTask DisposeAsync()
    {
        await State.DisposeAsync().ConfigureAwait(false);
        _lock.Dispose();
    }

    private static StateConnection Connect(string file, StorageOptions options)
    {
        if (!File.Exists(file)) StateSchema.Definition.Create(file, NoChain);
        try
        {
            DataDirectory.Inspect(file, StateSchema.Definition, NoChain, StateSchema.ReadAllRows);
            return new StateConnection(file, options);
        }
        catch (DataDirectoryException e) when (e.Reason == DataDirectoryReason.Damaged)
        {
            // The general advice is to move the file away, which would resume paused nodes.
            throw new DataDirectoryException(e.Reason, $"{file} is empty or is not an OpSync state store. {DamageAdvice}", e);
        }
        catch (StoreFullException)
        {
            StateConnection connection = new(file, options, isDiskFull: true);
            if (connection.ReadIdentity() == NoChain) return connection;
            connection.Dispose();
            throw;
        }
    }
}
