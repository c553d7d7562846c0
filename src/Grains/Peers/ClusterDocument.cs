using System.Text.Json.Serialization.Metadata;
using OpSync.Grains.Documents;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Persisted state of the cluster grain.</summary>
internal sealed class ClusterDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => CoreDocumentJson.Default.ClusterDocument;

    /// <summary>Version of the <see cref="ClusterBlocklist"/>.</summary>
    public long Version { get; set; }

    public List<BlocklistEntry> KeptOut { get; set; } = [];
}
