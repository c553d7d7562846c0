namespace OpSync.Modules.Fleet.Payloads;

/// <summary>Limits the time for which the nodes of a silo wait for one store, which may hang instead of failing.</summary>
/// <remarks>
/// It is also a circuit breaker: while a read is overdue, brief reads fail immediately. A hung store therefore delays a client at
/// the tip once in several seconds instead of at each block.
/// </remarks>
internal sealed class StoreReadGuard(TimeProvider time)
{
    /// <summary>Timeout for a client at the tip. With a block every second, its head stalls for less than 2 s.</summary>
    public static readonly TimeSpan BriefTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>An overdue read is canceled after this time, because its connection may be dead for good.</summary>
    private static readonly TimeSpan OverdueMax = TimeSpan.FromSeconds(5);

    private volatile Task _overdue = Task.CompletedTask;

    /// <exception cref="IOException">The read failed or timed out.</exception>
    public async Task<T> ReadAsync<T>(
        Func<CancellationToken, ValueTask<T>> read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (timeout <= BriefTimeout && !_overdue.IsCompleted) throw new IOException("an earlier read is still pending");
        Task<T> reading = RunAsync(read, timeout + OverdueMax);
        try
        {
            return await reading.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (IOException or InvalidDataException))
        {
            reading.Ignore();
            cancellationToken.ThrowIfCancellationRequested();
            if (!reading.IsCompleted) _overdue = reading;
            throw new IOException(e.Message, e);
        }
    }

    private async Task<T> RunAsync<T>(Func<CancellationToken, ValueTask<T>> read, TimeSpan lifetime)
    {
        using CancellationTokenSource deadline = new(lifetime, time);
        CancellationToken token = deadline.Token;

        // SQLite reads are synchronous, so a hung disk would otherwise block the caller.
        return await Task.Run(() => read(token).AsTask(), token).WaitAsync(token).ConfigureAwait(false);
    }
}
