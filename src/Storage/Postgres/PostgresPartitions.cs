using System.Collections.Concurrent;
using System.Globalization;
using Npgsql;
using OpSync.Codec.Primitives;

namespace OpSync.Storage.Postgres;

/// <summary>The partitions of one chain: made when their first block arrives, dropped when all their heights are pruned.</summary>
/// <remarks>New tables are made beside the others and then attached, which waits for nobody's reads or writes. Dropping does wait, at most
/// <see cref="DropLockTimeout"/>.</remarks>
internal sealed class PostgresPartitions
{
    /// <summary>How long a drop waits for those who use the chain's tables; everybody new waits behind it.</summary>
    private static readonly TimeSpan DropLockTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<long, bool> _known = new();
    private readonly string _chain;
    private readonly long _chainKey;

    private PostgresPartitions(ChainIdentity chain, long length)
    {
        _chain = chain.ChainId.ToString(CultureInfo.InvariantCulture);
        _chainKey = unchecked((long)chain.ChainId);
        Length = length;
    }

    /// <summary>Heights of a page.</summary>
    public long Length { get; }

    private string Canonical => $"opsync_canonical_{_chain}";

    private string Blocks => $"opsync_blocks_{_chain}";

    /// <summary>Binds the schema to a chain and makes its tables, or checks that it is bound to this one.</summary>
    /// <exception cref="DatabaseRefusedException">It is bound to another genesis.</exception>
    public static async Task<PostgresPartitions> BindAsync(NpgsqlConnection connection, ChainIdentity chain, long length)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        bool isNew = false;
        // A chain that is known is only read: the server may be a standby.
        if (await FindAsync(connection, chain).ConfigureAwait(false) is not { } bound)
        {
            // A second process waits here until the first has made the tables.
            isNew = 1 == await connection.ExecuteAsync("""
                INSERT INTO opsync_chains (chain_id, genesis_hash, page_length) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING
                """, unchecked((long)chain.ChainId), chain.GenesisHash.ToArray(), length).ConfigureAwait(false);
            bound = (await FindAsync(connection, chain).ConfigureAwait(false))!.Value;
        }

