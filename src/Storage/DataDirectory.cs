using OpSync.Codec.Primitives;
using OpSync.Storage.Payloads;
using OpSync.Storage.Schema;
using OpSync.Storage.Sqlite;
using SQLitePCL;

namespace OpSync.Storage;

/// <summary>
/// The data directory of one chain: blocks.db, state.db, the writer lock, and trie.db and receipts.db, which are created on
/// demand.
/// </summary>
/// <remarks>
/// Allows one writer and any number of readers, with or without a writer. The directory stays bound to the chain that it was
/// created for. A rejected open changes nothing. A corrupt receipts.db is renamed to receipts.db.damaged and recreated. Owns the
/// stores that it opens.
/// </remarks>
public sealed class DataDirectory : IAsyncDisposable
{
    internal const string StateFile = "state.db";
    internal const string BlocksFile = "blocks.db";
    internal const string TrieFile = "trie.db";
    internal const string ReceiptsFile = "receipts.db";

    /// <summary>Suffix for a corrupt file that is no longer used.</summary>
    private const string DamagedSuffix = ".damaged";

    private readonly StorageOptions _options;
    private readonly SqliteStateStore? _state;
    private readonly DirectoryLock? _lock;
    private readonly Lock _trieGate = new();
    private SqliteTrieStore? _trie;
    private bool _disposed;

    private DataDirectory(
        string path, StorageOptions options, SqliteBlockStore blocks, SqliteStateStore? state, DirectoryLock? held)
    {
        Path = path;
        _options = options;
        Blocks = blocks;
        _state = state;
        _lock = held;
    }

    public string Path { get; }

    /// <summary>The chain it is bound to.</summary>
    public ChainIdentity Chain => new(Blocks.ChainId, Blocks.GenesisHash);

    /// <summary>A warning for the operator from opening the directory, or null.</summary>
    public string? Notice { get; private init; }

    /// <summary>True if opened read-only. A writer may be running concurrently.</summary>
    public bool IsReadOnly => _lock is null;

    public SqliteBlockStore Blocks { get; }

    /// <summary>Grain state and reminders.</summary>
    /// <exception cref="InvalidOperationException">The directory was opened read-only.</exception>
    public SqliteStateStore State => _state ?? throw new InvalidOperationException("The data directory was opened read-only.");

    /// <summary>True if a state sync was ever requested here.</summary>
    public bool HasTrie => File.Exists(TriePath);

    private string TriePath => System.IO.Path.Combine(Path, TrieFile);

    /// <summary>
    /// Opens the state trie store. A writer creates the file if it is missing, so call this when the first root is requested.
    /// Later calls return the same store.
    /// </summary>
    /// <param name="childrenOf">
    /// Returns the hashes that a trie node references: its children and, for an account, its storage root and code. It may return
    /// hashes that are not stored, and throws if the input is not a node.
    /// </param>
    /// <exception cref="DataDirectoryException">
    /// The file is rejected, or it is missing and the directory is read-only.
    /// </exception>
    public SqliteTrieStore OpenTrie(Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf)
    {
        lock (_trieGate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            return _trie ??= Guard(Path, () =>
            {
                if (!HasTrie && IsReadOnly)
                {
                    throw new DataDirectoryException(DataDirectoryReason.NotFound, $"{Path} contains no world state.");
                }
                if (HasTrie) InspectTrie(TriePath, Chain);
                else TrieSchema.Definition.Create(TriePath, Chain);
                return SqliteTrieStore.Open(TriePath, IsReadOnly, _options, childrenOf);
            });
        }
    }

