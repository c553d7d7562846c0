using System.Data;
using Npgsql;
using OpSync.Codec.Primitives;

namespace OpSync.Storage.Postgres;

/// <summary>Maintains a chain's contiguous runs in <c>opsync_runs</c>, so that queries need not scan its rows.</summary>
/// <remarks>
/// Triggers record changed heights in <c>opsync_changes</c>, whichever version of OpSync made the change. A query reads the
/// stored runs and rescans only the changed heights. When there are many, the runs are updated and exactly the change records
/// that were read are deleted. This happens in one snapshot, so a concurrent change keeps its record.
///
/// The heights to rescan must be parameters, or the server would lock every partition. Changes are nearly always close to the
/// previous ones, so a query reads the rows of those heights in the same statement, and needs more only if others have changed.
/// It joins these few rows itself, because the server takes several times longer to plan a scan for runs than to execute it.
/// </remarks>
internal sealed class PostgresRuns(long chain, PostgresPartitions partitions)
{
    /// <summary>Maximum number of changed heights that a query rescans inline. That takes less than 1 ms.</summary>
    private const int InlineHeightsMax = 256;

    /// <summary>Maximum number of change records that a query processes inline.</summary>
    private const int InlineChangesMax = 512;

    /// <summary>Maximum heights updated per transaction. That takes a fraction of a second.</summary>
    private const int BatchHeightsMax = 65_536;

    /// <summary>Spans that are read by one batch.</summary>
    private const int SpansMax = 64;

    /// <summary>Heights on each side of a change in which the next ones are expected.</summary>
    private const int Margin = 32;

    /// <summary>Maximum number of spans in which changes are expected, such as those around the three heads.</summary>
    private const int ExpectedSpansMax = 4;

    /// <summary>Selects the stored runs of chain $1 that overlap the heights $2 to $3.</summary>
    private const string SelectStored = """
        SELECT first, last, rank, blocks, last_hash, first_parent FROM opsync_runs
        WHERE chain_id = $1 AND first <= $3 AND last >= $2
          AND first >= coalesce((SELECT max(first) FROM opsync_runs WHERE chain_id = $1 AND first <= $2), $2)
        """;

    /// <summary>Computes the runs of chain $1 from its rows at the heights $2 to $3.</summary>
    /// <remarks>
    /// The inner query finds the first row of each run, with the end of the previous run, and the last row. Blocks are counted
    /// per height only if some height has several.
    /// </remarks>
    private const string SelectScanned = """
        SELECT first, last, rank, blocks, last_hash, first_parent FROM (
          SELECT number AS first, rank, blocks, parent AS first_parent, starts,
            CASE WHEN ends THEN number ELSE lead(CASE WHEN starts THEN before ELSE number END) OVER e END AS last,
            CASE WHEN ends THEN hash ELSE lead(CASE WHEN starts THEN before_hash ELSE hash END) OVER e END AS last_hash
          FROM (
            SELECT number, hash, parent, rank, blocks, lag(number) OVER w AS before, lag(hash) OVER w AS before_hash,
              lag(number) OVER w IS DISTINCT FROM number - 1 OR lag(hash) OVER w <> parent
                OR lag(rank) OVER w <> rank OR lag(blocks) OVER w <> blocks AS starts,
              lead(number) OVER w IS NULL AS ends
            FROM (
              SELECT number, hash, parent, rank, CASE
                WHEN (SELECT count(*) FROM opsync_blocks WHERE chain_id = $1 AND number BETWEEN $2 AND $3)
                  = (SELECT count(*) FROM opsync_canonical WHERE chain_id = $1 AND number BETWEEN $2 AND $3) THEN 1
                ELSE (SELECT count(*)::integer FROM opsync_blocks b
                  WHERE b.chain_id = $1 AND b.number = c.number AND b.number BETWEEN $2 AND $3) END AS blocks
              FROM opsync_canonical c WHERE chain_id = $1 AND number BETWEEN $2 AND $3 ORDER BY number OFFSET 0) heights
            WINDOW w AS (ORDER BY number)) links
          WHERE starts OR ends WINDOW e AS (ORDER BY number)) edges
        WHERE starts
        """;

    private volatile BlockRange[] _expected = [];

    /// <summary>Reads a run from the first six columns of a row.</summary>
    public static StoredRun ReadRun(NpgsqlDataReader row) =>
        new(ReadRange(row), (TrustRank)row.GetInt16(2), row.GetInt32(3), row.Hash(4), row.Hash(5));