        (Hash32 genesis, length) = bound;
        if (genesis != chain.GenesisHash)
        {
            throw new DatabaseRefusedException(DatabaseRefusal.OtherChain,
                $"Database {connection.Database} has {new ChainIdentity(chain.ChainId, genesis)}, not {chain}. Use another database or schema.");
        }
        PostgresPartitions partitions = new(chain, length);
        if (isNew)
        {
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

    /// <summary>Makes the pages of these heights where they do not exist yet.</summary>
    public async Task EnsureAsync(NpgsqlConnection connection, IEnumerable<ulong> numbers)
    {
        foreach (long partition in numbers.Select(n => (long)n / Length).Distinct())
        {
            if (_known.ContainsKey(partition)) continue;
            await CreateAsync(connection, partition).ConfigureAwait(false);
            _known[partition] = true;
        }
    }

    /// <summary>Looks again which pages exist: another process has dropped one.</summary>
    public void InvalidateCache() => _known.Clear();

    /// <summary>The pages that exist, in descending order.</summary>
    /// <param name="condition">Which of them, in SQL.</param>
    public Task<List<long>> ListAsync(NpgsqlConnection connection, string condition = "true") => connection.ListAsync(
        $"SELECT page FROM opsync_pages WHERE chain_id = $1 AND {condition} ORDER BY page DESC",
        static r => r.GetInt64(0), _chainKey);

    /// <summary>Bytes that the canonical blocks of all pages have. The server looks only at the rows of pages whose size nobody
    /// has written down yet.</summary>
    public async Task<long> SizeAsync(NpgsqlConnection connection) => (long)(await connection.ScalarAsync("""
        SELECT coalesce(sum(coalesce(bytes, opsync_page_bytes(chain_id, page))), 0)::bigint FROM opsync_pages WHERE chain_id = $1
        """, _chainKey).ConfigureAwait(false))!;

    /// <summary>Writes down how many bytes the blocks of these spans have now.</summary>
    public void UpdateSizes(NpgsqlBatch batch, IEnumerable<BlockRange> spans)
    {
        HashSet<long> changed = [];
        foreach (BlockRange span in spans)
            for (long partition = (long)span.First / Length; partition <= (long)span.Last / Length; partition++) changed.Add(partition);

        // Who drops a page holds its row and waits for the tables, which the caller has read: so do not wait for the row. A
        // trigger puts the sum in place of the 0.
        batch.Add("""
            UPDATE opsync_pages SET bytes = 0 WHERE chain_id = $1 AND page IN (
              SELECT page FROM opsync_pages WHERE chain_id = $1 AND page = ANY ($2) FOR NO KEY UPDATE SKIP LOCKED)
            """, _chainKey, changed.ToArray());
    }

    /// <summary>Counts the highest page whose size an older version has written down.</summary>
    /// <returns>False if there is none.</returns>
    public async Task<bool> CountAsync(NpgsqlConnection connection) => 0 < await connection.ExecuteAsync("""
        UPDATE opsync_pages SET bytes = 0 WHERE chain_id = $1 AND page = (
          SELECT page FROM opsync_pages WHERE chain_id = $1 AND NOT counted ORDER BY page DESC LIMIT 1)
        """, _chainKey).ConfigureAwait(false);

    /// <summary>The lowest height from which on the canonical blocks have at most so many bytes; 0 if all have no more.</summary>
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

    /// <summary>The highest page that exists, or null.</summary>
    public async Task<long?> HighestAsync(NpgsqlConnection connection) => await connection.ScalarAsync(
        "SELECT max(page) FROM opsync_pages WHERE chain_id = $1", _chainKey).ConfigureAwait(false) as long?;

    /// <summary>Lowest height of a page.</summary>
    public long FirstOf(long partition) => partition * Length;

    /// <summary>Highest height of a page.</summary>
    public long LastOf(long partition) => partition < long.MaxValue / Length ? ((partition + 1) * Length) - 1 : long.MaxValue;

    /// <summary>Drops a page with everything in it.</summary>
    /// <returns>Blocks deleted; null if others hold on to the tables.</returns>
    public async Task<long?> TryDropAsync(NpgsqlConnection connection, long partition)
    {
        (string canonical, string blocks) = ($"{Canonical}_{partition}", $"{Blocks}_{partition}");
        try
        {
            await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
            int found = await connection.ExecuteAsync(
                "DELETE FROM opsync_pages WHERE chain_id = $1 AND page = $2", _chainKey, partition).ConfigureAwait(false);
            if (found == 0) return 0;   // another process has dropped it
            await connection.ExecuteAsync($"""
                SET LOCAL lock_timeout = {(int)DropLockTimeout.TotalMilliseconds};
                ALTER TABLE {Canonical} DETACH PARTITION {canonical};
                ALTER TABLE {Blocks} DETACH PARTITION {blocks}
                """).ConfigureAwait(false);
            long deleted = (long)(await connection.ScalarAsync($"SELECT count(*) FROM {blocks}").ConfigureAwait(false))!;
            await connection.ExecuteAsync($"DROP TABLE {canonical}, {blocks}").ConfigureAwait(false);
            await transaction.CommitAsync().ConfigureAwait(false);
            _known.TryRemove(partition, out _);
            return deleted;
        }
        catch (NpgsqlException e) when (PostgresFaults.IsLockRefused(e))
        {
            return null;
        }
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
        (string canonical, string blocks) = ($"{Canonical}_{partition}", $"{Blocks}_{partition}");
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        // The row is the lock: a second writer waits for it, and then finds the page made.
        int inserted = await connection.ExecuteAsync(
            "INSERT INTO opsync_pages (chain_id, page) VALUES ($1, $2) ON CONFLICT DO NOTHING", _chainKey, partition)
            .ConfigureAwait(false);
        if (inserted == 1)
        {
            string end = LastOf(partition) == long.MaxValue ? "MAXVALUE" : $"{LastOf(partition) + 1}";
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
