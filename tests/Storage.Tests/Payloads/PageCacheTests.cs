using OpSync.Storage.Sqlite;
using OpSync.TestKit;
using SQLitePCL;
using Xunit;

namespace OpSync.Storage.Tests.Payloads;

[CollectionDefinition(nameof(PageCacheTests), DisableParallelization = true)]   // SQLite's memory is process-wide
[Collection(nameof(PageCacheTests))]
public sealed class PageCacheTests
{
    [Fact]
    public void Page_caches_of_many_connections_share_one_limit_and_writes_continue_at_it()
    {
        const int rows = 4_000;   // 16 MB
        const int connections = 16;
        using TempDirectory temp = new();
        List<Database> databases = [];
        try
        {
            for (int i = 0; i < connections; i++)
            {
                databases.Add(Database.OpenWriter(temp["t.db"], TimeSpan.Zero));
                databases[i].Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; PRAGMA cache_size = -16384");
            }

            databases[0].Execute($"""
                CREATE TABLE t AS WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows})
                SELECT 1 AS one, zeroblob(4000) AS filler FROM n
                """);
            Assert.All(databases, static database => Assert.Equal(rows, database.Scalar("SELECT sum(one) FROM t")));

            Assert.InRange(raw.sqlite3_memory_used(), SqliteNative.MemoryMax / 2, SqliteNative.MemoryMax + (4 << 20));
            databases[^1].Execute("UPDATE t SET one = 2");
            Assert.Equal(2 * rows, databases[0].Scalar("SELECT sum(one) FROM t"));
        }
        finally
        {
            databases.ForEach(static database => database.Dispose());
        }
    }
}