    /// <summary>Opens a directory for writing and holds the writer lock until disposal.</summary>
    /// <param name="chain">
    /// The required chain. An empty directory is initialized for it. If null, the directory must exist and may belong to any
    /// chain.
    /// </param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <exception cref="DataDirectoryException">The directory is rejected; nothing was changed.</exception>
    public static DataDirectory OpenWriter(string path, ChainIdentity? chain, StorageOptions? options = null)
    {
        (path, options) = Prepare(path, options);
        return Guard(path, () =>
        {
            string blocks = System.IO.Path.Combine(path, BlocksFile);
            string state = System.IO.Path.Combine(path, StateFile);
            string trie = System.IO.Path.Combine(path, TrieFile);
            string receipts = System.IO.Path.Combine(path, ReceiptsFile);
            bool areReceiptsDamaged = false;
            if (!File.Exists(blocks))
            {
                if (chain is null) throw NotFound(path);
                CreateDirectory(path);
            }

            // If the lock file exists, lock before inspecting, so that no writer changes the files. Otherwise inspect first,
            // because creating the lock file would modify a directory that may be rejected.
            DirectoryLock? held = DirectoryLock.Take(path, create: false);
            StateConnection? connection = null;
            try
            {
                if (held is null)
                {
                    InspectAll();
                    held = DirectoryLock.Take(path, create: true)!;
                }
                ChainIdentity bound = InspectAll();
                held.WriteHolder(path);
                List<string> notices = [];
                if (areReceiptsDamaged) notices.Add(RenameDamagedReceipts(receipts));
                if (RenameOrphanedPayloads(path) is { } renamed) notices.Add(renamed);
                if (!File.Exists(blocks)) BlockSchema.Definition.Create(blocks, bound);
                if (!File.Exists(state)) StateSchema.Definition.Create(state, bound);
                connection = new StateConnection(state, options);
                SqliteBlockStore blockStore = SqliteBlockStore.Open(blocks, bound, readOnly: false, options);
                return new DataDirectory(path, options, blockStore, new SqliteStateStore(connection, options), held)
                {
                    Notice = notices.Count == 0 ? null : string.Join(' ', notices),
                };
            }
            catch
            {
                connection?.Dispose();
                held?.Dispose();
                throw;
            }

            ChainIdentity InspectAll()
            {
                ChainIdentity bound = File.Exists(blocks) ? Inspect(blocks, BlockSchema.Definition, chain) : chain!.Value;
                if (File.Exists(state)) Inspect(state, StateSchema.Definition, bound);
                if (File.Exists(trie)) InspectTrie(trie, bound);
                areReceiptsDamaged = File.Exists(receipts) && !TryInspect(receipts, ReceiptSchema.Definition, bound);
                return bound;
            }
        });
    }

    /// <summary>Opens a directory's blocks for reading, with or without a concurrent writer.</summary>
    /// <param name="chain">The required chain; null for any.</param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <exception cref="DataDirectoryException">The directory is rejected; nothing was changed.</exception>
    public static DataDirectory OpenReader(string path, ChainIdentity? chain = null, StorageOptions? options = null)
    {
        (path, options) = Prepare(path, options);
        return Guard(path, () =>
        {
            string blocks = System.IO.Path.Combine(path, BlocksFile);
            if (!File.Exists(blocks)) throw NotFound(path);
            ChainIdentity bound = Inspect(blocks, BlockSchema.Definition, chain);
            return new DataDirectory(path, options, SqliteBlockStore.Open(blocks, bound, readOnly: true, options), null, null);
        });
    }

    public static bool HasBlocks(string path) => File.Exists(System.IO.Path.Combine(path, BlocksFile));

    /// <summary>The chain that a directory is bound to; null if it holds no blocks.</summary>
    /// <exception cref="DataDirectoryException">It cannot be read; nothing was changed.</exception>
    public static ChainIdentity? Identify(string path) =>
        HasBlocks(path)
            ? Guard<ChainIdentity?>(path, () => Inspect(System.IO.Path.Combine(path, BlocksFile), BlockSchema.Definition, null))
            : null;

    /// <summary>Deletes the stores, and leaves any other files. Safe to repeat after an interruption.</summary>
    /// <exception cref="DataDirectoryException">Another process writes to the directory.</exception>
    public static void Delete(string path)
    {
        using (DirectoryLock.Take(path, create: true))
        {
            string payloads = System.IO.Path.Combine(path, Payloads.PayloadFiles.DirectoryName);
            if (Directory.Exists(payloads)) Directory.Delete(payloads, recursive: true);

            // The index goes last, because it identifies the directory's chain.
            string[] names = [DiskBallast.FileName, DirectoryLock.HolderFile, StateFile, TrieFile, ReceiptsFile, BlocksFile];
            foreach (string name in names)
            {
                foreach (string suffix in (string[])[DamagedSuffix, "-wal", "-shm", "-journal", ""])
                    File.Delete(System.IO.Path.Combine(path, name + suffix));
            }
        }

        File.Delete(System.IO.Path.Combine(path, DirectoryLock.LockFile));
    }

