namespace OpSync.Storage.Schema;

/// <summary>Tables of blocks.db.</summary>
/// <remarks>
/// <para>The index of the payload files. The layout keeps the pages written per commit low, in whatever order heights
/// arrive:</para>
/// <list type="bullet">
/// <item><c>blocks</c> is keyed by an increasing ID that is never reused, so rows are appended at the right edge of the B-tree,
/// where SQLite need not rebalance. It holds the location of the wire bytes. Before version 3 they were stored inline, in
/// <c>wire</c>; such rows have <c>file</c> 0 until <see cref="Sqlite.PayloadCompactor"/> moves their bytes.</item>
/// <item><c>canonical</c> is the index by height. It duplicates hash and parent hash, so that links can be followed without a
/// join.</item>
/// <item><c>runs</c> summarizes it; see <see cref="Sqlite.RunTable"/>.</item>
/// <item><c>files</c> lists the payload files: the indexed length, the live bytes and, since version 5, the total bytes
/// written.</item>
/// <item><c>side</c> lists the few stored blocks that are not canonical. A stored height always has a canonical row, so a height
/// without one needs no duplicate check.</item>
/// <item><c>hash_index</c> maps the first 8 bytes of a hash to IDs, in levels as in <see cref="TrieSchema"/>. Before version 3 it
/// had one run per 16,384 blocks; entries not yet migrated are in <c>old_hashes</c>.</item>
/// <item><c>headers</c> holds block headers by ID, since version 2. Peers request headers first, and deriving one costs as much
/// as serving the block.</item>
/// <item><c>reorganisations</c> holds the most recent reorgs, since version 4; see
/// <see cref="OpSync.Sync.Storing.StoredReorg"/>.</item>
/// </list>
/// </remarks>
internal static class BlockSchema
{
    /// <summary>The first version with the <c>runs</c> table. Migrating from an older one reads the whole index once.</summary>
    public const int FirstWithRuns = 3;

    public static readonly SchemaDefinition Definition = new("block store", 0x4f70_536b, 8_192,
    [
        SchemaDefinition.MetaTable + """
        CREATE TABLE blocks (
          id INTEGER PRIMARY KEY, number INTEGER NOT NULL, hash BLOB NOT NULL, parent BLOB NOT NULL,
          timestamp INTEGER NOT NULL, signature BLOB, wire BLOB NOT NULL);
        CREATE TABLE canonical (
          number INTEGER PRIMARY KEY, block INTEGER NOT NULL, rank INTEGER NOT NULL, hash BLOB NOT NULL, parent BLOB NOT NULL);
        CREATE TABLE side (
          number INTEGER NOT NULL, hash BLOB NOT NULL, block INTEGER NOT NULL, PRIMARY KEY (number, hash)) WITHOUT ROWID;
        CREATE TABLE hash_runs (run INTEGER PRIMARY KEY, first_block INTEGER NOT NULL, last_block INTEGER NOT NULL);
        CREATE TABLE hash_index (
          run INTEGER NOT NULL, prefix INTEGER NOT NULL, block INTEGER NOT NULL, PRIMARY KEY (run, prefix, block)) WITHOUT ROWID;
        INSERT INTO hash_runs VALUES (0, 0, 0);
        """,
        "CREATE TABLE headers (block INTEGER PRIMARY KEY, rlp BLOB NOT NULL)",
        """
        ALTER TABLE blocks ADD COLUMN file INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE blocks ADD COLUMN place INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE blocks ADD COLUMN length INTEGER NOT NULL DEFAULT 0;
        ALTER TABLE hash_index RENAME TO old_hashes;
        CREATE TABLE hash_levels (level INTEGER PRIMARY KEY, entries INTEGER NOT NULL, next INTEGER NOT NULL);
        CREATE TABLE hash_index (
          level INTEGER NOT NULL, prefix INTEGER NOT NULL, item INTEGER NOT NULL,
          PRIMARY KEY (level, prefix, item)) WITHOUT ROWID;
        INSERT INTO hash_levels VALUES (0, 0, 0);
        CREATE TABLE files (file INTEGER PRIMARY KEY, end INTEGER NOT NULL, live INTEGER NOT NULL);
        CREATE TABLE runs (
          first INTEGER PRIMARY KEY, last INTEGER NOT NULL, rank INTEGER NOT NULL, parent BLOB NOT NULL, hash BLOB NOT NULL);
        INSERT INTO meta VALUES ('files_id', random()), ('flushes', 0);
        INSERT INTO meta VALUES ('unmoved', 0), ('unmoved_end', (SELECT max(id) FROM blocks));
        """,
        """
        CREATE TABLE reorganisations (
          sequence INTEGER PRIMARY KEY, first INTEGER NOT NULL, parent BLOB NOT NULL, left_number INTEGER NOT NULL,
          left_hash BLOB NOT NULL, taken_number INTEGER NOT NULL, taken_hash BLOB NOT NULL)
        """,
        "ALTER TABLE files ADD COLUMN total INTEGER NOT NULL DEFAULT 0; UPDATE files SET total = end",
    ]);
}
