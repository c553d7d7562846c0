using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Bench.Micro.Storage;

/// <summary>Measures the cost of queries on short and long chains in PostgreSQL.</summary>
/// <remarks>The rows are generated in the server with 1-byte payloads, because the queries read no payloads.</remarks>
public static class LongChainBench
{
    private const int Rounds = 200, Group = 256, Groups = 80, WireBytes = 30_000;
    private const long PageLength = 65_536;

    private static readonly BlockRange Everything = new(0, ulong.MaxValue);

    /// <summary>
    /// Arguments: the chain lengths in blocks. A million blocks take 500 MB in the temporary directory. For SQLite: <c>--make</c>
    /// or <c>--look</c>, a data directory and one length (250 MB per million).
    /// </summary>
    public static async Task<int> Run(string[] args)
    {
        if (args is [var what and ("--make" or "--look"), var path, var length])
        {
            await UseDirectoryAsync(what == "--make", path, long.Parse(length, CultureInfo.InvariantCulture));
            return 0;
        }

        if (PostgresServer.Obstacle is { } obstacle) throw new InvalidOperationException(obstacle);
        await using PostgresServer server = await PostgresServer.StartAsync(isDurable: true);
        Console.WriteLine(await server.VersionAsync());
        foreach (string arg in args)
        {
            long blocks = long.Parse(arg, CultureInfo.InvariantCulture);
            await using PostgresDatabase database = await PostgresDatabase.OpenAsync(
                new PostgresOptions { ConnectionString = await server.CreateDatabaseAsync(), PageLength = PageLength });
            ChainIdentity chain = new(901, default);
            PostgresBlockStore store = await database.OpenBlocksAsync(chain, default);
            Stopwatch time = Stopwatch.StartNew();
            await MakeAsync(server, database, chain.ChainId, blocks);
            Console.WriteLine($"{blocks:N0} blocks, made in {time.Elapsed.TotalSeconds:F0} s");
            await MeasureAsync(store, blocks);
        }

        return 0;
    }

    /// <summary>
    /// Creates a long chain in a data directory, or queries it. Using separate processes makes the second one's memory usage
    /// reflect only the store.
    /// </summary>
    private static async Task UseDirectoryAsync(bool isNew, string path, long blocks)
    {
        ChainIdentity chain = new(901, default);
        Stopwatch time = Stopwatch.StartNew();
        await using DataDirectory directory = DataDirectory.OpenWriter(path, chain);
        if (isNew)
        {
            await directory.DisposeAsync();
            LongSqliteChain.Make(path, blocks, HashOf);
            Console.WriteLine($"{blocks:N0} blocks, made in {time.Elapsed.TotalSeconds:F0} s");
            return;
        }

        Console.WriteLine($"  {"open",-32} {time.Elapsed.TotalMilliseconds,10:F2} ms");
        await MeasureAsync(directory.Blocks, blocks);
        using Process process = Process.GetCurrentProcess();
        Console.WriteLine($"  {"memory of the process",-32} {process.WorkingSet64 / 1e6,10:F0} MB");
    }

    private static async Task MeasureAsync(IBlockStore store, long blocks)
    {
        ulong tip = (ulong)blocks - 1;
        await ReportAsync("first read", 1, _ => store.GetHeadAsync(TrustRank.Signed, default).AsTask());
        await ReportAsync("first look at everything", 1, _ => store.CountAsync(default).AsTask());
        await ReportAsync("islands", Rounds, _ => store.GetRunsAsync(Everything, TrustRank.Caller, default).AsTask());
        await ReportAsync("islands of the last 1,000", Rounds, _ => store.GetRunsAsync(
            new BlockRange(tip - Math.Min(tip, 999), tip), TrustRank.Signed, default).AsTask());
        await ReportAsync("count", Rounds, _ => store.CountAsync(default).AsTask());
        await ReportAsync("head", Rounds, _ => store.GetHeadAsync(TrustRank.Signed, default).AsTask());
        await ReportAsync("head of a rank that none has", Rounds, _ => store.GetHeadAsync(TrustRank.Finalized, default).AsTask());
        await ReportAsync("by hash, the newest", Rounds, i => store.GetAsync(HashOf(tip - (ulong)i), default).AsTask());
        await ReportAsync("by hash, the oldest", Rounds, i => store.GetAsync(HashOf((ulong)i), default).AsTask());
        await ReportAsync("by hash, not stored", Rounds, i => store.GetAsync(HashOf(~(ulong)i), default).AsTask());

        ReconcileBench heads = new(store, tip, HashOf);
        await ReportAsync("first look at the heads", Rounds, _ => heads.BeginAsync());
        await ReportAsync("look at the heads", Rounds, _ => heads.LookAsync());

        Appender appender = new(store, tip);
        await ReportAsync("append one block", Rounds, _ => appender.AppendAsync(1));
        await ReportAsync("append one block, then islands", Rounds, async _ =>
        {
            await appender.AppendAsync(1);
            await store.GetRunsAsync(Everything, TrustRank.Caller, default);
        });
        TimeSpan cpu = Process.GetCurrentProcess().TotalProcessorTime;
        await ReportAsync($"append {Group} blocks", Groups, _ => appender.AppendAsync(Group));
        cpu = Process.GetCurrentProcess().TotalProcessorTime - cpu;
        Console.WriteLine($"  {"processor time of this process",-32} {cpu.TotalMicroseconds / Groups / Group,10:F0} us a block");
        long count = await store.CountAsync(default);
        if (count != (long)appender.Tip + 1) throw new InvalidOperationException($"{count} blocks, not {appender.Tip + 1}");
    }

