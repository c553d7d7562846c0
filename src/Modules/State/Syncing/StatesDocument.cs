using System.Text.Json.Serialization.Metadata;
using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;

namespace OpSync.Modules.State.Syncing;

/// <summary>Persisted state of a chain's state sync.</summary>
internal sealed class StatesDocument : IDocument
{
    public static int CurrentVersion => 1;

    public static JsonTypeInfo JsonType => StateDocumentJson.Default.StatesDocument;

    /// <summary>Requested and followed states, oldest first.</summary>
    public List<StateEntry> States { get; set; } = [];

    /// <summary>Roots to remove from the store.</summary>
    public List<Hash32> Forget { get; set; } = [];

    /// <summary>True while a deletion from the store is pending.</summary>
    public bool IsPruning { get; set; }

    /// <summary>True if states may count toward the caller quota.</summary>
    public bool UsesQuota { get; set; }

    public sealed class StateEntry
    {
        public ulong Number { get; set; }

        public Hash32 Hash { get; set; }

        public Hash32 Root { get; set; }

        public StateSyncState State { get; set; } = StateSyncState.Running;

        /// <summary>True if the state was fetched automatically because the chain's latest states are followed.</summary>
        public bool IsFollowed { get; set; }

        /// <summary>True once its leftovers have been scheduled for removal.</summary>
        public bool IsForgotten { get; set; }

        /// <summary>The callers that requested it and have not withdrawn; null if none were recorded.</summary>
        public List<string>? PostedBy { get; set; }

        /// <summary>True if the caller quota applies, because no administrator has requested it.</summary>
        public bool IsUnderQuota { get; set; }

        /// <summary>True if it failed because no data source has the state.</summary>
        public bool IsUnserved { get; set; }

        public DateTimeOffset Began { get; set; }

        public DateTimeOffset? Ended { get; set; }

        /// <summary>Human-readable reason for the outcome.</summary>
        public string Text { get; set; } = "";

        public long Stored { get; set; }

        public long StoredBytes { get; set; }

        public long FetchedBytes { get; set; }
    }
}
