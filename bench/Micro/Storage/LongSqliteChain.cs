using System.Buffers.Binary;
using System.Numerics;
using OpSync.Codec.Primitives;
using SQLitePCL;

namespace OpSync.Bench.Micro.Storage;

/// <summary>Fills the index of an empty data directory with the rows of a long chain, without the payloads.</summary>
internal static class LongSqliteChain
{
    /// <param name="hash">
    /// Returns the hash for a height. Lookups by hash find only blocks appended later, because sorting all hashes would dominate
    /// the run time.
    /// </param>
    public static void Make(string directory, long blocks, Func<ulong, Hash32> hash)
    {
        Check(raw.sqlite3_open(Path.Combine(directory, "blocks.db"), out sqlite3 database));
        using (database)
        {
            Execute("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -262144; BEGIN");
            using (sqlite3_stmt canonical =
                Prepare("INSERT INTO canonical (number, block, rank, hash, parent) VALUES (?1, ?1 + 1, 20, ?2, ?3)"))
            {
                Hash32 parent = default;
                for (long number = 0; number < blocks; number++)
                {
                    // Only 1 hash in 1,000 is real. The others just need to be unique.
                    Hash32 own = number % 1_000 == 999 || number >= blocks - 1_000 ? hash((ulong)number) : Cheap((ulong)number);
                    Insert(canonical, number, own.Bytes, parent.Bytes);
                    parent = own;
                }

                Hash32 last = parent;
                using sqlite3_stmt run =
                    Prepare("INSERT INTO runs (first, last, rank, parent, hash) VALUES (0, ?1 - 1, 20, ?2, ?3)");
                Insert(run, blocks, new byte[Hash32.Size], last.Bytes);
            }

            Execute("""
                INSERT INTO blocks (id, number, hash, parent, timestamp, signature, wire, file, place, length)
                  SELECT block, number, hash, parent, number, NULL, x'', 1, number * 30000, 30000 FROM canonical ORDER BY number;
                """);
            using (sqlite3_stmt entry = Prepare("INSERT INTO hash_index (level, prefix, item) VALUES (3, ?1, ?2)"))
            {
                // Bit-reversed numbers are distributed like hashes and can be generated in sorted order.
                int bits = 64 - BitOperations.LeadingZeroCount((ulong)blocks);
                for (ulong k = 0; k < 1ul << bits; k++)
                {
                    ulong number = Reverse(k, bits);
                    if (number >= (ulong)blocks) continue;
                    raw.sqlite3_bind_int64(entry, 1, (long)((k << (64 - bits)) ^ (1ul << 63)));
                    raw.sqlite3_bind_int64(entry, 2, (long)number + 1);
                    raw.sqlite3_step(entry);
                    raw.sqlite3_reset(entry);
                }
            }

            Execute($"""
                INSERT OR REPLACE INTO hash_levels VALUES (3, {blocks}, {long.MinValue});
                INSERT INTO files (file, end, live) VALUES (1, 0, {blocks * 30_000});
                COMMIT; PRAGMA journal_mode = WAL
                """);
        }

        Directory.CreateDirectory(Path.Combine(directory, "payloads"));
        File.WriteAllBytes(Path.Combine(directory, "payloads", "000001.blocks"), []);

        void Execute(string sql) => Check(raw.sqlite3_exec(database, sql));

        sqlite3_stmt Prepare(string sql)
        {
            Check(raw.sqlite3_prepare_v2(database, sql, out sqlite3_stmt statement));
            return statement;
        }
    }

    private static void Insert(sqlite3_stmt statement, long number, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        raw.sqlite3_bind_int64(statement, 1, number);
        raw.sqlite3_bind_blob(statement, 2, first);
        raw.sqlite3_bind_blob(statement, 3, second);
        if (raw.sqlite3_step(statement) != raw.SQLITE_DONE) throw new IOException("a row was not inserted");
        raw.sqlite3_reset(statement);
    }

    private static ulong Reverse(ulong value, int bits)
    {
        ulong reversed = 0;
        for (int i = 0; i < bits; i++) reversed |= ((value >> i) & 1) << (bits - 1 - i);
        return reversed;
    }

    private static Hash32 Cheap(ulong number)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        for (int i = 0; i < 4; i++)
            BinaryPrimitives.WriteUInt64LittleEndian(bytes[(8 * i)..], (number + 1 + (ulong)i) * 0x9e37_79b9_7f4a_7c15);
        return new Hash32(bytes);
    }

    private static void Check(int code)
    {
        if (code is not (raw.SQLITE_OK or raw.SQLITE_ROW)) throw new IOException($"SQLite code {code}");
    }
}
