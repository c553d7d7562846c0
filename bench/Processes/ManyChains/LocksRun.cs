using System.Diagnostics;
using Npgsql;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.ManyChains;

/// <summary>Counts the locks of the statement that records a partition's size, on the first day and in an old database.</summary>
/// <remarks>All other statements name their heights, so the server locks only those partitions.</remarks>
internal static class LocksRun
{
    /// <summary>Heights per partition, as in a new store.</summary>
    private const long PageLength = 65_536;

    private const long BlocksPerDay = 43_200;

    /// <param name="programs">The <c>opsync</c> executables, the oldest first. Each migrates the same two databases.</param>
    public static async Task RunAsync(int chains, int days, string[] programs)
    {
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        string young = await postgres.CreateDatabaseAsync();
        string old = await postgres.CreateDatabaseAsync();
        long pages = Math.Max(1, days * BlocksPerDay / PageLength);
        PrintLine($"Locks with {chains} chains:\n");
        PrintLine($"| Program | First day | Day {days}, with {pages} partitions per chain |");
        PrintLine($"|---|---|---|");
        foreach ((int index, string program) in programs.Index())
        {
            long first = await CountAsync(program, young, index == 0 ? chains : 0, pages: 1);
            PrintLine($"| {program} | {first} | {await CountAsync(program, old, index == 0 ? chains : 0, pages)} |");
        }
    }

    private static async Task<long> CountAsync(string program, string database, int newChains, long pages)
    {
        ProcessTextOutput migration = await Process.RunAndCaptureTextAsync(program, ["migrate", "--postgres", database]);
        if (migration.ExitStatus.ExitCode != 0)
            throw new IOException($"{program} failed to migrate the database: {migration.StandardError}");

        await using NpgsqlConnection connection = new($"{database};GSS Encryption Mode=Disable;Pooling=false");
        await connection.OpenAsync();
        for (int chain = 1; chain <= newChains; chain++) await AddChainAsync(connection, chain, pages);

        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
        await ExecuteAsync(connection, "UPDATE opsync_pages SET bytes = 0 WHERE chain_id = 1 AND page = 0");
        return (long)(await ExecuteAsync(connection, "SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid()"))!;
    }

    /// <summary>Creates the empty partitions of the canonical index. The statement does not use those of the blocks.</summary>
    private static async Task AddChainAsync(NpgsqlConnection connection, int chain, long pages)
    {
        string table = $"opsync_canonical_{chain}";
        await ExecuteAsync(connection, $"""
            INSERT INTO opsync_chains (chain_id, genesis_hash, page_length) VALUES ({chain}, '', {PageLength});
            INSERT INTO opsync_pages (chain_id, page) SELECT {chain}, generate_series(0, {pages - 1});
            CREATE TABLE {table} PARTITION OF opsync_canonical FOR VALUES IN ({chain}) PARTITION BY RANGE (number)
            """);
        for (long page = 0; page < pages; page++)
        {
            string bounds = $"FROM ({page * PageLength}) TO ({(page + 1) * PageLength})";
            await ExecuteAsync(connection, $"CREATE TABLE {table}_{page} PARTITION OF {table} FOR VALUES {bounds}");
        }
    }

    private static async Task<object?> ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using NpgsqlCommand command = new(sql, connection);
        return await command.ExecuteScalarAsync();
    }
}
