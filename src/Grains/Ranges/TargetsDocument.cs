using System.Text.Json.Serialization.Metadata;
using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Ranges;

/// <summary>Persisted state of a chain's sync manager.</summary>
internal sealed class TargetsDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => CoreDocumentJson.Default.TargetsDocument;

    /// <summary>Targets, oldest first.</summary>
    public List<TargetEntry> Targets { get; set; } = [];

    public sealed class TargetEntry
    {
        public Hash32 Hash { get; set; }

        public ulong? Number { get; set; }

        public TrustRank Rank { get; set; }

        public ulong? First { get; set; }

        public string? Source { get; set; }

        public DateTimeOffset? Deadline { get; set; }

        public TargetState State { get; set; } = TargetState.Running;

        public List<string> Asked { get; set; } = [];

        /// <summary>The callers that posted it; null if none were recorded.</summary>
        public List<string>? PostedBy { get; set; }

        /// <summary>Those of them that have the scope admin; null if there are none.</summary>
        public List<string>? Administrators { get; set; }

        public string? RangeId { get; set; }

        public DateTimeOffset Began { get; set; }

        public DateTimeOffset? Ended { get; set; }

        /// <summary>Human-readable reason for the outcome, if the state alone does not explain it.</summary>
        public string? Text { get; set; }
    }
}