    /// <summary>Completes pending work, closes the stores and releases the writer lock.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_trieGate) _disposed = true;
        if (_trie is not null) await _trie.DisposeAsync().ConfigureAwait(false);
        await Blocks.DisposeAsync().ConfigureAwait(false);
        if (_state is not null) await _state.DisposeAsync().ConfigureAwait(false);
        _lock?.Dispose();
    }

    internal static (string, StorageOptions) Prepare(string path, StorageOptions? options)
    {
        _ = SqliteNative.Version;   // load SQLite before creating any file
        path = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(path));
        ThrowIfPartlyRestored(path);
        ChainMove.ThrowIfInterrupted(path);
        return (path, options ?? new StorageOptions());
    }

    internal static void ThrowIfPartlyRestored(string path)
    {
        if (!StagingMarkers.IsPartlyRestored(path)) return;
        throw new DataDirectoryException(DataDirectoryReason.Damaged,
            $"{path} contains an incomplete backup: the restore was interrupted. Run the same 'opsync restore' again.");
    }

    /// <summary>Rejects a file that belongs to another chain or a newer version, without modifying anything.</summary>
    /// <param name="checkContent">Runs after the schema check, and throws to reject the file.</param>
    /// <returns>The chain that the file is bound to.</returns>
    internal static ChainIdentity Inspect(
        string file, SchemaDefinition schema, ChainIdentity? expected, Action<Database>? checkContent = null)
    {
        // If a WAL exists, the main file alone may hold a partial checkpoint. If not, a normal open would create WAL and lock
        // files.
        TimeSpan busyTimeout = TimeSpan.FromSeconds(5);
        using Database database = Database.HasLog(file)
            ? Database.OpenReader(file, busyTimeout)
            : Database.OpenUntouched(file);
        schema.Check(database);
        checkContent?.Invoke(database);
        ChainIdentity bound = SchemaDefinition.ReadIdentity(database);
        if (expected is null || bound == expected) return bound;
        throw new DataDirectoryException(DataDirectoryReason.OtherChain,
            $"{file} belongs to {bound}, not to {expected}. Specify the matching network, or choose another data directory.");
    }

    /// <summary>
    /// Like <see cref="Inspect"/>, but the error advises discarding only this file, because the blocks do not depend on it.
    /// </summary>
    private static void InspectTrie(string file, ChainIdentity chain)
    {
        try
        {
            Inspect(file, TrieSchema.Definition, chain);
        }
        catch (SqliteStoreException e) when (e.IsDamage)
        {
            throw new DataDirectoryException(DataDirectoryReason.Damaged,
                $"The state in {file} is damaged: {e.Message} Move this file away and fetch the state again; the blocks do not "
                + "need it.", e);
        }
    }

    /// <summary>Like <see cref="Inspect"/>, for data that is fetched again automatically.</summary>
    /// <returns>False if the file is corrupt.</returns>
    private static bool TryInspect(string file, SchemaDefinition schema, ChainIdentity chain)
    {
        try
        {
            Inspect(file, schema, chain);
            return true;
        }
        catch (Exception e) when (e is SqliteStoreException { IsDamage: true }
            or DataDirectoryException { Reason: DataDirectoryReason.Damaged })
        {
            return false;
        }
    }

    /// <returns>A notice for the operator.</returns>
    private static string RenameDamagedReceipts(string file)
    {
        File.Move(file, file + DamagedSuffix, overwrite: true);
        return $"The receipts in {file} were damaged, and will be fetched again. The file was renamed to "
            + $"{file}{DamagedSuffix}: check the disk, then delete it.";
    }

    /// <summary>Retains payload files whose index is missing. A new index cannot read them, and would overwrite them.</summary>
    /// <returns>A notice for the operator, or null if there are no such files.</returns>
    private static string? RenameOrphanedPayloads(string path)
    {
        using PayloadFiles payloads = new(System.IO.Path.Combine(path, PayloadFiles.DirectoryName));
        if (HasBlocks(path) || payloads.List() is []) return null;
        string target = Enumerable.Range(1, int.MaxValue).Select(n => $"{payloads.Directory}.orphaned-{n}")
            .First(static p => !System.IO.Path.Exists(p));
        Directory.Move(payloads.Directory, target);
        DirectorySync.Flush(path);
        return $"{BlocksFile} was missing in {path}, so the store starts empty. Its payload files were moved to {target}: "
            + $"delete that directory, unless you can restore it together with its {BlocksFile}.";
    }

    private static DataDirectoryException NotFound(string path) => new(
        DataDirectoryReason.NotFound, $"{path} contains no OpSync data. Check the path; 'opsync sync' creates a data directory.");

    /// <summary>Durably creates a directory and any missing parents.</summary>
    internal static void CreateDirectory(string path)
    {
        if (Directory.Exists(path)) return;
        string? parent = System.IO.Path.GetDirectoryName(path);
        if (parent is null) return;
        CreateDirectory(parent);
        Directory.CreateDirectory(path);
        DirectorySync.Flush(parent);
    }

    internal static T Guard<T>(string path, Func<T> open, string damageAdvice = "Move it away and fetch its blocks again.")
    {
        try
        {
            return open();
        }
        catch (SqliteStoreException e) when (e.IsDamage)
        {
            throw new DataDirectoryException(DataDirectoryReason.Damaged,
                $"Data directory {path} is damaged: {e.Message} {damageAdvice}", e);
        }
        catch (SqliteStoreException e) when ((e.Code & 0xff) is raw.SQLITE_CANTOPEN or raw.SQLITE_READONLY or raw.SQLITE_PERM)
        {
            throw Denied(path, e);
        }
        catch (Exception e) when (e is UnauthorizedAccessException || e.GetType() == typeof(IOException))
        {
            throw Denied(path, e);   // exactly IOException: an OS error, not one of the stores' own exceptions
        }
    }

    private static DataDirectoryException Denied(string path, Exception e) => new(
        DataDirectoryReason.AccessDenied,
        $"Data directory {path} cannot be opened: {e.Message} Check its owner, permissions and disk.", e);
}
