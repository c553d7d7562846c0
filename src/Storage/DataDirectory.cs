using OpSync.Codec.Primitives;
using OpSync.Storage.Schema;
using OpSync.Storage.Sqlite;
using SQLitePCL;

namespace OpSync.Storage;

/// <summary>A directory with everything OpSync keeps of one chain: blocks.db, state.db, trie.db and receipts.db once there was
/// something for them, and the writer's lock.</summary>
/// <remarks>One writer at a time; any number of readers beside it, or without one. It stays bound to the chain it was made for.
/// A refusal changes nothing in it. A damaged receipts.db is put aside as receipts.db.damaged, and made anew. Owns the stores it
/// opens.</remarks>
public sealed class DataDirectory : IAsyncDisposable
{
    internal const string StateFile = "state.db", BlocksFile = "blocks.db", TrieFile = "trie.db", ReceiptsFile = "receipts.db";

    /// <summary>How the name of a file ends that was damaged and is not needed.</summary>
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

    /// <summary>What an operator should hear of its opening; null if all was well.</summary>
    public string? Notice { get; private init; }

    /// <summary>True if it was opened beside a possible writer.</summary>
    public bool IsReadOnly => _lock is null;

    public SqliteBlockStore Blocks { get; }

    /// <summary>Grain state and reminders.</summary>
    /// <exception cref="InvalidOperationException">The directory was opened read-only.</exception>
    public SqliteStateStore State => _state ?? throw new InvalidOperationException("The data directory was opened read-only.");

    /// <summary>True if a state was ever wanted here.</summary>
    public bool HasTrie => File.Exists(TriePath);

    private string TriePath => System.IO.Path.Combine(Path, TrieFile);

    /// <summary>Opens the state tries. A writer makes their file if it is missing, so call this when the first root is wanted.
    /// Later calls give the same store.</summary>
    /// <param name="childrenOf">The hashes that a trie node names: its children, and of an account its storage root and code. It may
    /// name what is not stored, and throws for what is no node.</param>
    /// <exception cref="DataDirectoryException">The file is refused, or missing and the directory was opened
    /// read-only.</exception>
    public SqliteTrieStore OpenTrie(Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf)
    {
        lock (_trieGate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            return _trie ??= Guard(Path, () =>
            {
                if (!HasTrie && IsReadOnly)
                {
                    throw new DataDirectoryException(DataDirectoryReason.NotFound, $"{Path} holds no state of its chain.");
                }
                if (HasTrie) InspectTrie(TriePath, Chain);
                else TrieSchema.Definition.Create(TriePath, Chain);
                return SqliteTrieStore.Open(TriePath, IsReadOnly, _options, childrenOf);
            });
        }
    }