    private static async Task ReportAsync(string name, int rounds, Func<int, Task> call)
    {
        double[] times = new double[rounds];
        for (int i = 0; i < rounds; i++)
        {
            Stopwatch time = Stopwatch.StartNew();
            await call(i);
            times[i] = time.Elapsed.TotalMilliseconds;
        }

        Array.Sort(times);
        Console.WriteLine($"  {name,-32} {times[rounds / 2],10:F2} ms, 99 % within {times[rounds * 99 / 100],10:F2} ms");
    }

    /// <summary>Builds partitions as standalone tables and attaches them, which needs no WAL and sorts each index once.</summary>
    private static async Task MakeAsync(PostgresServer server, PostgresDatabase database, ulong chain, long blocks)
    {
        await SetAsync("wal_level = minimal", "max_wal_senders = 0", "fsync = off", "max_wal_size = '8GB'");
        long pages = (blocks + PageLength - 1) / PageLength;
        await Parallel.ForAsync(0L, pages, async (page, _) =>
        {
            long first = page * PageLength, end = Math.Min(first + PageLength, blocks);
            string canonical = $"opsync_canonical_{chain}", stored = $"opsync_blocks_{chain}";
            string bounds = $"FOR VALUES FROM ({first}) TO ({first + PageLength})";
            await ExecuteAsync($"""
                BEGIN;
                CREATE TABLE {canonical}_{page} AS
                  SELECT {chain}::bigint AS chain_id, number, {(int)TrustRank.Signed}::smallint AS rank, 1 AS length, hash, parent
                  FROM (SELECT number, hash, lag(hash) OVER (ORDER BY number) AS parent
                    FROM (SELECT number, sha256(int8send(number)) AS hash
                      FROM generate_series({first - 1}::bigint, {end - 1}) AS number) hashes) links
                  WHERE number >= {first};
                CREATE TABLE {stored}_{page} AS
                  SELECT chain_id, number, number AS timestamp, hash, parent, NULL::bytea AS signature, '\x00'::bytea AS wire,
                    NULL::bytea AS header FROM {canonical}_{page};
                ALTER TABLE {canonical}_{page} ALTER rank SET NOT NULL, ALTER length SET NOT NULL, ALTER hash SET NOT NULL,
                  ALTER parent SET NOT NULL, ADD PRIMARY KEY (chain_id, number);
                ALTER TABLE {stored}_{page} ALTER timestamp SET NOT NULL, ALTER parent SET NOT NULL, ALTER wire SET NOT NULL,
                  ADD PRIMARY KEY (chain_id, number, hash);
                CREATE INDEX ON {stored}_{page} (hash);
                ALTER TABLE {canonical} ATTACH PARTITION {canonical}_{page} {bounds};
                ALTER TABLE {stored} ATTACH PARTITION {stored}_{page} {bounds};
                INSERT INTO opsync_pages VALUES ({chain}, {page});
                INSERT INTO opsync_hashes SELECT chain_id, {page / 4}, substr(hash, 1, 7) FROM {stored}_{page} ORDER BY 3;
                INSERT INTO opsync_changes VALUES ({chain}, {first}, {end - 1});
                COMMIT
                """);
            await ExecuteAsync($"VACUUM {canonical}_{page}");
            await ExecuteAsync($"VACUUM {stored}_{page}");
        });
        await ExecuteAsync("CHECKPOINT");
        await SetAsync("wal_level = replica", "fsync = on");
        await ExecuteAsync("CHECKPOINT");

        async Task SetAsync(params string[] settings)
        {
            foreach (string setting in settings) await ExecuteAsync($"ALTER SYSTEM SET {setting}");
            database.Source.Clear();
            await server.StopAsync();
            await server.StartAgainAsync();
        }

        async Task ExecuteAsync(string sql)
        {
            await using NpgsqlCommand command = database.Source.CreateCommand(sql);
            command.CommandTimeout = 0;
            await command.ExecuteNonQueryAsync();
        }
    }

    /// <summary>Computes the same hash as the SQL that generates the rows.</summary>
    private static Hash32 HashOf(ulong number)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        return new Hash32(SHA256.HashData(bytes));
    }

    private sealed class Appender(IBlockStore store, ulong tip)
    {
        private readonly byte[] _wire = Wire();

        public ulong Tip { get; private set; } = tip;

        public async Task AppendAsync(int count)
        {
            AppendItem[] items = new AppendItem[count];
            for (int i = 0; i < count; i++)
            {
                Tip++;
                items[i] = new AppendItem(new StoredBlock(Tip, HashOf(Tip), HashOf(Tip - 1), Tip, _wire), TrustRank.Signed);
            }

            await store.AppendAsync(items, default);
        }

        private static byte[] Wire()
        {
            byte[] wire = new byte[WireBytes];
            new Random(1).NextBytes(wire);
            return wire;
        }
    }
}
