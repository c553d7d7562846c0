using OpSync.Storage.Schema;
using OpSync.Storage.Sqlite;

namespace OpSync.Storage;

/// <summary>A database file of a data directory, and the migration that this version would apply to it.</summary>
/// <param name="Name">Path relative to the data directory, or the full path if the file is outside it.</param>
/// <param name="Schema">
/// The current schema version. This version migrates it to <paramref name="Newest"/> at its first start.
/// </param>
/// <param name="Blocks">Number of blocks that the migration must read; 0 if none.</param>
public sealed record StoredFile(string Name, int Schema, int Newest, long Blocks)
{
    private static readonly Dictionary<string, SchemaDefinition> Known = new()
    {
        [DataDirectory.BlocksFile] = BlockSchema.Definition,
        [DataDirectory.StateFile] = StateSchema.Definition,
        [DataDirectory.TrieFile] = TrieSchema.Definition,
        [DataDirectory.ReceiptsFile] = ReceiptSchema.Definition,
    };

    /// <summary>Inspects all database files without modifying them. Safe while a service is writing.</summary>
    /// <exception cref="DataDirectoryException">A file was written by a newer version, or is not an OpSync file.</exception>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public static IReadOnlyList<StoredFile> List(DataPaths paths) =>
    [
        .. FilesOf(paths.Root).Select(f => Inspect(Path.GetRelativePath(paths.Root, f), f)),
        .. paths.ExternalChains.Values.Where(Directory.Exists).SelectMany(FilesOf).Select(static f => Inspect(f, f)),
    ];

    private static IEnumerable<string> FilesOf(string directory) =>
        Directory.EnumerateFiles(directory).Where(static f => Known.ContainsKey(Path.GetFileName(f))).Concat(
            DirectorySnapshot.Below(directory).SelectMany(FilesOf));

    private static StoredFile Inspect(string name, string file)
    {
        SchemaDefinition schema = Known[Path.GetFileName(file)];
        using Database database = Database.OpenReader(file, new StorageOptions().BusyTimeout);
        schema.Check(database);
        int version = (int)database.Scalar("PRAGMA user_version");
        bool isRead = schema == BlockSchema.Definition && version < BlockSchema.FirstWithRuns;
        return new StoredFile(
            name, version, schema.Migrations.Count,
            isRead ? database.Scalar("SELECT max(id) FROM blocks") : 0);
    }
}