    /// <summary>Opens a directory for writing and keeps other writers out until disposal.</summary>
    /// <param name="chain">The chain it must belong to; if it holds no data yet, it is created for that chain. Null: it must exist,
    /// for any chain.</param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <exception cref="DataDirectoryException">It is refused; nothing was changed.</exception>
    public static DataDirectory OpenWriter(string path, ChainIdentity? chain, StorageOptions? options = null)
    {
        (path, options) = Prepare(path, options);
        return Guard(path, () =>
        {
            string blocks = System.IO.Path.Combine(path, BlocksFile), state = System.IO.Path.Combine(path, StateFile);
            string trie = System.IO.Path.Combine(path, TrieFile), receipts = System.IO.Path.Combine(path, ReceiptsFile);
            bool areReceiptsDamaged = false;
            if (!File.Exists(blocks))
            {
                if (chain is null) throw NotFound(path);
                CreateDirectory(path);
            }

            // A lock that already has its file is taken first: with no writer about, the files stand still while they are looked at.
            // A first lock is taken second, since its file would be a change.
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
                if (areReceiptsDamaged) File.Move(receipts, receipts + DamagedSuffix, overwrite: true);
                if (!File.Exists(blocks)) BlockSchema.Definition.Create(blocks, bound);
                if (!File.Exists(state)) StateSchema.Definition.Create(state, bound);
                connection = new StateConnection(state, options);
                SqliteBlockStore blockStore = SqliteBlockStore.Open(blocks, bound, readOnly: false, options);
                return new DataDirectory(path, options, blockStore, new SqliteStateStore(connection, options), held)
                {
                    Notice = areReceiptsDamaged
                        ? $"The receipts in {receipts} were damaged, and are fetched anew. That file is now "
                            + $"{receipts}{DamagedSuffix}: look at the disk, then delete it." : null,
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

    /// <summary>Opens the blocks of a directory for reading, beside its writer or without one.</summary>
    /// <param name="chain">The chain it must belong to; null for any.</param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <exception cref="DataDirectoryException">It is refused; nothing was changed.</exception>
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
        HasBlocks(path) ? Guard<ChainIdentity?>(path, () => Inspect(System.IO.Path.Combine(path, BlocksFile), BlockSchema.Definition, null)) : null;

    /// <summary>Finishes what the stores accepted, closes them and lets other writers in.</summary>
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
        _ = SqliteNative.Version;   // before anything is made
        path = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(path));
        if (StagingMarkers.IsPartlyRestored(path))
        {
            throw new DataDirectoryException(DataDirectoryReason.Damaged,
                $"{path} has only a part of a backup: its restore was stopped. Run that 'opsync restore' again.");
        }

        return (path, options ?? new StorageOptions());
    }

    /// <summary>Refuses a file of another chain or a newer version without changing anything.</summary>
    /// <returns>The chain it is bound to.</returns>
    internal static ChainIdentity Inspect(string file, SchemaDefinition schema, ChainIdentity? expected)
    {
        // With a log beside it the file alone may be half of a checkpoint. Without one, SQLite would make log and lock files.
        TimeSpan busyTimeout = TimeSpan.FromSeconds(5);
        using Database database = Database.HasLog(file)
            ? Database.OpenReader(file, busyTimeout)
            : Database.OpenUntouched(file);
        schema.Check(database);
        ChainIdentity bound = SchemaDefinition.ReadIdentity(database);
        if (expected is null || bound == expected) return bound;
        throw new DataDirectoryException(DataDirectoryReason.OtherChain,
            $"{file} belongs to {bound}, not to {expected}. Name the other network, or choose another data directory.");
    }

    /// <summary>As <see cref="Inspect"/>. The blocks do not need this file, so nobody has to give them up for its sake.</summary>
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

    /// <summary>As <see cref="Inspect"/>, for what is fetched again by itself.</summary>
    /// <returns>False if the file is damaged.</returns>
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

    private static DataDirectoryException NotFound(string path) => new(
        DataDirectoryReason.NotFound, $"{path} holds no OpSync data. Check the path; 'opsync sync' creates a data directory.");

    /// <summary>Creates what is missing of a path, durably.</summary>
    internal static void CreateDirectory(string path)
    {
        if (Directory.Exists(path)) return;
        string? parent = System.IO.Path.GetDirectoryName(path);
        if (parent is null) return;
        CreateDirectory(parent);
        Directory.CreateDirectory(path);
        DirectorySync.Flush(parent);
    }

    internal static T Guard<T>(string path, Func<T> open)
    {
        try
        {
            return open();
        }
        catch (SqliteStoreException e) when (e.IsDamage)
        {
            throw new DataDirectoryException(DataDirectoryReason.Damaged,
                $"Data directory {path} is damaged: {e.Message} Move it away and fetch its blocks again.", e);
        }
        catch (SqliteStoreException e) when ((e.Code & 0xff) is raw.SQLITE_CANTOPEN or raw.SQLITE_READONLY or raw.SQLITE_PERM)
        {
            throw Denied(path, e);
        }
        catch (Exception e) when (e is UnauthorizedAccessException || e.GetType() == typeof(IOException))
        {
            throw Denied(path, e);   // the bare type: what the operating system said, and none of the stores' own exceptions
        }
    }

    private static DataDirectoryException Denied(string path, Exception e) => new(
        DataDirectoryReason.AccessDenied,
        $"Data directory {path} cannot be opened: {e.Message} Check its owner, permissions and disk.", e);
}
