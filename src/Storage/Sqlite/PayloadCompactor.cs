using OpSync.Storage.Payloads;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// Incrementally moves payloads to the latest file: those that an older version stored inline in the index, and the live payloads
/// of mostly empty files.
/// </summary>
/// <remarks>
/// A copy is an ordinary record. If the index commit is lost, recovery at the next start reads the record, finds its block
/// already stored, and changes nothing.
/// </remarks>
internal sealed class PayloadCompactor : IDisposable
{
    /// <summary>Bytes copied per step, so that appends can run in between.</summary>
    private const long StepBytes = 1 << 20;

    /// <summary>A file is compacted if its live percentage is below this value.</summary>
    private const int SparsePercent = 60;

    /// <summary>The threshold on a full disk, where every file counts.</summary>
    private const int SparsePercentIfFull = 90;

    private readonly Database _database;
    private readonly FileTable _table;
    private readonly PayloadWriter _payloads;
    private readonly Statement _unmoved;
    private readonly Statement _delete;
    private readonly Statement _insert;
    private readonly Statement _moved;
    private readonly Statement _find;
    private readonly long _unmovedEnd;
    private int _sparseFile;
    private IEnumerator<(PayloadEntry Entry, long End)>? _scan;

    public PayloadCompactor(Database database, FileTable table, PayloadWriter payloads)
    {
        _database = database;
        _table = table;
        _payloads = payloads;
        _unmovedEnd = database.Scalar("SELECT value FROM meta WHERE name = 'unmoved_end'");
        HasUnmoved = database.Scalar("SELECT value FROM meta WHERE name = 'unmoved'") < _unmovedEnd;
        _unmoved = database.Prepare("""
            SELECT number, hash, parent, timestamp, signature, wire, id FROM blocks
            WHERE id > (SELECT value FROM meta WHERE name = 'unmoved') AND id <= ?1 AND file = 0 ORDER BY id
            """);
        _delete = database.Prepare("DELETE FROM blocks WHERE id = ?1");
        _insert = database.Prepare(BlockWriter.InsertBlock);
        _moved = database.Prepare("UPDATE meta SET value = ?1 WHERE name = 'unmoved'");
        _find = database.Prepare("""
            SELECT b.id, b.signature FROM (
              SELECT block FROM canonical WHERE number = ?1 UNION ALL SELECT block FROM side WHERE number = ?1) i
            CROSS JOIN blocks b WHERE b.id = i.block AND b.file = ?2 AND b.place = ?3
            """);
    }

    /// <summary>True while there is something to move.</summary>
    public bool HasWork => HasUnmoved || _table.FindSparse(_payloads.File, Percent).File > 0;

    /// <summary>True while the index holds inline payloads from an older version.</summary>
    private bool HasUnmoved { get; set; }

    private int Percent => _payloads.IsFull ? SparsePercentIfFull : SparsePercent;

    public void Dispose() => _scan?.Dispose();

    /// <summary>Moves up to <see cref="StepBytes"/>.</summary>
    /// <param name="isSparse">True to compact only mostly empty files.</param>
    /// <returns>False if there is nothing to move.</returns>
    /// <exception cref="StoreFullException">There is not enough space for the move.</exception>
    public bool Step(bool isSparse)
    {
        if (HasUnmoved && !isSparse) return MoveUnmoved();
        if (_scan is null)
        {
            if (!FindSparse()) return false;
            _scan = _payloads.Scan(_sparseFile, 0).GetEnumerator();
        }

        try
        {
            MoveSparse(_scan);
            return true;
        }
        catch
        {
            // What was read and not moved must be read again.
            _scan?.Dispose();
            _scan = null;
            throw;
        }
    }

    /// <summary>Selects the next file. The emptiest comes first, because it needs the least space and frees the most.</summary>
    private bool FindSparse()
    {
        (_sparseFile, long live) = _table.FindSparse(_payloads.File, Percent);
        if (_sparseFile == 0) return false;
        if (live > _payloads.MoveBytesAvailable)
            throw DiskFull.At(_database.File, "not enough space to compact the payload files");
        if (_sparseFile == _payloads.File) _payloads.StartNewFile();   // what is appended goes to another file from now on
        return true;
    }

    private bool MoveUnmoved()
    {
        List<(long Id, StoredBlock Block)> blocks = [];
        long bytes = 0;
        _unmoved.Bind(1, _unmovedEnd);
        while (bytes < StepBytes && _unmoved.Step())
        {
            StoredBlock block = BlockReader.Inline(_unmoved);
            blocks.Add((_unmoved.Int64(6), block));
            bytes += block.Wire.Length;
        }

        _unmoved.Reset();
        long last = blocks.Count == 0 ? _unmovedEnd : blocks[^1].Id;
        Move(blocks, () => _moved.Bind(1, last).Run());
        HasUnmoved = last < _unmovedEnd;
        return true;
    }

    private void MoveSparse(IEnumerator<(PayloadEntry Entry, long End)> scan)
    {
        List<(long Id, StoredBlock Block)> blocks = [];
        long bytes = 0;
        bool more = true;
        while (bytes < StepBytes && (more = scan.MoveNext()))
        {
            PayloadEntry entry = scan.Current.Entry;
            if (_find.Bind(1, (long)entry.Item.Block.Number).Bind(2, _sparseFile).Bind(3, entry.Location.Offset).Step())
            {
                // The signature may have been added to the index later.
                byte[]? signature = _find.IsNull(1) ? null : _find.Blob(1).ToArray();
                blocks.Add((_find.Int64(0), entry.Item.Block with { Signature = signature }));
            }

            _find.Reset();
            bytes += entry.Location.Length;
        }

        // If a record is corrupt, the records after it stay in place, and the file is then treated as fully live.
        Move(blocks, () => _table.RecordRemoval(_sparseFile, blocks.Sum(static b => (long)b.Block.Wire.Length)));
        if (more) return;
        scan.Dispose();
        _scan = null;
        _table.MarkUnmovable(_sparseFile);
    }

    private void Move(List<(long Id, StoredBlock Block)> blocks, Action updateIndex)
    {
        PayloadLocation[] places = [.. blocks.Select(b => _payloads.Add(b.Block, TrustRank.Caller))];
        try
        {
            _payloads.Write(isMove: true);
            _database.Transact(() =>
            {
                for (int i = 0; i < places.Length; i++)
                {
                    // An update would leave the row on the page that its payload filled, and free nothing.
                    _delete.Bind(1, blocks[i].Id).Run();
                    BlockWriter.Bind(_insert, blocks[i].Id, blocks[i].Block, places[i]).Run();
                }

                if (places.Length > 0) _table.RecordAppend(_payloads.File, _payloads.End, places.Sum(static p => (long)p.Length));
                updateIndex();
            });
            _payloads.Commit();
        }
        finally
        {
            _payloads.Drop();
        }
    }
}
