using System.Collections.Concurrent;
using System.Globalization;
using Npgsql;
using OpSync.Codec.Primitives;

namespace OpSync.Storage.Postgres;

/// <summary>
/// The partitions of one chain. A partition is created when its first block arrives, and dropped when all its heights are pruned.
/// </summary>
/// <remarks>
/// New tables are created separately and then attached, which is possible even if <see cref="PostgresAttachLock"/> is not
/// available. Dropping needs its lock, and waits at most <see cref="DropLockTimeout"/>.
/// </remarks>
internal sealed class PostgresPartitions
{
    /// <summary>Selects the size of the canonical blocks of chain $1. Scans only partitions without a recorded size.</summary>
    public const string SizeSql = """
        SELECT coalesce(sum(coalesce(bytes, opsync_page_bytes(chain_id, page))), 0)::bigint FROM opsync_pages WHERE chain_id = $1
        """;

    /// <summary>How long a drop waits for other sessions that use the chain's tables. New queries queue behind it.</summary>
    private static readonly TimeSpan DropLockTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<long, bool> _known = new();
    private readonly string _chain;
    private readonly long _chainKey;
    private readonly Action<string>? _warn;

    private PostgresPartitions(ChainIdentity chain, long length, Action<string>? warn)
    {
        _warn = warn;
        _chain = chain.ChainId.ToString(CultureInfo.InvariantCulture);
        _chainKey = unchecked((long)chain.ChainId);
        Length = length;
    }

    /// <summary>Heights per partition.</summary>
    public long Length { get; }

    private string Canonical => CanonicalOf(_chainKey);

    private string Blocks => $"opsync_blocks_{_chain}";

    /// <summary>Returns the name of a chain's partition of <c>opsync_canonical</c>.</summary>
    public static string CanonicalOf(long chain) =>
        string.Create(CultureInfo.InvariantCulture, $"opsync_canonical_{unchecked((ulong)chain)}");

    /// <summary>Binds the schema to a chain and creates its tables, or verifies the existing binding.</summary>
    /// <exception cref="DatabaseRefusedException">The chain ID is bound to another genesis.</exception>
    public static async Task<PostgresPartitions> BindAsync(
        NpgsqlConnection connection, ChainIdentity chain, long length, Action<string>? warn = null)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        bool isNew = false;
        // Do not write for a known chain, because the server may be a standby.
        if (await FindAsync(connection, chain).ConfigureAwait(false) is not { } bound)
        {
            // A second process waits here until the first has created the tables.
            isNew = 1 == await connection.ExecuteAsync("""
                INSERT INTO opsync_chains (chain_id, genesis_hash, page_length) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING
                """, unchecked((long)chain.ChainId), chain.GenesisHash.ToArray(), length).ConfigureAwait(false);
            bound = (await FindAsync(connection, chain).ConfigureAwait(false))!.Value;
        }

