namespace OpSync.Storage.Schema;

/// <summary>Tables of receipts.db.</summary>
/// <remarks>
/// <list type="bullet">
/// <item><c>receipts</c> is keyed by an increasing ID, so the receipts fetched first are deleted first. <c>head</c> is the chain
/// height at fetch time, and <c>size</c> the uncompressed length of the list.</item>
/// <item><c>transactions</c> maps the first 4 bytes of a transaction hash to its block, in sections of 16,384 heights. New
/// entries are stored together, and a section is deleted as a whole.</item>
/// <item><c>sections</c> holds the block count and size of each section.</item>
/// </list>
/// </remarks>
internal static class ReceiptSchema
{
    public static readonly SchemaDefinition Definition = new("receipt store", 0x4f70_5372, 4_096,
    [
        SchemaDefinition.MetaTable + """
        CREATE TABLE receipts (
          id INTEGER PRIMARY KEY, number INTEGER NOT NULL, hash BLOB NOT NULL, head INTEGER NOT NULL, size INTEGER NOT NULL,
          list BLOB NOT NULL);
        CREATE INDEX receipts_by_number ON receipts (number);
        CREATE TABLE transactions (
          section INTEGER NOT NULL, prefix INTEGER NOT NULL, number INTEGER NOT NULL,
          PRIMARY KEY (section, prefix, number)) WITHOUT ROWID;
        CREATE TABLE sections (section INTEGER PRIMARY KEY, blocks INTEGER NOT NULL, bytes INTEGER NOT NULL);
        """,
    ]);
}
