namespace OpSync.Silo.Storing;

/// <summary>What the silo's store writer has done. Written by the writer, read by anyone.</summary>
public sealed class StoreWriterStats
{
    private readonly Lock _lock = new();

    /// <summary>Commits so far.</summary>
    public long Commits { get; private set; }

    /// <summary>Blocks made durable so far.</summary>
    public long Blocks { get; private set; }

    /// <summary>Wall clock of the first commit's end.</summary>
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
