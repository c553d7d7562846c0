using OpSync.Codec.Primitives;
using OpSync.Storage.Schema;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// The receipts of one chain in one SQLite file, which is created on the first append. Owned by the block store.
/// </summary>
/// <remarks>Thread-safe. One thread writes while others read, each read seeing the latest commit.</remarks>
public sealed class SqliteReceiptStore : IReceiptStore, IAsyncDisposable
{
    /// <summary>Receipts must leave this multiple of the blocks' disk reserve free.</summary>
    private const int ReserveTimes = 4;

    private readonly string _file;
    private readonly ChainIdentity _chain;
    private readonly bool _isReadOnly;
    private readonly StorageOptions _options;
    private readonly Lock _gate = new();
    private volatile StoreThreads<ReceiptWriter, ReceiptReader>? _threads;
    private bool _isClosed;

    internal SqliteReceiptStore(string file, ChainIdentity chain, bool isReadOnly, StorageOptions options)
    {
        _file = file;
        _chain = chain;
        _isReadOnly = isReadOnly;
        _options = options with { ReaderCount = Math.Min(2, options.ReaderCount) };
    }

    public async ValueTask AppendAsync(IReadOnlyList<StoredReceipts> items, ulong head, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(items.Count, StoreRules.CountMax);
        string directory = Path.GetDirectoryName(_file)!;
        if (items.Count == 0
            || DiskFull.AvailableBytes(directory, ReserveTimes * _options.ReserveBytes) < DiskFull.AvailableBytesMin(directory))
        {
            return;
        }

        await Open(create: true)!.WriteAsync(w => w.Append(items, head), cancellationToken).ConfigureAwait(false);
    }

    public ValueTask<IReadOnlyList<byte[]?>> ReadAsync(
        IReadOnlyList<BlockId> blocks, long bytesMax, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(blocks.Count, StoreRules.CountMax);
        return Open(create: false)?.ReadAsync(r => r.Read(blocks, bytesMax), cancellationToken) ?? new(new byte[]?[blocks.Count]);
    }

    public ValueTask<IReadOnlyList<BlockId>> FindAsync(Hash32 transaction, CancellationToken cancellationToken) =>
        Open(create: false)?.ReadAsync(r => r.Find(transaction), cancellationToken) ?? new([]);

    public async ValueTask DeleteAsync(ulong blocksBelow, ulong fetchedBelow, CancellationToken cancellationToken)
    {
        blocksBelow = Math.Min(blocksBelow, StoreRules.NumberMax);
        fetchedBelow = Math.Min(fetchedBelow, StoreRules.NumberMax);
        if (Open(create: false) is not { } threads) return;
        while (await threads.WriteAsync(w => w.Delete(blocksBelow, fetchedBelow), cancellationToken).ConfigureAwait(false))
        {
        }
    }

    public ValueTask<long> SizeFromAsync(ulong number, CancellationToken cancellationToken) =>
        Open(create: false)?.ReadAsync(r => r.SizeFrom(Math.Min(number, StoreRules.NumberMax)), cancellationToken) ?? new(0);

    public async ValueTask DisposeAsync()
    {
        lock (_gate) _isClosed = true;
        if (_threads is not null) await _threads.DisposeAsync().ConfigureAwait(false);
    }

    private StoreThreads<ReceiptWriter, ReceiptReader>? Open(bool create)
    {
        if (_threads is { } open) return open;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            if (_threads is not null) return _threads;
            if (!File.Exists(_file))
            {
                if (!create) return null;
                if (_isReadOnly) throw new InvalidOperationException("The store was opened read-only.");
                ReceiptSchema.Definition.Create(_file, _chain);
            }

            return _threads = new StoreThreads<ReceiptWriter, ReceiptReader>(
                "receipt", _isReadOnly ? null : new ReceiptWriter(_file, _options),
                () => new ReceiptReader(_file, _options), _options);
        }
    }
}
