namespace OpSync.Storage.Schema;

/// <summary>Tables of trie.db.</summary>
/// <remarks>
/// <list type="bullet">
/// <item><c>items</c> is keyed by an increasing ID, so appends write full pages at the right edge of the B-tree, and a node's
/// descendants have lower IDs than the node.</item>
/// <item><c>hash_index</c> maps the first 8 bytes of a hash to IDs. Hashes are random, so in one large tree nearly every insert
/// would dirty its own page. As in an LSM tree, new entries go to the small level 0. Entries above a level's capacity move in
/// hash order to the next level, which is 64 times as large, so adjacent entries share pages. A lookup searches each level
/// once.</item>
/// <item><c>hash_levels</c> holds each level's entry count and the start of its next move.</item>
/// <item><c>roots</c> holds the retained roots and, with <c>whole</c> = 0, those being synced.</item>
/// <item><c>sweep</c> holds the highest ID that pruning has yet to visit, and is empty when pruning is idle. <c>needed</c> holds
/// the prefixes referenced by items above that ID. See <see cref="TrieSweep"/>.</item>
/// </list>
/// </remarks>
internal static class TrieSchema
{
    public static readonly SchemaDefinition Definition = new("state trie store", 0x4f70_5374, 4_096,
    [
        SchemaDefinition.MetaTable + """
        CREATE TABLE items (
          id INTEGER PRIMARY KEY, kind INTEGER NOT NULL, twin INTEGER NOT NULL, hash BLOB NOT NULL, bytes BLOB NOT NULL);
        CREATE TABLE hash_levels (level INTEGER PRIMARY KEY, entries INTEGER NOT NULL, next INTEGER NOT NULL);
        CREATE TABLE hash_index (
          level INTEGER NOT NULL, prefix INTEGER NOT NULL, item INTEGER NOT NULL,
          PRIMARY KEY (level, prefix, item)) WITHOUT ROWID;
        CREATE TABLE roots (
          root BLOB NOT NULL, block BLOB NOT NULL, number INTEGER NOT NULL, whole INTEGER NOT NULL,
          PRIMARY KEY (root, block)) WITHOUT ROWID;
        CREATE TABLE sweep (next INTEGER NOT NULL);
        CREATE TABLE needed (prefix INTEGER PRIMARY KEY);
        INSERT INTO hash_levels VALUES (0, 0, 0);
        """,
    ]);
}