        (Hash32 genesis, length) = bound;
        if (genesis != chain.GenesisHash)
        {
            throw new DatabaseRefusedException(DatabaseRefusal.OtherChain,
                $"Database {connection.Database} has {new ChainIdentity(chain.ChainId, genesis)}, not {chain}. "
                    + $"Use another database or schema.");
        }
        PostgresPartitions partitions = new(chain, length, warn);
        if (isNew)
        {
            await PostgresAttachLock.TryAcquireAsync(connection, warn, "opsync_canonical", "opsync_blocks").ConfigureAwait(false);
            await connection.ExecuteAsync($"""
                CREATE TABLE {partitions.Canonical} (LIKE opsync_canonical INCLUDING ALL) PARTITION BY RANGE (number);
                ALTER TABLE opsync_canonical ATTACH PARTITION {partitions.Canonical} FOR VALUES IN ({partitions._chainKey});
                CREATE TABLE {partitions.Blocks} (LIKE opsync_blocks INCLUDING ALL) PARTITION BY RANGE (number);
                ALTER TABLE opsync_blocks ATTACH PARTITION {partitions.Blocks} FOR VALUES IN ({partitions._chainKey})
                """).ConfigureAwait(false);
        }
        await transaction.CommitAsync().ConfigureAwait(false);
        return partitions;
    }

    /// <summary>Creates any missing partitions for these heights.</summary>
    public async Task EnsureAsync(NpgsqlConnection connection, IEnumerable<ulong> numbers)
    {
        foreach (long partition in numbers.Select(n => (long)n / Length).Distinct())
        {
            if (_known.ContainsKey(partition)) continue;
            await CreateAsync(connection, partition).ConfigureAwait(false);
            _known[partition] = true;
        }
    }

    /// <summary>Clears the cache of existing partitions, after another process has dropped one.</summary>
    public void InvalidateCache() => _known.Clear();

    /// <summary>Returns the existing partitions in descending order.</summary>
    /// <param name="condition">A SQL filter.</param>
    public Task<List<long>> ListAsync(NpgsqlConnection connection, string condition = "true") => connection.ListAsync(
        $"SELECT page FROM opsync_pages WHERE chain_id = $1 AND {condition} ORDER BY page DESC",
        static r => r.GetInt64(0), _chainKey);

    /// <summary>Updates the recorded sizes of the partitions that these spans touch.</summary>
    public void UpdateSizes(NpgsqlBatch batch, IEnumerable<BlockRange> spans)
    {
        HashSet<long> changed = [];
        foreach (BlockRange span in spans)
        {
            for (long partition = (long)span.First / Length; partition <= (long)span.Last / Length; partition++)
                changed.Add(partition);
        }

        // A session that drops a partition holds its row and waits for tables that the caller has read, so waiting for the row
        // would deadlock. A trigger replaces the 0 with the sum.
        batch.Add("""
            UPDATE opsync_pages SET bytes = 0 WHERE chain_id = $1 AND page IN (
              SELECT page FROM opsync_pages WHERE chain_id = $1 AND page = ANY ($2) FOR NO KEY UPDATE SKIP LOCKED)
            """, _chainKey, changed.ToArray());
    }

    /// <summary>Recomputes the size of the highest partition whose size an older version recorded.</summary>
    /// <returns>False if there is none.</returns>
    public async Task<bool> CountAsync(NpgsqlConnection connection) => 0 < await connection.ExecuteAsync("""
        UPDATE opsync_pages SET bytes = 0 WHERE chain_id = $1 AND page = (
          SELECT page FROM opsync_pages WHERE chain_id = $1 AND NOT counted ORDER BY page DESC LIMIT 1)
        """, _chainKey).ConfigureAwait(false);

    /// <summary>Returns the lowest height from which the canonical blocks fit in the given size; 0 if all of them fit.</summary>
    public async Task<ulong> FindCutAsync(NpgsqlConnection connection, long bytes)
    {
        List<(long Page, long Above)> split = await connection.ListAsync("""
            SELECT page, above FROM (
              SELECT page, bytes, (sum(bytes) OVER (ORDER BY page DESC) - bytes)::bigint AS above
              FROM opsync_pages WHERE chain_id = $1) p
            WHERE above + bytes > $2 ORDER BY page DESC LIMIT 1
            """, static r => (r.GetInt64(0), r.GetInt64(1)), _chainKey, bytes).ConfigureAwait(false);
        if (split is not [var (partition, above)]) return 0;
        object? last = await connection.ScalarAsync("""
            SELECT max(number) FROM (
              SELECT number, sum(length) OVER (ORDER BY number DESC) AS bytes FROM opsync_canonical
              WHERE chain_id = $1 AND number BETWEEN $2 AND $3) n WHERE bytes > $4
            """, _chainKey, FirstOf(partition), LastOf(partition), bytes - above).ConfigureAwait(false);
        return last is long gone ? (ulong)gone + 1 : (ulong)FirstOf(partition);
    }

    /// <summary>Returns the highest existing partition, or null.</summary>
    public async Task<long?> HighestAsync(NpgsqlConnection connection) => await connection.ScalarAsync(
        "SELECT max(page) FROM opsync_pages WHERE chain_id = $1", _chainKey).ConfigureAwait(false) as long?;

    /// <summary>Lowest height of a partition.</summary>
    public long FirstOf(long partition) => partition * Length;

    /// <summary>Highest height of a partition.</summary>
    public long LastOf(long partition) => partition < long.MaxValue / Length ? ((partition + 1) * Length) - 1 : long.MaxValue;

    /// <summary>Drops a partition and its contents.</summary>
    /// <returns>The number of blocks deleted; null if other sessions hold locks on the tables.</returns>
    public async Task<long?> TryDropAsync(NpgsqlConnection connection, long partition)
    {
        string canonical = $"{Canonical}_{partition}";
        string blocks = $"{Blocks}_{partition}";
        try
        {
            await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
            int found = await connection.ExecuteAsync(
                "DELETE FROM opsync_pages WHERE chain_id = $1 AND page = $2", _chainKey, partition).ConfigureAwait(false);
            if (found == 0) return 0;   // another process has dropped it
            await connection.ExecuteAsync($"SET LOCAL lock_timeout = {(int)DropLockTimeout.TotalMilliseconds}")
                .ConfigureAwait(false);
            await TryDetachAsync(connection, Canonical, canonical).ConfigureAwait(false);
            long deleted = await TryDetachAsync(connection, Blocks, blocks).ConfigureAwait(false)
                ? (long)(await connection.ScalarAsync($"SELECT count(*) FROM {blocks}").ConfigureAwait(false))!
                : 0;
            await connection.ExecuteAsync($"DROP TABLE IF EXISTS {canonical}, {blocks}").ConfigureAwait(false);
            await transaction.CommitAsync().ConfigureAwait(false);
            _known.TryRemove(partition, out _);
            return deleted;
        }
        catch (NpgsqlException e) when (PostgresFaults.IsLockRefused(e))
        {
            return null;
        }
    }

    /// <returns>False if the table does not exist, because someone has dropped it manually.</returns>
    private static async Task<bool> TryDetachAsync(NpgsqlConnection connection, string parent, string table)
    {
        if (await connection.ScalarAsync("SELECT to_regclass($1) IS NULL", table).ConfigureAwait(false) is true) return false;

        await connection.ExecuteAsync($"ALTER TABLE {parent} DETACH PARTITION {table}").ConfigureAwait(false);
        return true;
    }

    private static async Task<(Hash32 Genesis, long Length)?> FindAsync(NpgsqlConnection connection, ChainIdentity chain)
    {
        List<(Hash32, long)> found = await connection.ListAsync(
            "SELECT genesis_hash, page_length FROM opsync_chains WHERE chain_id = $1", static r => (r.Hash(0), r.GetInt64(1)),
            unchecked((long)chain.ChainId)).ConfigureAwait(false);
        return found is [var chainRow] ? chainRow : null;
    }

    private async Task CreateAsync(NpgsqlConnection connection, long partition)
    {
        string canonical = $"{Canonical}_{partition}";
        string blocks = $"{Blocks}_{partition}";
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        // The row acts as a lock: a second writer waits for it and then finds the partition created.
        int inserted = await connection.ExecuteAsync(
            "INSERT INTO opsync_pages (chain_id, page) VALUES ($1, $2) ON CONFLICT DO NOTHING", _chainKey, partition)
            .ConfigureAwait(false);
        if (inserted == 1)
        {
            string end = LastOf(partition) == long.MaxValue ? "MAXVALUE" : $"{LastOf(partition) + 1}";
            await PostgresAttachLock.TryAcquireAsync(connection, _warn, Canonical, Blocks).ConfigureAwait(false);
            await connection.ExecuteAsync($"""
                CREATE TABLE {canonical} (LIKE {Canonical} INCLUDING ALL);
                ALTER TABLE {Canonical} ATTACH PARTITION {canonical} FOR VALUES FROM ({FirstOf(partition)}) TO ({end});
                CREATE TABLE {blocks} (LIKE {Blocks} INCLUDING ALL);
                ALTER TABLE {Blocks} ATTACH PARTITION {blocks} FOR VALUES FROM ({FirstOf(partition)}) TO ({end})
                """).ConfigureAwait(false);
        }
        await transaction.CommitAsync().ConfigureAwait(false);
    }
}
