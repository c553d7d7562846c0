using System.Data;
using Npgsql;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>Reads a page of canonical blocks, and copies each payload from the socket straight into its buffer.</summary>
internal static class PostgresPageQuery
{
    /// <summary>Selects the blocks of chain $1 at the heights $2 to $3, with at least rank $4, that fit in $5 bytes.</summary>
    /// <remarks>
    /// The index has each block's length, so only the blocks that fit are read. <c>OFFSET 0</c> forces one lookup per block. With
    /// a plain join, the server expects one row until it has analyzed a backfill, and scans all heights for each block.
    /// </remarks>
    internal const string Sql = """
        SELECT p.number, p.hash, b.parent, b.timestamp, b.signature, octet_length(b.wire), b.wire FROM (
          SELECT number, hash, row_number() OVER w AS nth, sum(length) OVER w AS bytes FROM opsync_canonical
          WHERE chain_id = $1 AND number BETWEEN $2 AND $3 AND rank >= $4 WINDOW w AS (ORDER BY number)) p,
        LATERAL (
          SELECT parent, timestamp, signature, wire FROM opsync_blocks
          WHERE chain_id = $1 AND number BETWEEN $2 AND $3 AND number = p.number AND hash = p.hash OFFSET 0) b
        WHERE p.number - p.nth = $2 - 1 AND (p.nth = 1 OR p.bytes <= $5)
        ORDER BY p.number
        """;

    /// <param name="buffers">Provides the memory of the payloads; null to allocate it.</param>
    public static async Task<List<StoredBlock>> ReadAsync(
        NpgsqlConnection connection, long chain, BlockRange range, TrustRank rankMin, long bytesMax, BlockBufferScope? buffers)
    {
        await using NpgsqlCommand command =
            connection.Command(Sql, chain, (long)range.First, (long)range.Last, (short)rankMin, bytesMax);
        await using NpgsqlDataReader row =
            await command.ExecuteReaderAsync(CommandBehavior.SequentialAccess).ConfigureAwait(false);
        List<StoredBlock> blocks = [];
        long bytes = 0;
        while (await row.ReadAsync().ConfigureAwait(false))
        {
            // Any column may not have arrived yet, so each is awaited.
            long number = await row.GetFieldValueAsync<long>(0).ConfigureAwait(false);
            Hash32 hash = new(await row.GetFieldValueAsync<byte[]>(1).ConfigureAwait(false));
            Hash32 parent = new(await row.GetFieldValueAsync<byte[]>(2).ConfigureAwait(false));
            long timestamp = await row.GetFieldValueAsync<long>(3).ConfigureAwait(false);
            byte[]? signature = await row.IsDBNullAsync(4).ConfigureAwait(false)
                ? null : await row.GetFieldValueAsync<byte[]>(4).ConfigureAwait(false);
            int length = await row.GetFieldValueAsync<int>(5).ConfigureAwait(false);

            // A block that was stored twice with different framings may be longer than its indexed length.
            bytes += length;
            if (blocks is [.., var below] && (bytes > bytesMax || parent != below.Hash)) break;
            Memory<byte> wire = buffers?.Take(length) ?? GC.AllocateUninitializedArray<byte>(length);
            await using Stream column = await row.GetStreamAsync(6).ConfigureAwait(false);
            await column.ReadExactlyAsync(wire).ConfigureAwait(false);
            blocks.Add(new StoredBlock((ulong)number, hash, parent, unchecked((ulong)timestamp), wire, signature));
        }

        return blocks;
    }
}
