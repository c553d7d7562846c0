using OpSync.Codec.StateTrie;

namespace OpSync.Modules.State.Tries;

/// <summary>One node, or piece of code, that is not stored yet.</summary>
internal sealed class TrieRequest(StateItemKey key, TriePosition position)
{
    /// <summary>Memory used by a request and its table entries, in bytes, rounded up.</summary>
    public const int Size = 320;

    /// <summary>Memory for each further parent.</summary>
    public const int ParentSize = 24;

    /// <summary>The stage of a request.</summary>
    public enum Stage : byte
    {
        /// <summary>Not yet looked up in the store.</summary>
        New,

        /// <summary>A store lookup is in progress.</summary>
        Looking,

        /// <summary>It is not stored.</summary>
        Wanted,

        /// <summary>It was returned to the caller to be requested.</summary>
        Requested,

        /// <summary>It has been received and is waiting for its children.</summary>
        Here,

        /// <summary>It is stored or queued for storage.</summary>
        Done,
    }

    public StateItemKey Key { get; } = key;

    public TriePosition Position { get; } = position;

    public Stage State { get; set; }

    /// <summary>The item's bytes, once received.</summary>
    public ReadOnlyMemory<byte> Bytes { get; set; }

    /// <summary>Number of child requests that are not done.</summary>
    public int PendingChildren { get; set; }

    /// <summary>The parent that is waiting for this item; null for the root.</summary>
    public TrieRequest? Parent { get; set; }

    /// <summary>Additional parents. Contracts share code, and some share storage.</summary>
    public List<TrieRequest>? MoreParents { get; set; }

    /// <summary>Fraction of the state at the item's additional positions, which completes together with the item.</summary>
    public double DuplicateShare { get; set; }
}
