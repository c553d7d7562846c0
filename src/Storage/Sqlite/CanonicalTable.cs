using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Sqlite;

/// <summary>
/// The table <c>canonical</c> and the tables derived from it: <c>side</c>, <c>runs</c> and <c>reorganisations</c>. Methods run in
/// the caller's transaction.
/// </summary>
internal sealed class CanonicalTable
{
    private readonly Database _database;
    private readonly RunTable _runs;
    private readonly List<ulong> _changed = [];   // heights inserted or changed since the last refresh
    private readonly Statement _row;
    private readonly Statement _upwards;
    private readonly Statement _downwards;
    private readonly Statement _insert;
    private readonly Statement _point;
    private readonly Statement _raise;
    private readonly Statement _setRank;
    private readonly Statement _raiseSpan;
    private readonly Statement _above;
    private readonly Statement _side;
    private readonly Statement _insertSide;
    private readonly Statement _deleteSide;
    private readonly Statement _parent;
    private readonly Statement _insertReorg;
    private readonly Statement _trimReorgs;

    public CanonicalTable(Database database)
    {
        _database = database;
        _runs = new RunTable(database);
        _row = database.Prepare("SELECT number, hash, parent, rank, block FROM canonical WHERE number = ?1");
        _upwards = database.Prepare("SELECT number, hash, parent, rank FROM canonical WHERE number >= ?1 ORDER BY number");
        _downwards = database.Prepare(
            "SELECT number, hash, parent, rank FROM canonical WHERE number BETWEEN ?1 AND ?2 ORDER BY number DESC");
        _insert = database.Prepare("INSERT INTO canonical (number, block, rank, hash, parent) VALUES (?1, ?2, ?3, ?4, ?5)");
        _point = database.Prepare("UPDATE canonical SET block = ?2, rank = ?3, hash = ?4, parent = ?5 WHERE number = ?1");
        _raise = database.Prepare("UPDATE canonical SET rank = ?2 WHERE number = ?1");
        _setRank = database.Prepare("UPDATE canonical SET rank = ?3 WHERE number BETWEEN ?1 AND ?2");
        _raiseSpan = database.Prepare(
            "UPDATE canonical SET rank = ?3 WHERE number BETWEEN ?1 AND ?2 AND rank < ?3 AND rank >= ?4");
        _above = database.Prepare($"""
            SELECT number, hash, parent, rank FROM canonical
            WHERE number BETWEEN ?1 AND ?2 AND rank > max(?3, {(int)TrustRank.Caller}) AND rank < {(int)TrustRank.Finalized}
            ORDER BY number DESC LIMIT ?4
            """);
        _side = database.Prepare("SELECT block FROM side WHERE number = ?1 AND hash = ?2");
        _insertSide = database.Prepare("INSERT INTO side (number, hash, block) VALUES (?1, ?2, ?3)");
        _deleteSide = database.Prepare("DELETE FROM side WHERE number = ?1 AND hash = ?2");
        _parent = database.Prepare("SELECT parent FROM blocks WHERE id = ?1");
        _insertReorg = database.Prepare("""
            INSERT INTO reorganisations (first, parent, left_number, left_hash, taken_number, taken_hash)
            VALUES (?1, ?2, ?3, ?4, ?5, ?6)
            """);
        _trimReorgs = database.Prepare($"""
            DELETE FROM reorganisations WHERE sequence <= (SELECT max(sequence) FROM reorganisations) - {StoredReorg.KeptMax}
            """);
    }

    /// <summary>The row of a height and the id of its block; null if there is none.</summary>
    public (CanonicalRow Row, long Id)? Find(ulong number) =>
        _row.Bind(1, (long)number).First<(CanonicalRow, long)?>(static r => (Read(r), r.Int64(4)));

    /// <summary>The id of a block that is stored and not canonical; 0 if there is none.</summary>
    public long FindSide(BlockId block) =>
        _side.Bind(1, (long)block.Number).Bind(2, block.Hash.Bytes).First(static r => r.Int64(0));

    /// <summary>Records a block as non-canonical.</summary>
    public void AddSide(BlockId block, long id) =>
        _insertSide.Bind(1, (long)block.Number).Bind(2, block.Hash.Bytes).Bind(3, id).Run();

    /// <summary>Inserts the first block at a height.</summary>
    public void Insert(BlockId block, Hash32 parent, TrustRank rank, long id) => Write(_insert, block, parent, rank, id);

    /// <summary>Replaces the canonical block at a height. The new block may be a stored non-canonical one.</summary>
    public void Point(BlockId block, Hash32 parent, TrustRank rank, long id)
    {
        (CanonicalRow other, long otherId) = Find(block.Number)!.Value;
        _deleteSide.Bind(1, (long)block.Number).Bind(2, block.Hash.Bytes).Run();
        AddSide(new BlockId(block.Number, other.Hash), otherId);
        Write(_point, block, parent, rank, id);
    }

    public void SetRank(ulong number, TrustRank rank)
    {
        _raise.Bind(1, (long)number).Bind(2, (long)rank).Run();
        _changed.Add(number);
    }

