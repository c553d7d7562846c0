using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The immutable persisted state of a followed chain.</summary>
internal sealed record PersistedHeadState
{
    private const int ReorgsMax = 16;

    public ForkChoiceStore Inputs { get; init; } = new();

    /// <summary>The chain is kept contiguous from this height on; null before the first head.</summary>
    public ulong? From { get; init; }

    /// <summary>The depth by which <see cref="From"/> was chosen.</summary>
    public ulong Depth { get; init; }

    /// <summary>Block up to which the chain was contiguous and correct in the last reconcile pass.</summary>
    public BlockId? ContiguousHead { get; init; }

    /// <summary>The lowest block of the run that contains <see cref="ContiguousHead"/>.</summary>
    public ulong ContiguousFrom { get; init; }

    /// <summary>The gaps of the open backfill ranges, by range id.</summary>
    public ImmutableDictionary<string, Gap> Backfills { get; init; } = ImmutableDictionary<string, Gap>.Empty;

    /// <summary>The latest reorgs, oldest first.</summary>
    public ImmutableList<Reorg> Reorgs { get; init; } = [];

    /// <summary>Sequence number of the last reorg read from the store.</summary>
    public long ChangesSeen { get; init; }

    /// <summary>Sets <see cref="From"/> at the first head, and when the configured depth changes.</summary>
    public PersistedHeadState WithStart(BlockId head, ChainSpec chain, ulong depth)
    {
        if (From is not null && Depth == depth) return this;
        ulong first = chain.Genesis.Number + 1;
        ulong tip = Math.Max(first, head.Number);
        ulong from = tip - first <= depth ? first : tip - depth;
        return this with { From = depth == 0 ? From ?? from : from, Depth = depth };
    }

    /// <summary>Raises <see cref="From"/> after pruning, so that pruned blocks are not backfilled.</summary>
    /// <param name="first">The lowest canonical block.</param>
    public PersistedHeadState Prune(ulong first) =>
        ContiguousHead is not null && ContiguousFrom <= From && first > From
            ? this with { From = first, ContiguousFrom = first }
            : this;

    /// <summary>
    /// Records a reorg and lowers the contiguous head below it. When the list is full, the two oldest are merged, so that a
    /// subscriber that missed both still learns their depth.
    /// </summary>
    public PersistedHeadState WithReorg(StoredReorg change, DateTimeOffset now)
    {
        ImmutableList<Reorg> all = Reorgs;
        if (all.Count >= ReorgsMax)
        {
            Reorg oldest = all[0];
            Reorg next = all[1];
            BlockId left = oldest.Left.Number > next.Left.Number ? oldest.Left : next.Left;
            all = all.RemoveAt(0).SetItem(0, next with { First = Math.Min(oldest.First, next.First), Left = left });
        }

        long sequence = (all is [.., var latest] ? latest.Sequence : 0) + Math.Max(1, change.Sequence - ChangesSeen);
        Reorg reorg = new(sequence, change.First, change.OldHead, change.NewHead, now);
        BlockId? forkPoint = change.First > ContiguousFrom ? change.Below : null;
        return this with
        {
            ChangesSeen = change.Sequence,
            Reorgs = all.Add(reorg),
            ContiguousHead = ContiguousHead?.Number >= change.First ? forkPoint : ContiguousHead,
        };
    }
}
