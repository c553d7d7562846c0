using OpSync.Storage.Sqlite;

namespace OpSync.Storage.Schema;

/// <summary>Tables of state.db.</summary>
/// <remarks>
/// Versions come from one counter per file and are never reused, so a row that was cleared and rewritten cannot be mistaken for
/// the one that a stale activation read.
/// </remarks>
internal static class StateSchema
{
    public static readonly SchemaDefinition Definition = new("state store", 0x4f70_5373, 4_096,
    [
        SchemaDefinition.MetaTable + """
        CREATE TABLE counter (version INTEGER NOT NULL);
        INSERT INTO counter VALUES (0);
        CREATE TABLE state (
          grain_type TEXT NOT NULL, grain_key TEXT NOT NULL, name TEXT NOT NULL, version INTEGER NOT NULL, payload BLOB NOT NULL,
          PRIMARY KEY (grain_type, grain_key, name)) WITHOUT ROWID;
        CREATE TABLE reminders (
          grain_type TEXT NOT NULL, grain_key TEXT NOT NULL, name TEXT NOT NULL,
          start_ticks INTEGER NOT NULL, period_ticks INTEGER NOT NULL,
          PRIMARY KEY (grain_type, grain_key, name)) WITHOUT ROWID;
        """,
    ]);

    /// <summary>Reads every row, and throws if a page is corrupt. Opening the file does not detect that.</summary>
    /// <remarks>An integrity check could reject a file whose rows are all readable. The cast loads overflow pages.</remarks>
    public static void ReadAllRows(Database database) => database.Execute("""
        SELECT max(version) FROM counter;
        SELECT count(CAST(payload AS TEXT)) FROM state;
        SELECT max(period_ticks) FROM reminders;
        """);
}
