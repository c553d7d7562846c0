using OpSync.Storage.Schema;
using OpSync.Storage.Sqlite;
using OpSync.StorageCrashHost;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Tests;

/// <summary>Creates a data directory in the layout that predates payload files.</summary>
internal static class OldStore
{
    /// <param name="version">1 or 2, of blocks.db.</param>
    /// <param name="items">Canonical blocks.</param>
    /// <param name="besides">Blocks that are stored and not canonical.</param>
    public static void Make(string directory, int version, IReadOnlyList<AppendItem> items, IReadOnlyList<AppendItem> besides)
    {
        Directory.CreateDirectory(directory);
        SchemaDefinition now = BlockSchema.Definition;
        SchemaDefinition then = now with { PageSize = 32_768, Migrations = [.. now.Migrations.Take(version)] };
        string file = Path.Combine(directory, "blocks.db");
        then.Create(file, TestChain.Identity);
        using Database database = Database.OpenWriter(file, TimeSpan.Zero);
        database.Transact(() =>
        {
            Statement block = database.Prepare(
                "INSERT INTO blocks (id, number, hash, parent, timestamp, signature, wire) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)");
            Statement hash = database.Prepare("INSERT INTO hash_index (run, prefix, block) VALUES (0, ?1, ?2)");
            Statement canonical =
                database.Prepare("INSERT INTO canonical (number, block, rank, hash, parent) VALUES (?1, ?2, ?3, ?4, ?5)");
            Statement side = database.Prepare("INSERT INTO side (number, hash, block) VALUES (?1, ?2, ?3)");
            long id = 0;
            foreach ((StoredBlock b, TrustRank rank) in items.Concat(besides))
            {
                block.Bind(1, ++id).Bind(2, (long)b.Number).Bind(3, b.Hash.Bytes).Bind(4, b.ParentHash.Bytes)
                    .Bind(5, unchecked((long)b.Timestamp)).Bind(7, b.Wire.Span);
                if (b.Signature is null) block.BindNull(6);
                else block.Bind(6, b.Signature);
                block.Run();
                hash.Bind(1, StoreRules.Prefix(b.Hash)).Bind(2, id).Run();
                if (id <= items.Count)
                {
                    canonical.Bind(1, (long)b.Number).Bind(2, id).Bind(3, (long)rank).Bind(4, b.Hash.Bytes)
                        .Bind(5, b.ParentHash.Bytes).Run();
                }
                else side.Bind(1, (long)b.Number).Bind(2, b.Hash.Bytes).Bind(3, id).Run();
            }

            return 0;
        });
    }
}
