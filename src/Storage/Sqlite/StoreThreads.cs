namespace OpSync.Storage.Sqlite;

/// <summary>A database's reader threads and, unless it is read-only, its writer thread.</summary>
/// <remarks>They are dedicated threads, so that a stalled disk blocks no other work.</remarks>
internal sealed class StoreThreads<TWriter, TReader> : IAsyncDisposable
    where TWriter : class, IDisposable where TReader : class, IDisposable
{
    private readonly WorkerThreads<TWriter>? _writer;
    private readonly WorkerThreads<TReader> _readers;

    /// <param name="name">Used in the thread names.</param>
    /// <param name="writer">Ownership is transferred, even if this throws.</param>
    public StoreThreads(string name, TWriter? writer, Func<TReader> openReader, StorageOptions options)
    {
        List<TReader> readers = [];
        try
        {
            for (int i = 0; i < options.ReaderCount; i++) readers.Add(openReader());
        }
        catch
        {
            foreach (TReader reader in readers) reader.Dispose();
            writer?.Dispose();
            throw;
        }

        if (writer is not null) _writer = new WorkerThreads<TWriter>($"opsync-{name}-writer", [writer], options.QueueMax);
        _readers = new WorkerThreads<TReader>($"opsync-{name}-reader", readers, options.QueueMax);
    }

    public ValueTask<T> ReadAsync<T>(Func<TReader, T> work, CancellationToken cancellationToken) =>
        _readers.RunAsync(work, cancellationToken);

    public ValueTask<T> WriteAsync<T>(Func<TWriter, T> work, CancellationToken cancellationToken) =>
        (_writer ?? throw new InvalidOperationException("The store was opened read-only.")).RunAsync(work, cancellationToken);

    /// <summary>Completes pending work.</summary>
    public async ValueTask DisposeAsync()
    {
        // Close the writer last, so that it can checkpoint and remove the WAL.
        await _readers.DisposeAsync().ConfigureAwait(false);
        if (_writer is not null) await _writer.DisposeAsync().ConfigureAwait(false);
    }
}
