using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;

namespace OpSync.Grains.StateSync;

/// <summary>What the fetches of a chain's states persist.</summary>
internal sealed class StatesDocument : IDocument
{
    public static int CurrentVersion => 1;

    /// <summary>States that were ordered, oldest first.</summary>
    public List<StateEntry> States { get; set; } = [];

    /// <summary>Roots that the store is to forget.</summary>
    public List<Hash32> Forget { get; set; } = [];

    /// <summary>True while something is to be deleted from the store.</summary>
    public bool IsPruning { get; set; }

    public sealed class StateEntry
    {
        public ulong Number { get; set; }

        public Hash32 Hash { get; set; }

        public Hash32 Root { get; set; }

        public StateSyncState State { get; set; } = StateSyncState.Running;

        /// <summary>True if nobody ordered it: the chain's newest states are kept.</summary>
        public bool IsFollowed { get; set; }

        /// <summary>True once what it left behind was given to be forgotten.</summary>
        public bool IsForgotten { get; set; }

        public DateTimeOffset Began { get; set; }

        public DateTimeOffset? Ended { get; set; }

        /// <summary>For people: why it ended so.</summary>
        public string Text { get; set; } = "";

        public long Stored { get; set; }

        public long StoredBytes { get; set; }

        public long FetchedBytes { get; set; }
    }
}
