using OpSync.Codec.Primitives;
using OpSync.Storage.Sqlite;

namespace OpSync.Storage.Schema;

/// <summary>The schema of one database file as numbered, forward-only migrations, tracked in its <c>user_version</c>.</summary>
/// <param name="Name">Description of the file, for messages.</param>
/// <param name="ApplicationId">SQLite <c>application_id</c>, which identifies the file as OpSync's.</param>
/// <param name="PageSize">Bytes, a power of two up to 32,768.</param>
/// <param name="Migrations">Entry n migrates from version n to n + 1. Entries are never edited once released.</param>
internal sealed record SchemaDefinition(string Name, int ApplicationId, int PageSize, IReadOnlyList<string> Migrations)
{
    /// <summary>First statement of every schema: the table that binds the file to its chain.</summary>
    public const string MetaTable = "CREATE TABLE meta (name TEXT PRIMARY KEY, value) WITHOUT ROWID;\n";

    /// <summary>Creates the file atomically: it gets its final name only after its contents are durable.</summary>
    public void Create(string file, ChainIdentity chain)
    {
        string unfinished = file + ".new";
        foreach (string leftover in (string[])[unfinished, unfinished + "-journal"]) File.Delete(leftover);
        using (Database database = Database.OpenWriter(unfinished, TimeSpan.Zero))
        {
            database.Execute(
                $"PRAGMA page_size = {PageSize}; PRAGMA synchronous = FULL; PRAGMA application_id = {ApplicationId}");
            database.Transact(() =>
            {
                Apply(database, 0);
                Statement insert = database.Prepare("INSERT INTO meta VALUES (?1, ?2)");
                insert.Bind(1, "chain_id").Bind(2, unchecked((long)chain.ChainId)).Run();
                insert.Bind(1, "genesis_hash").Bind(2, chain.GenesisHash.Bytes).Run();
            });
            database.Execute("PRAGMA journal_mode = WAL");
        }

        // SQLite would replay a previous database's WAL into this file.
        foreach (string leftover in (string[])[file + "-wal", file + "-shm"]) File.Delete(leftover);
        File.Move(unfinished, file);
        DirectorySync.Flush(Path.GetDirectoryName(Path.GetFullPath(file))!);
    }

    /// <summary>Throws if the file has the wrong application ID or a newer schema.</summary>
    public void Check(Database database)
    {
        if (database.Scalar("PRAGMA application_id") != ApplicationId)
        {
            throw new DataDirectoryException(DataDirectoryReason.Damaged,
                $"{database.File} is not an OpSync {Name}. Move it away or choose another data directory.");
        }
        long version = database.Scalar("PRAGMA user_version");
        if (version > Migrations.Count)
        {
            throw new DataDirectoryException(DataDirectoryReason.NewerSchema,
                $"{database.File} has schema {version}; this version of OpSync supports schemas up to {Migrations.Count}. "
                + "Use the newer OpSync that wrote it, or another data directory.");
        }
    }

    public void Migrate(Database database)
    {
        long version = database.Scalar("PRAGMA user_version");
        if (version >= Migrations.Count) return;
        database.Transact(() => Apply(database, (int)version));
        // The version must be in the main file, because the check before opening reads nothing else.
        database.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
    }

    /// <summary>The chain a file is bound to.</summary>
    public static ChainIdentity ReadIdentity(Database database)
    {
        Statement select = database.Prepare("SELECT value FROM meta WHERE name = ?1");
        ulong? chainId = select.Bind(1, "chain_id").First<ulong?>(static r => r.UInt64(0));
        Hash32? genesis = select.Bind(1, "genesis_hash").First<Hash32?>(static r => r.Hash(0));
        return chainId is { } id && genesis is { } hash
            ? new ChainIdentity(id, hash)
            : throw new DataDirectoryException(DataDirectoryReason.Damaged,
                $"{database.File} does not record which chain it belongs to. Choose another data directory.");
    }

    private void Apply(Database database, int from)
    {
        for (int i = from; i < Migrations.Count; i++) database.Execute(Migrations[i]);
        database.Execute($"PRAGMA user_version = {Migrations.Count}");
    }
}
