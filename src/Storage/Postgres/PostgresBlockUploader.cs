using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>Inserts blocks into <c>opsync_blocks</c>, in a transaction that has locked their heights.</summary>
/// <remarks>
/// No timeout ends a session that waits for the data of a <c>COPY</c>, so a process that froze during one would keep its locks.
/// The values of a prepared statement arrive in its first message, during which the session still counts as idle.
/// </remarks>
internal static class PostgresBlockUploader
{
    public const string Columns = "chain_id, number, timestamp, hash, parent, signature, header, wire";

    /// <summary>Payload bytes after which a statement is sent. The server copies a statement's values several times.</summary>
    private const int StatementBytes = 1 << 20;

    /// <summary>In the select list, the arrays are read in step. In a <c>FROM</c> clause, they would be copied first.</summary>
    private const string Insert = $"""
        INSERT INTO opsync_blocks ({Columns})
        SELECT $1, unnest($2), unnest($3), unnest($4), unnest($5), unnest($6), unnest($7), unnest($8)
        ON CONFLICT DO NOTHING RETURNING number, hash
        """;

    /// <remarks>The driver reads the payloads from their pooled buffers, which must stay valid until the task ends.</remarks>
    /// <returns>The blocks that were not stored before.</returns>
    public static async Task<HashSet<BlockId>> InsertAsync(
        NpgsqlConnection connection, long chain, IReadOnlyList<StoredBlock> blocks)
    {
        HashSet<BlockId> inserted = [];
        if (blocks.Count == 0) return inserted;

        // A custom plan contains copies of the payloads. An insert's generic plan locks only the partitions that get rows.
        await connection.ExecuteAsync("SET LOCAL plan_cache_mode = force_generic_plan").ConfigureAwait(false);
        foreach (List<StoredBlock> part in Split(blocks))
        {
            await using NpgsqlCommand command = connection.Command(
                Insert, chain, Column(part, static b => (long)b.Number), Column(part, static b => unchecked((long)b.Timestamp)),
                Column(part, static b => b.Hash.ToArray()), Column(part, static b => b.ParentHash.ToArray()),
                Column(part, static b => b.Signature), Column(part, static b => b.Header), Column(part, static b => b.Wire));
            await command.PrepareAsync().ConfigureAwait(false);
            await using NpgsqlDataReader reader = await command.ExecuteReaderAsync().ConfigureAwait(false);
            inserted.UnionWith(await reader.ListAsync(static r => r.Block(0)).ConfigureAwait(false));
        }

        await connection.ExecuteAsync("SET LOCAL plan_cache_mode = force_custom_plan").ConfigureAwait(false);
        return inserted;
    }

    private static IEnumerable<List<StoredBlock>> Split(IReadOnlyList<StoredBlock> blocks)
    {
        List<StoredBlock> part = [];
        long bytes = 0;
        foreach (StoredBlock block in blocks)
        {
            part.Add(block);
            bytes += block.Wire.Length;
            if (bytes < StatementBytes) continue;
            yield return part;
            part = [];
            bytes = 0;
        }

        if (part.Count > 0) yield return part;
    }

    private static T[] Column<T>(List<StoredBlock> blocks, Func<StoredBlock, T> value) => [.. blocks.Select(value)];
}
