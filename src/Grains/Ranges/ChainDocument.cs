using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Ranges;

/// <summary>What a chain's grain persists.</summary>
internal sealed class ChainDocument : IDocument
{
    public static int CurrentVersion => 1;

    public List<AnchorEntry> Anchors { get; set; } = [];

    public List<OpenRange> Ranges { get; set; } = [];

    public List<string> Peers { get; set; } = [];

    /// <summary>Those of <see cref="Peers"/> that are banned or blocked. A silo that starts wakes their grains before anybody can
    /// connect, since only they know whom to refuse.</summary>
    public List<string> BannedPeers { get; set; } = [];

    /// <summary>Identities of the silos that serve the chain, or did, oldest first.</summary>
    public List<string> Silos { get; set; } = [];

    /// <summary>Epoch of the latest activation that commanded ranges.</summary>
    public long Epoch { get; set; }

    /// <summary>Ranges that people ordered and that ended, oldest first.</summary>
    public List<string> Ended { get; set; } = [];

    public sealed class AnchorEntry
    {
        public ulong Number { get; set; }

        public Hash32 Hash { get; set; }

        public TrustRank Rank { get; set; }

        /// <summary>True once all stored blocks below the anchor have its rank.</summary>
        public bool Raised { get; set; }

        /// <summary>True for a head of the trusted source, which the next one replaces.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsHead { get; set; }

        public Anchor ToAnchor() => new(Number, Hash, Rank);
    }

    public sealed class OpenRange
    {
        public string Id { get; set; } = "";

        public int Priority { get; set; }

        public bool Paused { get; set; }

        /// <summary>What the service wants it for; null if people ordered it, or a former version.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Wish { get; set; }

        public RangeDocument Target { get; set; } = new();
    }
}
