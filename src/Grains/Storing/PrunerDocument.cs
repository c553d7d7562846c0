using System.Text.Json.Serialization.Metadata;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Storing;

/// <summary>Persisted state of the pruner grain.</summary>
internal sealed record PrunerDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => CoreDocumentJson.Default.PrunerDocument;

    /// <summary>The changed block retention policy, until its delay ends; otherwise null.</summary>
    public string? DelayedKeep { get; init; }

    /// <summary>The changed receipt retention policy, until its delay ends; otherwise null.</summary>
    public string? DelayedReceipts { get; init; }

    /// <summary>The last block retention policy that applied without a delay; empty to keep all, null if unknown.</summary>
    public string? AppliedKeep { get; init; }

    /// <summary>The same for receipts.</summary>
    public string? AppliedReceipts { get; init; }
}
