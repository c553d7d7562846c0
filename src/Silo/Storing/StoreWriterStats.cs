namespace OpSync.Silo.Storing;

/// <summary>Statistics of the silo's store writer. Written only by the writer; safe to read from any thread.</summary>
public sealed class StoreWriterStats
{
    private readonly Lock _lock = new();

    /// <summary>Commits so far.</summary>
    public long Commits { get; private set; }

    /// <summary>Blocks made durable so far.</summary>
    public long Blocks { get; private set; }

    /// <summary>Wall-clock time at which the first commit completed.</summary>
    public DateTimeOffset? FirstCommitAt { get; private set; }

    internal void Add(int blocks, DateTimeOffset now)
    {
        lock (_lock)
        {
            Commits++;
            Blocks += blocks;
            FirstCommitAt ??= now;
        }
    }
}