    /// <summary>
    /// Raises the rank of up to <paramref name="countMax"/> linked blocks, from <paramref name="from"/> downward.
    /// </summary>
    /// <returns>The next block to continue from; null at the end of the linked blocks or the span.</returns>
    public BlockId? RaiseRank(BlockId from, TrustRank rank, ulong first, int countMax)
    {
        ulong lowest = from.Number - first < (ulong)countMax ? first : from.Number - (ulong)countMax + 1;
        RankPropagation raise = new(from, lowest);
        _downwards.Bind(1, (long)lowest - (lowest > 0 ? 1 : 0))
            .Bind(2, (long)from.Number + (from.Number < long.MaxValue ? 1 : 0));
        while (_downwards.Step() && raise.Visit(_downwards.UInt64(0), Read(_downwards)))
        {
        }

        _downwards.Reset();
        if (raise.Reached is not { } reached) return null;
        _raiseSpan.Bind(1, (long)reached).Bind(2, (long)from.Number).Bind(3, (long)rank).Bind(4, (long)raise.RankMin).Run();
        _runs.Refresh(reached, from.Number);
        return raise.Next is { } next && lowest > first ? next : null;
    }

    /// <summary>Lowers the rank of up to <paramref name="countMax"/> blocks, the highest first.</summary>
    /// <returns>True if more may remain.</returns>
    public bool LowerRank(BlockRange range, TrustRank most, int countMax)
    {
        List<(BlockId Block, CanonicalRow Row)> lowered = _above
            .Bind(1, (long)range.First).Bind(2, (long)range.Last).Bind(3, (long)most).Bind(4, countMax)
            .List(static r => (r.Block(0), Read(r)));
        foreach ((BlockId block, _) in lowered) SetRank(block.Number, most);
        if (most < TrustRank.Signed) RecordReorg(StoredReorg.FromLowered(lowered));
        Refresh();
        return lowered.Count == countMax;
    }

    /// <summary>Makes stored blocks canonical, all or none.</summary>
    public bool Repoint(IReadOnlyList<BlockId> blocks, TrustRank rank)
    {
        List<(BlockId Block, Hash32 Parent)> linked = [];
        Dictionary<BlockId, long> ids = [];
        foreach (BlockId block in blocks)
        {
            if (Find(block.Number) is not { } existing) return false;
            long id = existing.Row.Hash == block.Hash ? existing.Id : FindSide(block);
            if (id == 0) return false;
            ids[block] = id;
            linked.Add((block, _parent.Bind(1, id).First(static r => r.Hash(0))));
        }

        CanonicalSwitch change = new(linked, rank);
        _upwards.Bind(1, (long)change.From);
        while (_upwards.Step() && change.Visit(_upwards.UInt64(0), Read(_upwards)))
        {
        }

        _upwards.Reset();
        if (!change.IsAllowed) return false;
        foreach (BlockId block in change.Raised) SetRank(block.Number, rank);
        foreach ((BlockId block, Hash32 parent) in change.Replacements) Point(block, parent, rank, ids[block]);
        if (change.Doubted is { } below) SetRank(below, TrustRank.Doubted);
        Refresh();
        if (change.Above is { } above)
        {
            _setRank.Bind(1, (long)above.Heights.First).Bind(2, (long)above.Heights.Last).Bind(3, (long)above.Rank).Run();
            _runs.Refresh(above.Heights.First, above.Heights.Last);
        }

        RecordReorg(change.Change);
        return true;
    }

    /// <summary>Brings <c>runs</c> up to date with what this object has changed.</summary>
    public void Refresh()
    {
        _runs.Refresh(_changed);
        _changed.Clear();
    }

    /// <summary>Updates the runs after heights were deleted.</summary>
    public void Refresh(ulong first, ulong last) => _runs.Refresh(first, last);

    /// <summary>Fills <c>runs</c> from an index that an older version wrote.</summary>
    public void FillRuns() => _runs.Fill();

    /// <summary>Discards the changes tracked for a transaction that was rolled back.</summary>
    public void DiscardChanges() => _changed.Clear();

    private static CanonicalRow Read(Statement row) => new(row.Hash(1), row.Hash(2), (TrustRank)row.Int64(3));

    private void Write(Statement statement, BlockId block, Hash32 parent, TrustRank rank, long id)
    {
        statement.Bind(1, (long)block.Number).Bind(2, id).Bind(3, (long)rank)
            .Bind(4, block.Hash.Bytes).Bind(5, parent.Bytes).Run();
        _changed.Add(block.Number);
    }

    private void RecordReorg(StoredReorg? change)
    {
        if (change is not { } c) return;
        _insertReorg.Bind(1, (long)c.First).Bind(2, c.Parent.Bytes).Bind(3, (long)c.OldHead.Number).Bind(4, c.OldHead.Hash.Bytes)
            .Bind(5, (long)c.NewHead.Number).Bind(6, c.NewHead.Hash.Bytes).Run();
        _trimReorgs.Run();
    }
}
