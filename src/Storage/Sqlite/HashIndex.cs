namespace OpSync.Storage.Sqlite;

/// <summary>
/// The write side of <c>hash_index</c>; see <c>TrieSchema</c> for its levels. Each transaction starts with <see cref="Load"/> and
/// ends with <see cref="Save"/>, so no state is carried across a commit that may have failed.
/// </summary>
internal sealed class HashIndex
{
    /// <summary>Levels: with 16,384 entries in the first, the last begins above 68 million and has no bound.</summary>
    private const int LevelCount = 4;

    /// <summary>
    /// Size ratio between levels. With this ratio, each page that a move touches receives several entries. A lower ratio means
    /// fewer pages written per move, but more levels per lookup.
    /// </summary>
    private const int Growth = 64;

    private readonly Database _database;
    private readonly long _capacity;   // of level 0
    private readonly Level[] _levels = new Level[LevelCount];
    private readonly Level[] _stored = new Level[LevelCount];
    private readonly Statement _load;
    private readonly Statement _save;
    private readonly Statement _insert;
    private readonly Statement _delete;
    private readonly Statement _end;
    private readonly Statement _copy;
    private readonly Statement _drop;

    public HashIndex(Database database, long capacity)
    {
        _database = database;
        _capacity = capacity;
        _load = database.Prepare("SELECT level, entries, next FROM hash_levels");
        _save = database.Prepare("INSERT OR REPLACE INTO hash_levels VALUES (?1, ?2, ?3)");
        _insert = database.Prepare("INSERT INTO hash_index VALUES (0, ?1, ?2)");
        _delete = database.Prepare("DELETE FROM hash_index WHERE level = ?1 AND prefix = ?2 AND item = ?3");
        _end = database.Prepare(
            "SELECT prefix FROM hash_index WHERE level = ?1 AND prefix >= ?2 ORDER BY prefix LIMIT 1 OFFSET ?3");
        _copy = database.Prepare("""
            INSERT INTO hash_index SELECT ?1 + 1, prefix, item FROM hash_index WHERE level = ?1 AND prefix BETWEEN ?2 AND ?3
            """);
        _drop = database.Prepare("DELETE FROM hash_index WHERE level = ?1 AND prefix BETWEEN ?2 AND ?3");
    }

    /// <param name="Next">Prefix at which its next move begins.</param>
    private readonly record struct Level(long Entries, long Next);

    /// <summary>Reads the sizes of the levels.</summary>
    public void Load()
    {
        Array.Fill(_stored, new Level(0, long.MinValue));
        foreach ((long level, Level size) in _load.List(static r => (r.Int64(0), new Level(r.Int64(1), r.Int64(2)))))
            _stored[level] = size;
        _stored.CopyTo(_levels, 0);
    }

    public void Add(long prefix, long item)
    {
        _insert.Bind(1, prefix).Bind(2, item).Run();
        Grow(0, 1);
    }

    public void Remove(long prefix, long item)
    {
        for (int level = 0; level < LevelCount; level++)
        {
            if (_levels[level].Entries == 0) continue;
            _delete.Bind(1, level).Bind(2, prefix).Bind(3, item).Run();
            if (_database.Changes == 0) continue;
            Grow(level, -1);
            return;
        }
    }

    /// <summary>Moves the entries above each level's capacity to the next level, and stores the sizes.</summary>
    public void Save()
    {
        long capacity = _capacity;
        for (int level = 0; level < LevelCount - 1; level++, capacity *= Growth)
        {
            if (_levels[level].Entries > capacity) Move(level, _levels[level].Entries - capacity);
        }
        for (int level = 0; level < LevelCount; level++)
        {
            if (_levels[level] == _stored[level]) continue;
            _save.Bind(1, level).Bind(2, _levels[level].Entries).Bind(3, _levels[level].Next).Run();
        }
    }

    /// <summary>
    /// Moves adjacent entries to the next level. Moves cycle through the hash space, each starting where the previous one ended.
    /// </summary>
    private void Move(int level, long count)
    {
        long first = _levels[level].Next;
        long? end = _end.Bind(1, level).Bind(2, first).Bind(3, count).First<long?>(static r => r.Int64(0));

        // Entries of one prefix stay together, and something always moves.
        long last = end is { } next ? Math.Max(first, next - 1) : long.MaxValue;
        _copy.Bind(1, level).Bind(2, first).Bind(3, last).Run();
        _drop.Bind(1, level).Bind(2, first).Bind(3, last).Run();
        int moved = _database.Changes;
        Grow(level, -moved);
        Grow(level + 1, moved);
        _levels[level] = _levels[level] with { Next = end ?? long.MinValue };
    }

    private void Grow(int level, int count) => _levels[level] = _levels[level] with { Entries = _levels[level].Entries + count };
}
