using OpSync.Codec.Primitives;
using OpSync.Sync.StateSync;

namespace OpSync.Grains.StateSync;

/// <summary>The rules of a <see cref="StatesDocument"/>: what comes first, what takes whose place, what is forgotten.</summary>
internal sealed class StateSyncQueue(StatesDocument document, TimeProvider time)
{
    /// <summary>Most states that are listed, besides those that came by an import.</summary>
    private const int EntriesMax = 32;

    /// <summary>The state to fetch now, or null. An order has the right of way: a followed state waits.</summary>
    public StatesDocument.StateEntry? Running => Requested ?? Followed;

    /// <summary>The state that somebody ordered, while it is fetched.</summary>
    public StatesDocument.StateEntry? Requested => FindRunning(isFollowed: false);

    /// <summary>The state that is fetched without an order, or waits.</summary>
    public StatesDocument.StateEntry? Followed => FindRunning(isFollowed: true);

    /// <summary>True if something is to be fetched or deleted.</summary>
    public bool HasWork => Running is not null || document.IsPruning || document.Forget.Count > 0;

    /// <summary>True if a kept state is to go.</summary>
    public bool IsPendingRemoval(Hash32 root) => document.Forget.Contains(root);

    /// <summary>A state that is being fetched, by its root.</summary>
    public StatesDocument.StateEntry? FindRunning(Hash32 root) =>
        document.States.Find(s => s.State == StateSyncState.Running && s.Root == root);

    /// <summary>Has a state fetched. It takes the place of the one before that was ordered, or followed, like it.</summary>
    /// <param name="status">How the fetch that is running stands, or null.</param>
    public void Begin(StatesDocument.StateEntry entry, StateFetchStatus? status)
    {
        if (FindRunning(entry.IsFollowed) is { } older) End(older, StateSyncState.Superseded, "", status);
        RemoveLeftovers(entry.Root);
        document.States.RemoveAll(s => s.Hash == entry.Hash
            || (s.IsFollowed && s.State is not (StateSyncState.Running or StateSyncState.Complete)));
        document.States.Add(entry);
        if (document.States.Count > EntriesMax)
            document.States.Remove(document.States.Find(static s => !s.IsFollowed) ?? document.States[0]);
    }

    /// <summary>Notes how a fetch ended, with its last figures.</summary>
    /// <param name="status">How the fetch that is running stands, or null. It may be that of another state.</param>
    public void End(StatesDocument.StateEntry entry, StateSyncState outcome, string text, StateFetchStatus? status)
    {
        (entry.State, entry.Ended, entry.Text) = (outcome, time.GetUtcNow(), text);
        if (status?.Root != entry.Root) return;
        (entry.Stored, entry.StoredBytes, entry.FetchedBytes) = (status.Stored, status.StoredBytes, status.FetchedBytes);
    }

    /// <summary>Somebody ordered a state that is here. If it was followed, it stays from now on.</summary>
    public void Keep(Hash32 block) => document.States.Find(s => s.Hash == block && s.IsFollowed)?.IsFollowed = false;

    /// <summary>Forgets states that are not being fetched.</summary>
    public void Remove(Hash32[] roots)
    {
        document.Forget = [.. document.Forget.Union(roots)];
        document.States.RemoveAll(s => roots.Contains(s.Root));
        RemoveLeftovers(Running?.Root);
        document.IsPruning = true;
    }

    /// <summary>Has the store forget what fetches left behind that did not end well, except the root that is to be fetched
    /// now. It must not be forgotten either if it was to be.</summary>
    public void RemoveLeftovers(Hash32? wanted)
    {
        foreach (StatesDocument.StateEntry entry in document.States)
        {
            bool isAbandoned = entry.State is not (StateSyncState.Running or StateSyncState.Complete) && !entry.IsForgotten;
            if (!isAbandoned || entry.Root == wanted) continue;
            entry.IsForgotten = true;
            document.Forget.Add(entry.Root);

            // Deleting looks at all that is stored. A followed state leaves little, which goes with the next older ones.
            document.IsPruning |= !entry.IsFollowed;
        }

        document.Forget.RemoveAll(r => r == wanted);
    }

    /// <summary>Forgets the older followed states once there are many.</summary>
    /// <param name="kept">What the store keeps. A state that another block has too stays: somebody may have ordered it.</param>
    public void RemoveOlder(IReadOnlyList<StateRoot> kept)
    {
        StatesDocument.StateEntry[] followed =
        [
            .. document.States.Where(static s => s is { IsFollowed: true, State: StateSyncState.Complete })
                .OrderByDescending(static s => s.Number),
        ];
        if (followed.Length < StateFollower.KeptMax) return;
        foreach (StatesDocument.StateEntry old in followed.Skip(StateFollower.Window))
        {
            if (kept.Any(k => k.Root == old.Root && k.Block.Hash != old.Hash)) continue;
            document.States.Remove(old);
            document.Forget.Add(old.Root);
            document.IsPruning = true;
        }
    }

    /// <summary>The newest state of those that are followed that is here, ordered or not, or was given up; 0 if there is
    /// none.</summary>
    /// <param name="kept">What the store keeps.</param>
    public ulong LatestDone(IReadOnlyList<StateRoot> kept) =>
        kept.Where(r => !IsPendingRemoval(r.Root)).Select(static r => r.Block.Number)
            .Concat(document.States.Where(static s => s is { IsFollowed: true, IsForgotten: true }).Select(static s => s.Number))
            .Where(static n => n % StateFollower.Interval == 0).DefaultIfEmpty().Max();

    private StatesDocument.StateEntry? FindRunning(bool isFollowed) =>
        document.States.Find(s => s.State == StateSyncState.Running && s.IsFollowed == isFollowed);
}
