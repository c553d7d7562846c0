namespace OpSync.Storage.Schema;

/// <summary>Tables of blocks.db.</summary>
/// <remarks>
/// <para>The index of the payload files. The layout makes every commit write few pages, in whatever order heights arrive:</para>
/// <list type="bullet">
/// <item><c>blocks</c> is keyed by an id that only grows and is never given twice, so a row always lands at the right edge, where
/// SQLite need not rebalance. It says where the wire bytes lie. Before version 3 they lay in the row itself, in
/// <c>wire</c>; such rows have <c>file</c> 0 until <see cref="Sqlite.PayloadCompactor"/> has moved their bytes.</item>
/// <item><c>canonical</c> is the index by height. It repeats hash and parent hash, so that links are followed in it alone.</item>
/// <item><c>runs</c> sums it up; see <see cref="Sqlite.RunTable"/>.</item>
/// <item><c>files</c> has the payload files: how much of each is indexed, how many bytes of blocks it still holds, and since
/// version 5 how many it ever had.</item>
/// <item><c>side</c> names the few blocks that are stored but not canonical. A stored height always has a canonical row, so
/// a height without one needs no search for duplicates.</item>
/// <item><c>hash_index</c> leads from the first 8 bytes of a hash to ids, in levels as those of <see cref="TrieSchema"/>. Before
/// version 3 it had a run for each 16,384 blocks; what is left of that lies in <c>old_hashes</c>.</item>
/// <item><c>headers</c> has the header of a block by its id, since version 2. Peers ask for headers first, and one made from its
/// block costs as much as the block.</item>
/// <item><c>reorganisations</c> has the latest changes of what readers have, since version 4; see
/// <see cref="OpSync.Sync.Storing.StoredReorg"/>.</item>
/// </list>
/// </remarks>
internal static class BlockSchema
{
    /// <summary>The version that sums up the index. For an older one, all of it is read once.</summary>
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
