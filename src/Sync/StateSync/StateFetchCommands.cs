using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Sync.StateSync;

/// <summary>What a fetch of a state wants done after one event. None of it may be waited for in the turn that got it: an answer
/// that comes meanwhile must be heard.</summary>
public sealed class StateFetchCommands
{
    /// <summary>Requests to make.</summary>
    public IReadOnlyList<StateItemsFetch> Requests => RequestList;

    /// <summary>Keys to look up. The answer is <see cref="StateFetchEvent.Looked"/>.</summary>
    public IReadOnlyList<StateStoreLookup> Lookups => LookupList;

    /// <summary>What to store in one commit, if anything; the next comes when this one is durable. The answer is
    /// <see cref="StateFetchEvent.Stored"/>.</summary>
    public StateBatch? Store { get; internal set; }

    /// <summary>When to send a <see cref="StateFetchEvent.Tick"/>, unless something happens before.</summary>
    public TimeSpan WakeAt { get; internal set; } = TimeSpan.MaxValue;

    internal List<StateItemsFetch> RequestList { get; } = [];

    internal List<StateStoreLookup> LookupList { get; } = [];
}

/// <summary>A request for nodes and code.</summary>
/// <param name="RequestId">Unique within the fetch.</param>
/// <param name="Items">What to ask for.</param>
/// <param name="TimeLimit">How long it has for the whole answer.</param>
public sealed record StateItemsFetch(ulong RequestId, PeerKey Peer, IReadOnlyList<StateItemKey> Items, TimeSpan TimeLimit);

/// <summary>Keys that may be stored already.</summary>
/// <param name="LookupId">Unique within the fetch.</param>
/// <param name="Keys">As <see cref="ITrieStore.HasAsync"/> takes them, nodes and code alike.</param>
public sealed record StateStoreLookup(long LookupId, IReadOnlyList<Hash32> Keys);

/// <summary>Nodes and code to be stored together.</summary>
/// <param name="BatchId">Unique within the fetch.</param>
/// <param name="Items">Children before their parents.</param>
public sealed record StateBatch(long BatchId, IReadOnlyList<TrieItem> Items);
