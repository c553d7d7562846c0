using OpSync.Codec.Primitives;

namespace OpSync.Modules.State.Tries;

/// <summary>The closed set of input events of a state fetch.</summary>
internal closed record StateFetchEvent
{
    public sealed record Tick : StateFetchEvent;

    /// <summary>Switches to a newer root. Also restarts a fetch that has ended.</summary>
    /// <param name="Root">State root of a trusted header.</param>
    public sealed record RootMoved(Hash32 Root) : StateFetchEvent;

    /// <summary>Replaces the entire set of data sources.</summary>
    /// <param name="Sources">At most <see cref="StateFetchOptions.SourcesMax"/> are kept.</param>
    public sealed record SourcesChanged(IReadOnlyList<AvailablePeer> Sources) : StateFetchEvent;

    /// <summary>A store lookup has completed.</summary>
    /// <param name="LookupId">The ID from the command.</param>
    /// <param name="AreStored">For each key in order, whether it is stored.</param>
    public sealed record LookupCompleted(long LookupId, IReadOnlyList<bool> AreStored) : StateFetchEvent;

    /// <summary>A request ended. Its items may be useful even if the request is no longer in flight.</summary>
    public sealed record Replied(StateReply Reply) : StateFetchEvent;

    /// <summary>A batch is durable.</summary>
    /// <param name="BatchId">As given in the command.</param>
    public sealed record Stored(long BatchId) : StateFetchEvent;
}
