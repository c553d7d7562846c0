using OpSync.Storage.Schema;
using OpSync.Storage.Sqlite;

namespace OpSync.Storage;

/// <summary>A database file of a data directory, and what this version would do with it.</summary>
/// <param name="Name">Its path below the data directory, or all of it where it lies elsewhere.</param>
/// <param name="Schema">The version of its tables. The first start of this version makes <paramref name="Newest"/> of it.</param>
/// <param name="Blocks">Blocks that are read once for that; 0 if none are.</param>
public sealed record StoredFile(string Name, int Schema, int Newest, long Blocks)
{
    private static readonly Dictionary<string, SchemaDefinition> Known = new()
    {
        [DataDirectory.BlocksFile] = BlockSchema.Definition,
        [DataDirectory.StateFile] = StateSchema.Definition,
        [DataDirectory.TrieFile] = TrieSchema.Definition,
        [DataDirectory.ReceiptsFile] = ReceiptSchema.Definition,
    };

    /// <summary>Looks at all of them, also while a service writes there. Changes nothing.</summary>
    /// <exception cref="DataDirectoryException">A newer version wrote one, or it is none of ours.</exception>
    /// <exception cref="IOException">One cannot be read.</exception>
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
