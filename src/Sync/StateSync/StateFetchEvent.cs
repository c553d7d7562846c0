using OpSync.Codec.Primitives;

namespace OpSync.Sync.StateSync;

/// <summary>Everything that can happen to a fetch of a state. The closed list of its inputs.</summary>
public abstract record StateFetchEvent
{
    private StateFetchEvent()
    {
    }

    public sealed record Tick : StateFetchEvent;

    /// <summary>A newer root takes over. It also begins a fetch anew that has ended.</summary>
    /// <param name="Root">State root of a trusted header.</param>
    public sealed record RootMoved(Hash32 Root) : StateFetchEvent;

    /// <summary>The whole set of sources, replacing the one before.</summary>
    /// <param name="Sources">At most <see cref="StateFetchOptions.SourcesMax"/> are kept.</param>
    public sealed record SourcesChanged(IReadOnlyList<AvailablePeer> Sources) : StateFetchEvent;

    /// <summary>The store has looked.</summary>
    /// <param name="LookupId">As given in the command.</param>
    /// <param name="AreStored">For each key in order, whether it is stored.</param>
    public sealed record Looked(long LookupId, IReadOnlyList<bool> AreStored) : StateFetchEvent;

    /// <summary>A request ended. Of one that is not open any more, the items may still be of use.</summary>
    public sealed record Replied(StateReply Reply) : StateFetchEvent;

    /// <summary>A batch is durable.</summary>
    /// <param name="BatchId">As given in the command.</param>
    public sealed record Stored(long BatchId) : StateFetchEvent;
}