    /// <summary>Returns the runs in a range, ascending and clipped to it.</summary>
    /// <param name="readAllChanges">True to rescan all changes, because the runs cannot be stored.</param>
    /// <param name="countsBlocks">False if the caller ignores <see cref="StoredRun.Blocks"/>, which may then be too low.</param>
    /// <returns>Null if so much has changed that <see cref="StoreAsync"/> must be called first.</returns>
    public async Task<IReadOnlyList<StoredRun>?> GetAsync(
        NpgsqlConnection connection, BlockRange part, bool readAllChanges, bool countsBlocks)
    {
        if (await TryGetInOneStatementAsync(connection, part, countsBlocks).ConfigureAwait(false) is { } found) return found;

        await using NpgsqlTransaction transaction =
            await connection.BeginTransactionAsync(IsolationLevel.RepeatableRead).ConfigureAwait(false);
        Remembered known = await ReadAsync(connection, part).ConfigureAwait(false);
        if (!readAllChanges && (known.ChangeCount > InlineChangesMax || !known.Changes.IsWithin(InlineHeightsMax))) return null;
        RunMap runs = new(known.Runs);
        while (await RenewAsync(connection, runs, known.Changes).ConfigureAwait(false) is { Length: > 0 })
        {
        }

        await transaction.CommitAsync().ConfigureAwait(false);
        return runs.Clip(part, known.Ends);
    }

    /// <summary>Updates the stored runs of a range, or only of its lowest heights if much has changed.</summary>
    /// <returns>False if the server is not writable: it is a standby, or its disk is full.</returns>
    public async Task<bool> StoreAsync(NpgsqlConnection connection, BlockRange part)
    {
        try
        {
            await using NpgsqlTransaction transaction =
                await connection.BeginTransactionAsync(IsolationLevel.RepeatableRead).ConfigureAwait(false);

            // The chain's writers wait for this lock, so a frozen process must lose it as soon as a frozen writer would.
            await connection.ExecuteAsync("""
                SELECT set_config('idle_in_transaction_session_timeout', '5s', true)
                FROM opsync_chains WHERE chain_id = $1 FOR NO KEY UPDATE
                """, chain).ConfigureAwait(false);
            Remembered known = await ReadAsync(connection, part).ConfigureAwait(false);
            RunMap runs = new([.. known.Runs]);
            BlockRange[] renewed = await RenewAsync(connection, runs, known.Changes).ConfigureAwait(false);
            if (renewed.Length == 0) return true;
            await WriteAsync(connection, part, known.Runs, runs.Runs, known.Changes.Remaining, renewed).ConfigureAwait(false);
            await transaction.CommitAsync().ConfigureAwait(false);
            return true;
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.SerializationFailure)
        {
            return true;   // another process has done it
        }
        catch (PostgresException e) when (PostgresFaults.IsUnwritable(e))
        {
            return false;
        }
    }

