using Npgsql;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Samples whether a writer holds the advisory lock that <c>opsync_lock_chain</c> takes.</summary>
internal static class ChainLockSampler
{
    private const string IsLocked = """
        SELECT EXISTS (
          SELECT FROM pg_locks WHERE locktype = 'advisory' AND granted AND objsubid = 2
            AND classid = 'opsync_chains'::regclass::oid AND objid = hashint8($1)::oid)
        """;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    /// <summary>Returns the share of the samples in which the chain was locked, until a task ends.</summary>
    /// <exception cref="IOException">No sample saw the lock, so its key has probably changed.</exception>
    public static async Task<double> MeasureAsync(string database, ulong chainId, Task until)
    {
        await using NpgsqlConnection connection = new($"{database};GSS Encryption Mode=Disable;Pooling=false");
        await connection.OpenAsync();
        await using NpgsqlCommand sample = new(IsLocked, connection);
        sample.Parameters.Add(new NpgsqlParameter<long> { TypedValue = (long)chainId });
        await sample.PrepareAsync();
        int samples = 0;
        int locked = 0;
        while (!until.IsCompleted)
        {
            samples++;
            if (await sample.ExecuteScalarAsync() is true) locked++;
            await Task.Delay(Interval);
        }

        await until;
        return locked > 0 ? (double)locked / samples : throw new IOException($"None of {samples} samples saw the chain lock.");
    }
}
