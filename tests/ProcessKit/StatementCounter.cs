using System.Text.RegularExpressions;
using Npgsql;

namespace OpSync.ProcessKit;

/// <summary>Counts the top-level SQL statements of a PostgreSQL server that has loaded <c>pg_stat_statements</c>.</summary>
internal sealed partial class StatementCounter(string database) : IAsyncDisposable
{
    private readonly NpgsqlDataSource _source = NpgsqlDataSource.Create($"{database};GSS Encryption Mode=Disable");

    /// <summary>Starts a new count.</summary>
    public async Task ResetAsync()
    {
        await using NpgsqlCommand reset = _source.CreateCommand(
            "CREATE EXTENSION IF NOT EXISTS pg_stat_statements; SELECT pg_stat_statements_reset()");
        await reset.ExecuteNonQueryAsync();
    }

    /// <summary>Returns each statement since the reset, on one line, the most frequent first.</summary>
    public async Task<List<(string Sql, long Calls)>> ReadAsync()
    {
        await using NpgsqlCommand select = _source.CreateCommand(
            "SELECT query, calls FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%'");
        await using NpgsqlDataReader reader = await select.ExecuteReaderAsync();
        List<(string Sql, long Calls)> statements = [];
        while (await reader.ReadAsync()) statements.Add((Spaces().Replace(reader.GetString(0), " "), reader.GetInt64(1)));
        return [.. statements.OrderByDescending(static s => s.Calls)];
    }

    public ValueTask DisposeAsync() => _source.DisposeAsync();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
