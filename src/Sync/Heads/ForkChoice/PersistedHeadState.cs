using System.Collections.Immutable;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>What outlives the process that follows a chain. Never changed in place.</summary>
public sealed record PersistedHeadState
{
    private const int ReorgsMax = 16;

    public ForkChoiceStore Inputs { get; init; } = new();

    /// <summary>The chain is to be whole from this height on; null before the first head.</summary>
    public ulong? From { get; init; }

    /// <summary>The depth by which <see cref="From"/> was chosen.</summary>
    public ulong Depth { get; init; }

    /// <summary>Block up to which the chain was contiguous and correct in the last reconcile pass.</summary>
    public BlockId? ContiguousHead { get; init; }

    /// <summary>The lowest block that readers had below <see cref="ContiguousHead"/> without a gap.</summary>
    public ulong ContiguousFrom { get; init; }

    /// <summary>What the open ranges fetch, by their ids.</summary>
    public ImmutableDictionary<string, Gap> Backfills { get; init; } = ImmutableDictionary<string, Gap>.Empty;

    /// <summary>The latest reorganisations, oldest first, for readers.</summary>
    public ImmutableList<Reorg> Reorgs { get; init; } = [];

    /// <summary>The last change of stored blocks that is among them.</summary>
    public long ChangesSeen { get; init; }

    /// <summary>Chooses how far down the chain is to be whole: at the first head, and when the configuration changes.</summary>
    public PersistedHeadState WithStart(BlockId head, ChainSpec chain, ulong depth)
    {
        if (From is not null && Depth == depth) return this;
        ulong first = chain.Genesis.Number + 1, tip = Math.Max(first, head.Number);
        ulong from = tip - first <= depth ? first : tip - depth;
        return this with { From = depth == 0 ? From ?? from : from, Depth = depth };
    }

    /// <summary>If the chain was whole from <see cref="From"/> on, and readers have nothing below a higher block now, the lowest
    /// ones were pruned, and nobody wants them back.</summary>
    /// <param name="first">The lowest block that readers have; what is whole begins there.</param>
    public PersistedHeadState Prune(ulong first) =>
        ContiguousHead is not null && ContiguousFrom <= From && first > From
            ? this with { From = first, ContiguousFrom = first }
            : this;

    /// <summary>Remembers a reorganisation, whoever made it. What was whole ends below it. The two oldest become one: who has
    /// heard of neither needs to know how far down to look. After a crash the same changes are heard of again, and count as far
    /// as before.</summary>
    public PersistedHeadState WithReorg(StoredReorg change, DateTimeOffset now)
    {
        ImmutableList<Reorg> all = Reorgs;
        if (all.Count >= ReorgsMax)
        {
            (Reorg oldest, Reorg next) = (all[0], all[1]);
            BlockId left = oldest.Left.Number > next.Left.Number ? oldest.Left : next.Left;
            all = all.RemoveAt(0).SetItem(0, next with { First = Math.Min(oldest.First, next.First), Left = left });
        }

        long sequence = (all is [.., var latest] ? latest.Sequence : 0) + Math.Max(1, change.Sequence - ChangesSeen);
        Reorg reorg = new(sequence, change.First, change.OldHead, change.NewHead, now);
        return this with
        {
            ChangesSeen = change.Sequence,
            Reorgs = all.Add(reorg),
            ContiguousHead = !(ContiguousHead?.Number >= change.First) ? ContiguousHead
                : change.First > ContiguousFrom ? change.Below
                : null,
        };
    }
}
