using OpSync.Codec.Primitives;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Syncing;

/// <summary>
/// Queue logic over a <see cref="StatesDocument"/>: which state is fetched first, which one supersedes another, and which are
/// removed.
/// </summary>
internal sealed class StateSyncQueue(StatesDocument document, TimeProvider time)
{
    /// <summary>Maximum number of listed states, excluding imported ones.</summary>
    private const int EntriesMax = 32;

    /// <summary>The state to fetch now, or null. A requested state takes priority over a followed one.</summary>
    public StatesDocument.StateEntry? Running => Requested ?? Followed;

    /// <summary>The explicitly requested state, while it is being fetched.</summary>
    public StatesDocument.StateEntry? Requested => FindRunning(isFollowed: false);

    /// <summary>The automatically followed state that is being fetched or is waiting.</summary>
    public StatesDocument.StateEntry? Followed => FindRunning(isFollowed: true);

    /// <summary>True if a fetch or a deletion is pending.</summary>
    public bool HasWork => Running is not null || document.IsPruning || document.Forget.Count > 0;

    /// <summary>True if a stored state is scheduled for removal.</summary>
    public bool IsPendingRemoval(Hash32 root) => document.Forget.Contains(root);

    /// <summary>Finds a running fetch by state root.</summary>
    public StatesDocument.StateEntry? FindRunning(Hash32 root) =>
        document.States.Find(s => s.State == StateSyncState.Running && s.Root == root);

    /// <summary>Returns the running request that a caller may not supersede, because it is not the only owner; or null.</summary>
    /// <param name="caller">Null for a command that records no owner.</param>
    public StatesDocument.StateEntry? FindRequestOfOthers(string? caller)
    {
        if (Requested is not { } running) return null;
        bool isOnlyOwner = running.PostedBy is { } owners ? owners.TrueForAll(owner => owner == caller) : caller is null;
        return isOnlyOwner ? null : running;
    }

    /// <summary>Queues a state. It supersedes the previous running state of the same kind (requested or followed).</summary>
    /// <param name="status">Status of the running fetch, or null.</param>
    public void Begin(StatesDocument.StateEntry entry, StateFetchStatus? status)
    {
        if (FindRunning(entry.IsFollowed) is { } older) End(older, StateSyncState.Superseded, "", status);
        RemoveLeftovers(entry.Root);
        document.States.RemoveAll(s => s.Hash == entry.Hash
            || (s.IsFollowed && s.State is not (StateSyncState.Running or StateSyncState.Complete)));
        document.States.Add(entry);
        if (document.States.Count <= EntriesMax) return;

        // Only its entry shows that a stored state counts toward the caller quota, so such entries are evicted last.
        List<StatesDocument.StateEntry> ended = document.States.FindAll(
            static s => !s.IsFollowed && s.State != StateSyncState.Running);
        document.States.Remove(
            ended.MinBy(static s => s is { IsUnderQuota: true, State: StateSyncState.Complete }) ?? document.States[0]);
    }

    /// <summary>Records the outcome of a fetch and its final statistics.</summary>
    /// <param name="status">Status of the running fetch, or null. It may belong to a different state.</param>
    public void End(StatesDocument.StateEntry entry, StateSyncState outcome, string text, StateFetchStatus? status)
    {
        entry.State = outcome;
        entry.Ended = time.GetUtcNow();
        entry.Text = text;
        if (status?.Root != entry.Root) return;
        entry.Stored = status.Stored;
        entry.StoredBytes = status.StoredBytes;
        entry.FetchedBytes = status.FetchedBytes;
    }

    /// <summary>Cancels a running fetch, and schedules the removal of its data.</summary>
    /// <param name="status">Status of the running fetch, or null.</param>
    public void Cancel(StatesDocument.StateEntry entry, StateFetchStatus? status)
    {
        End(entry, StateSyncState.Cancelled, "", status);
        RemoveLeftovers(Running?.Root);
    }

    /// <summary>Withdraws an owner. A canceled fetch keeps its last owner, which can therefore repeat the cancellation.</summary>
    /// <param name="status">Status of the running fetch, or null.</param>
    /// <returns>False if the caller is no owner, or the state is stored.</returns>
    public bool Withdraw(Hash32 block, string caller, StateFetchStatus? status)
    {
        StatesDocument.StateEntry? entry = document.States.Find(s => s.Hash == block);
        if (entry is not { State: not StateSyncState.Complete, PostedBy: { } owners } || !owners.Contains(caller)) return false;
        if (entry.State == StateSyncState.Running && owners.Count == 1) Cancel(entry, status);
        else if (entry.State is StateSyncState.Running or StateSyncState.Failed) owners.Remove(caller);
        return true;
    }

    /// <summary>
    /// Handles a request for a state that is already stored. If it was a followed state, it is retained from then on.
    /// </summary>
    public void Keep(Hash32 block) => document.States.Find(s => s.Hash == block && s.IsFollowed)?.IsFollowed = false;

    /// <summary>Schedules the removal of states that are not being fetched.</summary>
    public void Remove(Hash32[] roots)
    {
        document.Forget = [.. document.Forget.Union(roots)];
        document.States.RemoveAll(s => roots.Contains(s.Root));
        RemoveLeftovers(Running?.Root);
        document.IsPruning = true;
    }

    /// <summary>
    /// Schedules the removal of the leftovers of unsuccessful fetches, except for the root that is about to be fetched. Also
    /// cancels any pending removal of that root.
    /// </summary>
    public void RemoveLeftovers(Hash32? wanted)
    {
        foreach (StatesDocument.StateEntry entry in document.States)
        {
            bool isAbandoned = entry.State is not (StateSyncState.Running or StateSyncState.Complete) && !entry.IsForgotten;
            if (!isAbandoned || entry.Root == wanted) continue;
            entry.IsForgotten = true;
            document.Forget.Add(entry.Root);

            // Pruning scans the whole store. A followed state leaves little behind, so its leftovers are pruned with the next
            // batch of older states.
            document.IsPruning |= !entry.IsFollowed;
        }

        document.Forget.RemoveAll(r => r == wanted);
    }

    /// <summary>Removes the older followed states once there are too many.</summary>
    /// <param name="kept">
    /// The roots in the store. A state shared with another block is retained, because it may have been requested.
    /// </param>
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

    /// <summary>
    /// Returns the highest followed height whose state is stored (requested or not) or was abandoned; 0 if there is none.
    /// </summary>
    /// <param name="kept">The roots in the store.</param>
    public ulong LatestDone(IReadOnlyList<StateRoot> kept) =>
        kept.Where(r => !IsPendingRemoval(r.Root)).Select(static r => r.Block.Number)
            .Concat(document.States.Where(static s => s is { IsFollowed: true, IsForgotten: true }).Select(static s => s.Number))
            .Where(static n => n % StateFollower.Interval == 0).DefaultIfEmpty().Max();

    private StatesDocument.StateEntry? FindRunning(bool isFollowed) =>
        document.States.Find(s => s.State == StateSyncState.Running && s.IsFollowed == isFollowed);
}
