using OpSync.Grains.Documents;

namespace OpSync.Grains.Storing;

/// <summary>Persisted state of the pruner grain.</summary>
internal sealed record PrunerDocument : IDocument
{
    public static int CurrentVersion => 1;

    /// <summary>The reloaded block retention policy, until its delay ends; otherwise null.</summary>
    public string? DelayedKeep { get; init; }

    /// <summary>The reloaded receipt retention policy, until its delay ends; otherwise null.</summary>
    public string? DelayedReceipts { get; init; }
}
