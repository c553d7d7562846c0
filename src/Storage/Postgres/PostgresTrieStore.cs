using System.Diagnostics;
using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>
/// The state tries of one chain in PostgreSQL. Opened through <see cref="PostgresDatabase"/>, whose connections it uses.
/// </summary>
/// <remarks>
/// Thread-safe. Writes to a chain's tries are serialized across processes. If the connection breaks, the call is retried from the
/// start, and anything that it had committed counts as already stored.
/// </remarks>
public sealed class PostgresTrieStore : PostgresStore, ITrieStore
{
    private readonly PostgresTrieWriter _writer;
    private readonly long _chain;

    private PostgresTrieStore(PostgresDatabase database, long chain, Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf)
        : base(database, unchecked((ulong)chain))
    {
        _writer = new PostgresTrieWriter(chain, childrenOf);
        _chain = chain;
    }

    public async ValueTask<IReadOnlyList<byte[]?>> GetAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken)
    {
        Dictionary<Hash32, byte[]> found = await FindAsync(
            hashes, "bytes", static r => r.Bytes(1), cancellationToken).ConfigureAwait(false);
        return [.. hashes.Select(found.GetValueOrDefault)];
    }

    public async ValueTask<IReadOnlyList<bool>> HasAsync(IReadOnlyList<Hash32> hashes, CancellationToken cancellationToken)
    {
        Dictionary<Hash32, bool> found = await FindAsync(
            hashes, "true", _ => true, cancellationToken).ConfigureAwait(false);
        return [.. hashes.Select(found.ContainsKey)];
    }

    /// <exception cref="ArgumentException">An item is malformed, or there are more than 4,096.</exception>
    /// <exception cref="StoreFullException">The server's disk is full; nothing of the group was stored.</exception>
    /// <exception cref="StoreUnavailableException">The server cannot be reached; the group may have been stored or
    /// not.</exception>
    public async ValueTask AppendAsync(IReadOnlyList<TrieItem> items, CancellationToken cancellationToken)
    {
        TrieRules.Validate(items);
        if (items.Count == 0) return;
        long started = Stopwatch.GetTimestamp();
        await WriteAsync(c => _writer.AppendAsync(c, items), cancellationToken).ConfigureAwait(false);
        StorageMetrics.CommitDuration.Record(Stopwatch.GetElapsedTime(started).TotalSeconds);
    }

    public ValueTask WantRootAsync(StateRoot root, CancellationToken cancellationToken) =>
        SetRootAsync(root, isComplete: false, cancellationToken);

    public ValueTask AddRootAsync(StateRoot root, CancellationToken cancellationToken) =>
        SetRootAsync(root, isComplete: true, cancellationToken);

    public ValueTask<IReadOnlyList<StateRoot>> GetWantedRootsAsync(CancellationToken cancellationToken) =>
        ReadRootsAsync(isComplete: false, cancellationToken);

    public ValueTask<IReadOnlyList<StateRoot>> GetRootsAsync(CancellationToken cancellationToken) =>
        ReadRootsAsync(isComplete: true, cancellationToken);

    /// <remarks>Visits every item once, about 2,000 per commit.</remarks>
    public async ValueTask<long> PruneAsync(
        IReadOnlyList<Hash32> roots, Action<double> progress, CancellationToken cancellationToken)
    {
        TrieRules.ValidateHashes(roots);
        byte[][] forget = [.. roots.Select(r => r.ToArray())];
        await WriteAsync(c => _writer.BeginSweepAsync(c, forget), cancellationToken).ConfigureAwait(false);
        return await TrieSweep.RunAsync(
            () => new(WriteAsync(_writer.SweepAsync, cancellationToken)), progress).ConfigureAwait(false);
    }

    internal static async Task<PostgresTrieStore> OpenAsync(
        PostgresDatabase database, ChainIdentity chain, Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf,
        CancellationToken cancellationToken)
    {
        await database.RunAsync(
            database.StateGate,
            async connection =>
            {
                await PostgresPartitions.BindAsync(connection, chain, database.PageLength, database.OnWarning)
                    .ConfigureAwait(false);
                return await PostgresTrieWriter.CreateTablesAsync(connection, chain, database.OnWarning).ConfigureAwait(false);
            },
            cancellationToken).ConfigureAwait(false);
        return new PostgresTrieStore(database, unchecked((long)chain.ChainId), childrenOf);
    }

    private async Task<Dictionary<Hash32, T>> FindAsync<T>(
        IReadOnlyList<Hash32> hashes, string column, Func<NpgsqlDataReader, T> read,
        CancellationToken cancellationToken)
    {
        TrieRules.ValidateHashes(hashes);
        HashSet<Hash32> wanted = [.. hashes];
        long[] prefixes = [.. wanted.Select(StoreRules.Prefix)];
        return await ReadAsync(async connection =>
        {
            List<(Hash32 Hash, T Value)> found = await connection.ListAsync(
                $"SELECT hash, {column} FROM opsync_trie_items WHERE chain_id = $1 AND prefix = ANY ($2)",
                r => (r.Hash(0), read(r)), _chain, prefixes).ConfigureAwait(false);
            return found.Where(f => wanted.Contains(f.Hash)).ToDictionary();
        }, cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask<IReadOnlyList<StateRoot>> ReadRootsAsync(bool isComplete, CancellationToken cancellationToken) =>
        await ListAsync(
            "SELECT number, block, root FROM opsync_trie_roots WHERE chain_id = $1 AND whole = $2 ORDER BY number, block",
            static r => new StateRoot(r.Block(0), r.Hash(2)), cancellationToken, _chain, isComplete).ConfigureAwait(false);

    private async ValueTask SetRootAsync(StateRoot root, bool isComplete, CancellationToken cancellationToken)
    {
        TrieRules.Validate(root);
        await WriteAsync(c => _writer.SetRootAsync(c, root, isComplete), cancellationToken).ConfigureAwait(false);
    }
}
