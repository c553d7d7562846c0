namespace OpSync.Storage.Sqlite;

/// <summary>The read statements of blocks.db, adapted to the file's schema version. Readers do not migrate.</summary>
internal sealed class BlockQueries
{
    /// <summary>Number of the column that has the rank in <see cref="Range"/>.</summary>
    public const int RankColumn = 9;

    /// <summary>
    /// Returns 1 while the index holds inline payloads from an older version. Not valid for an unmigrated file.
    /// </summary>
    public const string IsMoving =
        "SELECT (SELECT value FROM meta WHERE name = 'unmoved') < (SELECT value FROM meta WHERE name = 'unmoved_end')";

    private const int FirstWithHeaders = 2;
    private const int FirstWithFiles = 3;
    private const int FirstWithChanges = 4;

    public BlockQueries(Database database)
    {
        long version = database.Scalar("PRAGMA user_version");
        IsOld = version < FirstWithFiles;
        string columns = "b.number, b.hash, b.parent, b.timestamp, b.signature, b.wire, "
            + (IsOld ? "0, 0, 0" : "b.file, b.place, b.length");
        ByNumber = database.Prepare(
            $"SELECT {columns} FROM canonical c JOIN blocks b ON b.id = c.block WHERE c.number = ?1 AND c.rank >= ?2");

        // CROSS JOIN fixes the order: level by level, then the few entries with this prefix, then their rows.
        if (!IsOld)
        {
            ByHash = database.Prepare($"""
                SELECT {columns} FROM hash_levels l CROSS JOIN hash_index h CROSS JOIN blocks b
                WHERE h.level = l.level AND h.prefix = ?1 AND b.id = h.item AND b.hash = ?2 LIMIT 1
                """);
        }

        ByOldHash = database.Prepare($"""
            SELECT {columns} FROM hash_runs r CROSS JOIN {(IsOld ? "hash_index" : "old_hashes")} h CROSS JOIN blocks b
            WHERE h.run = r.run AND h.prefix = ?1 AND b.id = h.block AND b.hash = ?2 LIMIT 1
            """);
        Range = database.Prepare($"""
            SELECT {columns}, c.rank FROM canonical c CROSS JOIN blocks b
            WHERE c.number BETWEEN ?1 AND ?2 AND b.id = c.block ORDER BY c.number
            """);
        Canonical = database.Prepare("SELECT hash, rank FROM canonical WHERE number = ?1");
        Link = database.Prepare("SELECT hash, parent FROM canonical WHERE number = ?1");
        Links = database.Prepare(
            "SELECT number, hash, parent FROM canonical WHERE number BETWEEN ?1 AND ?2 AND rank >= ?3 ORDER BY number");
        AllLinks = database.Prepare("""
            SELECT number, hash, parent FROM canonical WHERE number > ?1 AND number <= ?2
            UNION ALL
            SELECT s.number, s.hash, b.parent FROM side s CROSS JOIN blocks b
            WHERE s.number > ?1 AND s.number <= ?2 AND b.id = s.block
            """);
        if (version >= FirstWithHeaders)
        {
            Headers = database.Prepare("""
                SELECT c.number, c.hash, c.parent, h.rlp FROM canonical c CROSS JOIN headers h
                WHERE c.number > ?1 - ?2 AND c.number <= ?1 AND c.rank >= ?3 AND h.block = c.block ORDER BY c.number DESC
                """);
        }

        if (version >= FirstWithChanges)
        {
            Changes = database.Prepare("""
                SELECT sequence, first, parent, left_number, left_hash, taken_number, taken_hash
                FROM reorganisations WHERE sequence > ?1 ORDER BY sequence
                """);
        }

        Head = database.Prepare(IsOld
            ? "SELECT number, hash FROM canonical WHERE rank >= ?1 ORDER BY number DESC LIMIT 1"
            : "SELECT last, hash FROM runs WHERE rank >= ?1 ORDER BY first DESC LIMIT 1");

        // In an old file each block is a run of its own.
        Runs = database.Prepare(IsOld
            ? """
              SELECT number, number, rank, parent, hash FROM canonical
              WHERE number BETWEEN ?1 AND ?2 AND rank >= ?3 ORDER BY number
              """
            : """
              SELECT first, last, rank, parent, hash FROM runs
              WHERE first BETWEEN (SELECT coalesce(max(first), 0) FROM runs WHERE first <= ?1) AND ?2
                AND last >= ?1 AND rank >= ?3 ORDER BY first
              """);
        Count = IsOld
            ? "SELECT (SELECT count(*) FROM canonical) + (SELECT count(*) FROM side)"
            : "SELECT (SELECT coalesce(sum(last - first + 1), 0) FROM runs) + (SELECT count(*) FROM side)";

        if (!IsOld)
        {
            Lengths = database.Prepare("""
                SELECT c.number, b.length + length(b.wire) + coalesce((
                  SELECT sum(o.length + length(o.wire)) FROM side s JOIN blocks o ON o.id = s.block WHERE s.number = c.number), 0)
                FROM canonical c CROSS JOIN blocks b WHERE b.id = c.block ORDER BY c.number
                """);
        }

        // Inline payloads from an older version are estimated by the size of the database pages in use.
        Size = IsOld
            ? "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"
            : """
              SELECT (SELECT coalesce(sum(live), 0) FROM files) + CASE
                WHEN (SELECT value FROM meta WHERE name = 'unmoved') < (SELECT value FROM meta WHERE name = 'unmoved_end')
                THEN (SELECT (page_count - freelist_count) * page_size
                  FROM pragma_page_count, pragma_freelist_count, pragma_page_size) ELSE 0 END
              """;
    }

    /// <summary>True if the next writer will migrate the file.</summary>
    public bool IsOld { get; }

    public Statement ByNumber { get; }

    /// <summary>Null for an old file.</summary>
    public Statement? ByHash { get; }

    /// <summary>Finds blocks that an older version indexed; see <see cref="LegacyHashIndex"/>.</summary>
    public Statement ByOldHash { get; }

    public Statement Range { get; }

    public Statement Canonical { get; }

    /// <summary>Hash and parent hash of a height.</summary>
    public Statement Link { get; }

    /// <summary>Number, hash and parent hash of the heights in a range.</summary>
    public Statement Links { get; }

    /// <summary>The same for the blocks of all branches, above one height and up to another.</summary>
    public Statement AllLinks { get; }

    /// <summary>Null for a file without headers.</summary>
    public Statement? Headers { get; }

    /// <summary>Reads the reorg log; null if the file has none.</summary>
    public Statement? Changes { get; }

    public Statement Head { get; }

    /// <summary>The runs that touch a span, as <see cref="Run.Read"/> reads them.</summary>
    public Statement Runs { get; }

    /// <summary>Heights with the bytes of their blocks, ascending; null for an old file.</summary>
    public Statement? Lengths { get; }

    /// <summary>SQL for the number of blocks.</summary>
    public string Count { get; }

    /// <summary>SQL for the total payload size.</summary>
    public string Size { get; }
}
