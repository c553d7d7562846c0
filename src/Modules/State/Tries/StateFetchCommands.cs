using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Tries;

/// <summary>
/// The commands that a state fetch issues after one event. Do not await them in the grain turn that received them, because
/// responses must be processed in the meantime.
/// </summary>
internal sealed class StateFetchCommands
{
    /// <summary>Requests to send.</summary>
    public IReadOnlyList<StateItemsFetch> Requests => RequestList;

    /// <summary>Keys to look up. The result is delivered as <see cref="StateFetchEvent.LookupCompleted"/>.</summary>
    public IReadOnlyList<StateStoreLookup> Lookups => LookupList;

    /// <summary>
    /// The batch to store in one commit, if any. The next batch is issued once this one is durable, which is reported as
    /// <see cref="StateFetchEvent.Stored"/>.
    /// </summary>
    public StateBatch? Store { get; internal set; }

    /// <summary>When to send a <see cref="StateFetchEvent.Tick"/>, unless something happens before.</summary>
    public TimeSpan WakeAt { get; internal set; } = TimeSpan.MaxValue;

    internal List<StateItemsFetch> RequestList { get; } = [];

    internal List<StateStoreLookup> LookupList { get; } = [];
}

/// <summary>A request for trie nodes and code.</summary>
/// <param name="RequestId">Unique within the fetch.</param>
/// <param name="Items">The items to request.</param>
/// <param name="TimeLimit">Timeout for the complete response.</param>
internal sealed record StateItemsFetch(ulong RequestId, PeerKey Peer, IReadOnlyList<StateItemKey> Items, TimeSpan TimeLimit);

/// <summary>A store lookup for keys that may already be stored.</summary>
/// <param name="LookupId">Unique within the fetch.</param>
/// <param name="Keys">Keys of nodes and code, in the format of <see cref="ITrieStore.HasAsync"/>.</param>
internal sealed record StateStoreLookup(long LookupId, IReadOnlyList<Hash32> Keys);

/// <summary>Nodes and code to be stored together.</summary>
/// <param name="BatchId">Unique within the fetch.</param>
/// <param name="Items">Children before their parents.</param>
internal sealed record StateBatch(long BatchId, IReadOnlyList<TrieItem> Items);