    /// <summary>Returns null if heights outside the expected spans have changed, or if it is time to store the runs.</summary>
    private async Task<IReadOnlyList<StoredRun>?> TryGetInOneStatementAsync(
        NpgsqlConnection connection, BlockRange part, bool countsBlocks)
    {
        const int changeRows = -1;
        const int storedRows = -2;
        const int endRows = -3;
        const int countRows = -4;
        BlockRange[] spans = [.. new ChangedSpans(_expected, part, gapMax: 0).Take(ulong.MaxValue, ExpectedSpansMax)];
        BlockRange[] windows = Array.ConvertAll(spans, WindowOf);

        // All rows have the columns of a run. The last column is one of the constants, or the index of a window. Change records
        // are grouped by 64 heights, with their count as the number of blocks.
        string sql = $"""
            SELECT *, {storedRows} FROM ({SelectStored}) stored
            UNION ALL SELECT min(first), max(last), 0::smallint, count(*)::integer, NULL, NULL, {changeRows}
              FROM opsync_changes WHERE chain_id = $1 GROUP BY first >> 6
            UNION ALL SELECT number, number, rank, 1, hash, parent, {endRows}
              FROM opsync_canonical WHERE chain_id = $1 AND number IN ($4, $5)
            {string.Join('\n', Enumerable.Range(0, windows.Length).Select(SelectWindow))}
            """;
        IEnumerable<object> bounds = ((BlockRange[])[WindowOf(part), part, .. windows])
            .SelectMany(static r => (object[])[(long)r.First, (long)r.Last]);
        List<(int Kind, StoredRun Run)> rows = await connection.ListAsync(
            sql, static r => (r.GetInt32(6), r.IsDBNull(4) ? ReadCount(r) : ReadRun(r)), [chain, .. bounds])
            .ConfigureAwait(false);
        ILookup<int, StoredRun> byKind =
            rows.OrderBy(static r => r.Run.Range.First).ToLookup(static r => r.Kind, static r => r.Run);

        BlockRange[] changes = [.. byKind[changeRows].Select(static r => r.Range)];
        if (changes.Length > 0) _expected = ExpectAround(changes);
        ChangedSpans changed = new(changes, part);
        int changeCount = byKind[changeRows].Where(r => r.Range.Overlaps(part)).Sum(static r => r.Blocks);
        if (changeCount > InlineChangesMax || !changed.IsWithin(InlineHeightsMax)) return null;
        bool areRescanned = changed.Take(InlineHeightsMax, InlineHeightsMax)
            .TrueForAll(c => Array.Exists(spans, s => s.Contains(c.First) && s.Contains(c.Last)));
        if (!areRescanned) return null;

        Dictionary<BlockRange, int> counts = [];
        foreach (StoredRun height in byKind[countRows]) counts[height.Range] = height.Blocks;
        RunMap runs = new([.. byKind[storedRows]]);
        foreach ((int index, BlockRange window) in windows.Index())
        {
            runs.Replace(window, [.. byKind[index].Select(r => r with { Blocks = counts.GetValueOrDefault(r.Range, 1) })]);
        }

        return runs.Clip(part, byKind[endRows].ToDictionary(static r => r.Range.First, static r => (r.LastHash, r.FirstParent)));

        string SelectWindow(int index)
        {
            string heights = $"chain_id = $1 AND number BETWEEN ${6 + (2 * index)} AND ${7 + (2 * index)}";
            string links =
                $"UNION ALL SELECT number, number, rank, 1, hash, parent, {index} FROM opsync_canonical WHERE {heights}";
            if (!countsBlocks) return links;
            return $"""
                {links}
                UNION ALL SELECT number, number, 0::smallint, count(*)::integer, NULL, NULL, {countRows}
                  FROM opsync_blocks WHERE {heights} GROUP BY number HAVING count(*) > 1
                """;
        }

        static StoredRun ReadCount(NpgsqlDataReader row) => new(ReadRange(row), default, row.GetInt32(3), default, default);
    }

    /// <summary>Returns the highest short spans around changes, ascending.</summary>
    private static BlockRange[] ExpectAround(BlockRange[] changes)
    {
        IEnumerable<BlockRange> widened = changes.Select(
            static c => new BlockRange(c.First - Math.Min(c.First, Margin), Math.Min(c.Last + Margin, long.MaxValue)));
        List<BlockRange> spans = new ChangedSpans(widened, new BlockRange(0, long.MaxValue)).Take(ulong.MaxValue, int.MaxValue);
        return [.. spans.Where(static s => s.Count <= InlineHeightsMax + (2 * Margin)).TakeLast(ExpectedSpansMax)];
    }

    /// <summary>Reads the stored runs and change records of a range, extended by one height on each side.</summary>
    private async Task<Remembered> ReadAsync(NpgsqlConnection connection, BlockRange part)
    {
        BlockRange window = WindowOf(part);
        await using NpgsqlBatch batch = new(connection);
        batch.Add(
            "SELECT first, last FROM opsync_changes WHERE chain_id = $1 AND last >= $2 AND first <= $3 ORDER BY first",
            chain, (long)part.First, (long)part.Last);
        batch.Add($"{SelectStored} ORDER BY first", chain, (long)window.First, (long)window.Last);
        batch.Add(
            "SELECT number, hash, parent FROM opsync_canonical WHERE chain_id = $1 AND number IN ($2, $3)",
            chain, (long)part.First, (long)part.Last);
        await using NpgsqlDataReader reader = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        List<BlockRange> changeRows = await reader.ListAsync(ReadRange).ConfigureAwait(false);
        List<StoredRun> runs = await reader.ListAsync(ReadRun).ConfigureAwait(false);
        Dictionary<ulong, (Hash32 Hash, Hash32 Parent)> ends = (await reader.ListAsync(
            static r => (r.UInt64(0), (r.Hash(1), r.Hash(2)))).ConfigureAwait(false)).ToDictionary();
        return new Remembered(runs, new ChangedSpans(changeRows, part), changeRows.Count, ends);
    }

