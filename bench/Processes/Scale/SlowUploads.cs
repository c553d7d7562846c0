using Npgsql;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Delays each statement that uploads blocks, which has about 1 MiB, with a trigger in the database.</summary>
internal sealed class SlowUploads(string database)
{
    /// <summary>A single block is inserted under the chain lock, where a delay would stop all writers.</summary>
    private const string CreateTrigger = """
        CREATE SEQUENCE bench_uploads;
        CREATE FUNCTION bench_delay() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN
          IF NOT EXISTS (
            SELECT FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory'
              AND classid = 'opsync_chains'::regclass::oid)
          THEN
            PERFORM nextval('bench_uploads'), pg_sleep(TG_ARGV[0]::float / 1000);
          END IF;
          RETURN NULL;
        END $$;
        CREATE TRIGGER bench_delay AFTER INSERT ON opsync_blocks FOR EACH STATEMENT EXECUTE FUNCTION bench_delay
        """;

    public static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(ScaleComparison.Setting("BENCH_UPLOAD_MILLISECONDS", 200));

    public Task BeginAsync() => ExecuteAsync($"{CreateTrigger}({(int)Delay.TotalMilliseconds})");

    /// <returns>The sum of the delays.</returns>
    /// <exception cref="IOException">No statement was delayed.</exception>
    public async Task<TimeSpan> EndAsync()
    {
        long uploads = (long)(await ExecuteAsync("SELECT nextval('bench_uploads') - 1"))!;
        await ExecuteAsync("DROP FUNCTION bench_delay CASCADE; DROP SEQUENCE bench_uploads");
        return uploads > 0 ? uploads * Delay : throw new IOException("No upload to opsync_blocks fired the trigger.");
    }

    private async Task<object?> ExecuteAsync(string sql)
    {
        await using NpgsqlConnection connection = new($"{database};GSS Encryption Mode=Disable;Pooling=false");
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection);
        return await command.ExecuteScalarAsync();
    }
}
