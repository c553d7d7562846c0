using Npgsql;
using OpSync.Codec.Primitives;

namespace OpSync.Storage.Postgres;

/// <summary>Statements, whose parameters are $1, $2 and so on, and the values of their rows.</summary>
internal static class PostgresSql
{
    /// <returns>Rows changed.</returns>
    public static async Task<int> ExecuteAsync(this NpgsqlConnection connection, string sql, params object[] parameters)
    {
        await using NpgsqlCommand command = connection.Command(sql, parameters);
        return await command.ExecuteNonQueryAsync().ConfigureAwait(false);
    }

    /// <returns>First column of the first row.</returns>
    public static async Task<object?> ScalarAsync(this NpgsqlConnection connection, string sql, params object[] parameters)
    {
        await using NpgsqlCommand command = connection.Command(sql, parameters);
        return await command.ExecuteScalarAsync().ConfigureAwait(false);
    }

    /// <returns>All rows.</returns>
    public static async Task<List<T>> ListAsync<T>(
        this NpgsqlConnection connection, string sql, Func<NpgsqlDataReader, T> read, params object[] parameters)
    {
        await using NpgsqlCommand command = connection.Command(sql, parameters);
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync().ConfigureAwait(false);
        return await reader.ListAsync(read).ConfigureAwait(false);
    }

    /// <summary>Reads the rows of one statement of a batch, then advances to the next statement.</summary>
    public static async Task<List<T>> ListAsync<T>(this NpgsqlDataReader reader, Func<NpgsqlDataReader, T> read)
    {
        List<T> rows = [];
        while (await reader.ReadAsync().ConfigureAwait(false)) rows.Add(read(reader));
        await reader.NextResultAsync().ConfigureAwait(false);
        return rows;
    }

    public static NpgsqlCommand Command(this NpgsqlConnection connection, string sql, params object[] parameters)
    {
        NpgsqlCommand command = new(sql, connection);
        foreach (object value in parameters) command.Parameters.Add(new NpgsqlParameter { Value = value });
        return command;
    }

    public static void Add(this NpgsqlBatch batch, string sql, params object[] parameters)
    {
        NpgsqlBatchCommand command = new(sql);
        foreach (object value in parameters) command.Parameters.Add(new NpgsqlParameter { Value = value });
        batch.BatchCommands.Add(command);
    }

    public static ulong UInt64(this NpgsqlDataReader row, int column) => unchecked((ulong)row.GetInt64(column));

    public static byte[] Bytes(this NpgsqlDataReader row, int column) => row.GetFieldValue<byte[]>(column);

    public static Hash32 Hash(this NpgsqlDataReader row, int column) => new(row.Bytes(column));

    /// <summary>Reads a block's number and hash from two adjacent columns.</summary>
    public static BlockId Block(this NpgsqlDataReader row, int column) => new(row.UInt64(column), row.Hash(column + 1));
}