    /// <summary>Reads the rows of the lowest changed heights.</summary>
    /// <returns>These heights; none if nothing has changed.</returns>
    private async Task<BlockRange[]> RenewAsync(NpgsqlConnection connection, RunMap runs, ChangedSpans changes)
    {
        BlockRange[] windows = [.. changes.Take(BatchHeightsMax, SpansMax).Select(WindowOf)];
        if (windows.Length == 0) return windows;

        await using NpgsqlBatch batch = new(connection);
        foreach (BlockRange window in windows)
        {
            batch.Add($"{SelectScanned} ORDER BY first", chain, (long)window.First, (long)window.Last);
        }

        await using NpgsqlDataReader reader = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        foreach (BlockRange window in windows) runs.Replace(window, await reader.ListAsync(ReadRun).ConfigureAwait(false));
        return windows;
    }

    private static BlockRange ReadRange(NpgsqlDataReader row) => new(row.UInt64(0), row.UInt64(1));

    private async Task WriteAsync(
        NpgsqlConnection connection, BlockRange part, IReadOnlyList<StoredRun> known, IReadOnlyList<StoredRun> runs,
        IReadOnlyList<BlockRange> left, IReadOnlyList<BlockRange> renewed)
    {
        StoredRun[] changed = [.. runs.Except(known)];
        long[] gone = [.. known.Select(r => (long)r.Range.First).Except(runs.Select(r => (long)r.Range.First))];
        await using NpgsqlBatch batch = new(connection);

        // If a crash loses this transaction, it loses all of it, and the change records remain.
        batch.Add("SET LOCAL synchronous_commit = off");
        batch.Add("UPDATE opsync_chains SET runs_version = runs_version + 1 WHERE chain_id = $1", chain);
        batch.Add("DELETE FROM opsync_runs WHERE chain_id = $1 AND first = ANY ($2)", chain, gone);
        batch.Add("""
            INSERT INTO opsync_runs (chain_id, first, last, rank, blocks, last_hash, first_parent)
            SELECT $1, n.* FROM unnest($2, $3, $4, $5, $6, $7) AS n (first, last, rank, blocks, last_hash, first_parent)
            ON CONFLICT (chain_id, first) DO UPDATE SET last = excluded.last, rank = excluded.rank,
              blocks = excluded.blocks, last_hash = excluded.last_hash, first_parent = excluded.first_parent
            """,
            chain, changed.Select(r => (long)r.Range.First).ToArray(), changed.Select(r => (long)r.Range.Last).ToArray(),
            changed.Select(r => (short)r.Rank).ToArray(), changed.Select(r => r.Blocks).ToArray(),
            changed.Select(r => r.LastHash.ToArray()).ToArray(), changed.Select(r => r.FirstParent.ToArray()).ToArray());

        // The snapshot contains exactly the change records that were read.
        batch.Add(
            "DELETE FROM opsync_changes WHERE chain_id = $1 AND last >= $2 AND first <= $3", chain, (long)part.First,
            (long)part.Last);
        batch.Add(
            "INSERT INTO opsync_changes (chain_id, first, last) SELECT $1, n.* FROM unnest($2, $3) AS n (first, last)",
            chain, left.Select(s => (long)s.First).ToArray(), left.Select(s => (long)s.Last).ToArray());
        partitions.UpdateSizes(batch, renewed);
        await batch.ExecuteNonQueryAsync().ConfigureAwait(false);
    }

    /// <summary>A span with one height on either side, to see how it links to them.</summary>
    private static BlockRange WindowOf(BlockRange span) =>
        new(span.First == 0 ? 0 : span.First - 1, Math.Min(span.Last + 1, long.MaxValue));

    /// <param name="ChangeCount">Number of change records.</param>
    /// <param name="Ends">The rows at both ends of the range, if they exist.</param>
    private readonly record struct Remembered(
        List<StoredRun> Runs, ChangedSpans Changes, int ChangeCount,
        IReadOnlyDictionary<ulong, (Hash32 Hash, Hash32 Parent)> Ends);
}
