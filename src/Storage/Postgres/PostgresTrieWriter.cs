using System.Globalization;
using Npgsql;
using NpgsqlTypes;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>
/// The write statements for one chain's trie tables. Each locks the chain's row in <c>opsync_tries</c> before reading the other
/// tables, so what it reads remains valid until it commits.
/// </summary>
internal sealed class PostgresTrieWriter(long chain, Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf)
{
    private readonly string _items = TableOf(unchecked((ulong)chain));

    /// <summary>Creates a chain's tables if they are missing. The schema must already be bound to the chain.</summary>
    /// <returns>True if they were created.</returns>
    public static async Task<bool> CreateTablesAsync(NpgsqlConnection connection, ChainIdentity chain, Action<string>? warn)
    {
        long key = unchecked((long)chain.ChainId);
        string items = TableOf(chain.ChainId);
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        // A second process waits here until the first has created the table.
        int inserted = await connection.ExecuteAsync(
            "INSERT INTO opsync_tries (chain_id, last_id) VALUES ($1, 0) ON CONFLICT DO NOTHING", key).ConfigureAwait(false);
        bool isNew = inserted == 1;
        if (isNew)
        {
            await PostgresAttachLock.TryAcquireAsync(connection, warn, "opsync_trie_items").ConfigureAwait(false);
            await connection.ExecuteAsync($"""
                CREATE TABLE {items} (LIKE opsync_trie_items INCLUDING ALL);
                ALTER TABLE opsync_trie_items ATTACH PARTITION {items} FOR VALUES IN ({key})
                """).ConfigureAwait(false);
        }
        await transaction.CommitAsync().ConfigureAwait(false);
        return isNew;
    }

    /// <summary>Stores the items that are not stored yet, in one transaction.</summary>
    /// <returns>The number of new items.</returns>
    public async Task<int> AppendAsync(NpgsqlConnection connection, IReadOnlyList<TrieItem> items)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        (long lastId, _) = await LockAsync(connection).ConfigureAwait(false);
        if (!await HasRootsAsync(connection, isComplete: false).ConfigureAwait(false)) throw TrieRules.NothingWanted();

