using OpSync.Codec.StateTrie;

namespace OpSync.Sync.StateSync;

/// <summary>One node, or piece of code, that is not stored yet.</summary>
internal sealed class TrieRequest(StateItemKey key, TriePosition position)
{
    /// <summary>Memory that a request takes with its places in the tables, bytes, rounded up.</summary>
    public const int Size = 320;

    /// <summary>Memory for each further parent.</summary>
    public const int ParentSize = 24;

    /// <summary>How far a request is.</summary>
    public enum Stage : byte
    {
        /// <summary>Nobody looked yet whether it is stored.</summary>
        New,

        /// <summary>The store is looking.</summary>
        Looking,

        /// <summary>It is not stored.</summary>
        Wanted,

        /// <summary>It was given out to be asked for.</summary>
        Asked,

        /// <summary>It is here, and waits for what is below it.</summary>
        Here,

        /// <summary>It is stored, or on its way there.</summary>
        Done,
    }

    public StateItemKey Key { get; } = key;

    public TriePosition Position { get; } = position;

    public Stage State { get; set; }

    /// <summary>Its bytes, once it is here.</summary>
    public ReadOnlyMemory<byte> Bytes { get; set; }

    /// <summary>Requests below it that are not done.</summary>
    public int PendingChildren { get; set; }

    /// <summary>What waits for it; null for the root.</summary>
    public TrieRequest? Parent { get; set; }

    /// <summary>What else waits for it. Contracts share code, and some share storage.</summary>
    public List<TrieRequest>? MoreParents { get; set; }

    /// <summary>Share of the state that counts as done together with it: that of its further places.</summary>
    public double DuplicateShare { get; set; }
}
