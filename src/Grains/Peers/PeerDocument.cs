using System.Text.Json.Serialization.Metadata;
using System.Text.Json.Serialization;
using OpSync.Grains.Documents;
using OpSync.Sync.Peers;

namespace OpSync.Grains.Peers;

/// <summary>Persisted state of a peer grain.</summary>
internal sealed class PeerDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => CoreDocumentJson.Default.PeerDocument;

    public List<string> Addresses { get; set; } = [];

    public List<ulong> Chains { get; set; } = [];

    public bool Configured { get; set; }

    /// <summary>True while the peer is known only through discovery.</summary>
    public bool Found { get; set; }

    /// <summary>IP addresses that are blocked together with the peer while it is banned or blocked.</summary>
    [JsonPropertyName("KeptOutFrom")]
    public List<string> BlockedAddresses { get; set; } = [];

    /// <summary>Epoch of the latest activation that controlled a silo's link.</summary>
    public long Epoch { get; set; }

    public PeerState? Policy { get; set; }
}