        long[] appended = [.. items.Select(i => StoreRules.Prefix(i.Hash))];
        List<Hash32> similar = await connection.ListAsync(
            $"SELECT hash FROM {_items} WHERE prefix = ANY ($1)", static r => r.Hash(0), appended).ConfigureAwait(false);
        HashSet<Hash32> stored = [.. similar];
        HashSet<long> prefixes = [.. similar.Select(StoreRules.Prefix)];
        long id = lastId;
        await using (NpgsqlBinaryImporter copy = await connection.BeginBinaryImportAsync(
            $"COPY {_items} (chain_id, id, prefix, kind, twin, hash, bytes) FROM STDIN (FORMAT BINARY)").ConfigureAwait(false))
        {
            copy.Timeout = TimeSpan.FromSeconds(connection.CommandTimeout);
            foreach (TrieItem item in items)
            {
                if (!stored.Add(item.Hash)) continue;
                long prefix = StoreRules.Prefix(item.Hash);
                await copy.StartRowAsync().ConfigureAwait(false);
                await copy.WriteAsync(chain, NpgsqlDbType.Bigint).ConfigureAwait(false);
                await copy.WriteAsync(++id, NpgsqlDbType.Bigint).ConfigureAwait(false);
                await copy.WriteAsync(prefix, NpgsqlDbType.Bigint).ConfigureAwait(false);
                await copy.WriteAsync((short)item.Kind, NpgsqlDbType.Smallint).ConfigureAwait(false);
                await copy.WriteAsync(!prefixes.Add(prefix), NpgsqlDbType.Boolean).ConfigureAwait(false);
                await copy.WriteAsync(item.Hash.ToArray(), NpgsqlDbType.Bytea).ConfigureAwait(false);
                await copy.WriteAsync(item.Bytes, NpgsqlDbType.Bytea).ConfigureAwait(false);
            }
            await copy.CompleteAsync().ConfigureAwait(false);
        }
        await connection.ExecuteAsync(
            "UPDATE opsync_tries SET last_id = $2 WHERE chain_id = $1", chain, id).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        return (int)(id - lastId);
    }

    public async Task<bool> SetRootAsync(NpgsqlConnection connection, StateRoot root, bool isComplete)
    {
        byte[] hash = root.Root.ToArray();
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        await LockAsync(connection).ConfigureAwait(false);
        long nodes = await CountAsync(connection,
            $"{_items} WHERE prefix = $1 AND hash = $2", StoreRules.Prefix(root.Root), hash).ConfigureAwait(false);
        if (isComplete && nodes == 0) throw TrieRules.NotStored(root);
        await connection.ExecuteAsync("""
            INSERT INTO opsync_trie_roots AS r (chain_id, number, whole, root, block) VALUES ($1, $2, $3, $4, $5)
            ON CONFLICT (chain_id, root, block) DO UPDATE SET whole = r.whole OR excluded.whole
            """, chain, (long)root.Block.Number, isComplete, hash, root.Block.Hash.ToArray()).ConfigureAwait(false);
        long count = await CountAsync(connection, "opsync_trie_roots WHERE chain_id = $1", chain).ConfigureAwait(false);
        if (count > TrieRules.RootsMax) throw TrieRules.TooManyRoots();
        await SetSweepAsync(connection, null).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        return true;
    }

    /// <summary>Removes roots and starts a sweep, unless one is already running for the same remaining roots.</summary>
    public async Task<bool> BeginSweepAsync(NpgsqlConnection connection, byte[][] forget)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        (long lastId, long? next) = await LockAsync(connection).ConfigureAwait(false);
        int forgotten = await connection.ExecuteAsync(
            "DELETE FROM opsync_trie_roots WHERE chain_id = $1 AND root = ANY ($2)", chain, forget).ConfigureAwait(false);
        bool begins = (next is null || forgotten > 0)
            && !await HasRootsAsync(connection, isComplete: false).ConfigureAwait(false);
        if (begins)
        {
            await SetSweepAsync(connection, null).ConfigureAwait(false);
            await SetSweepAsync(connection, lastId).ConfigureAwait(false);
            List<long> roots = await connection.ListAsync(
                "SELECT DISTINCT root FROM opsync_trie_roots WHERE chain_id = $1",
                static r => StoreRules.Prefix(r.Hash(0)), chain).ConfigureAwait(false);
            await NeedAsync(connection, [.. roots]).ConfigureAwait(false);
        }
        await transaction.CommitAsync().ConfigureAwait(false);
        return begins;
    }

    /// <summary>Processes the next items of a sweep.</summary>
    /// <returns>The number of items deleted, and the highest ID still to visit; 0 at the end.</returns>
    public async Task<(int Deleted, long Left)> SweepAsync(NpgsqlConnection connection)
    {
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        (_, long? next) = await LockAsync(connection).ConfigureAwait(false);
        if (next is null || await HasRootsAsync(connection, isComplete: false).ConfigureAwait(false)) return (0, 0);

        List<TrieSweep.Item> items = await OlderAsync(connection, next.Value).ConfigureAwait(false);
        HashSet<long> needed =
        [
            .. await connection.ListAsync(
                "SELECT prefix FROM opsync_trie_needed WHERE chain_id = $1 AND prefix = ANY ($2)", static r => r.GetInt64(0),
                chain, items.Select(i => i.Prefix).ToArray()).ConfigureAwait(false),
        ];
        TrieSweep sweep = new(childrenOf, await HasRootsAsync(connection, isComplete: true).ConfigureAwait(false));
        foreach (TrieSweep.Item item in items) sweep.Visit(item, needed.Contains(item.Prefix));

        long[] dead = [.. sweep.Dead.Select(i => i.Id)];
        long[] met = [.. sweep.Visited];
        await connection.ExecuteAsync(
            $"DELETE FROM {_items} WHERE chain_id = $1 AND id = ANY ($2)", chain, dead).ConfigureAwait(false);
        await connection.ExecuteAsync(
            "DELETE FROM opsync_trie_needed WHERE chain_id = $1 AND prefix = ANY ($2)", chain, met).ConfigureAwait(false);
        await NeedAsync(connection, [.. sweep.Referenced]).ConfigureAwait(false);
        long left = items.Count == TrieSweep.StepLength ? items[^1].Id - 1 : 0;
        await SetSweepAsync(connection, left > 0 ? left : null).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        return (sweep.Dead.Count, left);
    }

    private Task<List<TrieSweep.Item>> OlderAsync(NpgsqlConnection connection, long next) => connection.ListAsync($"""
        SELECT id, prefix, kind, twin, CASE kind WHEN 0 THEN bytes ELSE '' END FROM {_items}
        WHERE chain_id = $1 AND id <= $2 ORDER BY id DESC LIMIT {TrieSweep.StepLength}
        """,
        static r => new TrieSweep.Item(
            r.GetInt64(0), r.GetInt64(1), (TrieItemKind)r.GetInt16(2), r.GetBoolean(3), r.Bytes(4)), chain, next);

    private async Task<(long LastId, long? SweepNext)> LockAsync(NpgsqlConnection connection) => (await connection.ListAsync(
        "SELECT last_id, sweep_next FROM opsync_tries WHERE chain_id = $1 FOR UPDATE",
        static r => (r.GetInt64(0), r.IsDBNull(1) ? (long?)null : r.GetInt64(1)), chain).ConfigureAwait(false))[0];

    private async Task<bool> HasRootsAsync(NpgsqlConnection connection, bool isComplete) => 0 < await CountAsync(
        connection, "opsync_trie_roots WHERE chain_id = $1 AND whole = $2", chain, isComplete).ConfigureAwait(false);

    private Task NeedAsync(NpgsqlConnection connection, long[] prefixes) => connection.ExecuteAsync(
        "INSERT INTO opsync_trie_needed (chain_id, prefix) SELECT $1, unnest($2) ON CONFLICT DO NOTHING", chain, prefixes);

    /// <summary>
    /// Stores the sweep position. Null ends the sweep and discards its marks, because it is complete or the roots have changed.
    /// </summary>
    private async Task SetSweepAsync(NpgsqlConnection connection, long? next)
    {
        string position = next is { } id ? id.ToString(CultureInfo.InvariantCulture) : "NULL";
        await connection.ExecuteAsync(
            $"UPDATE opsync_tries SET sweep_next = {position} WHERE chain_id = $1", chain).ConfigureAwait(false);
        if (next is not null) return;
        await connection.ExecuteAsync("DELETE FROM opsync_trie_needed WHERE chain_id = $1", chain).ConfigureAwait(false);
    }

    private static string TableOf(ulong chainId) => $"opsync_trie_items_{chainId.ToString(CultureInfo.InvariantCulture)}";

    private static async Task<long> CountAsync(NpgsqlConnection connection, string rows, params object[] parameters) =>
        (long)(await connection.ScalarAsync($"SELECT count(*) FROM {rows}", parameters).ConfigureAwait(false))!;
}
