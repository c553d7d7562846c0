using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>How branches lie in the store, and the ways to give one of them to readers.</summary>
/// <remarks>
/// <code>
/// readers have   ====|====|====|====          WalkAsync goes down from the head H, and finds what is hidden or missing;
/// the head's          \====|====|====H        ShowAsync gives it to readers, HideAsync takes what is wrong from them
/// </code>
/// It remembers only what it can find again.
/// </remarks>
internal sealed class StoredBranches(IHeadStore store, ChainSpec chain)
{
    /// <summary>Steps of one look along branches that hold no heights. The next look goes on.</summary>
    private const int StepsMax = 256;

    private (BlockId? Safe, BlockId? Final) _ranked;
    private (List<BlockId> Hidden, BlockId Next)? _walked;   // hidden blocks of the head's chain, as far as the last look came
    private int _stepsLeft;

    /// <summary>Who descends from whom, as far as anybody has told or was asked.</summary>
    public AncestryIndex Ancestors { get; } = new();

    /// <summary>True if a look has used up its steps.</summary>
    public bool IsBudgetExhausted => _stepsLeft <= 0;

    /// <summary>A look begins.</summary>
    public void ResetBudget() => _stepsLeft = StepsMax;

    /// <summary>Others have changed blocks: ranks may be gone.</summary>
    public void InvalidateRanks() => _ranked = default;

    /// <summary>Answers what the ancestry was asked and did not know, as far as the store can.</summary>
    /// <param name="queried">What was asked before: nothing is asked twice.</param>
    /// <returns>False if there was nothing more to learn.</returns>
    public async ValueTask<bool> ResolveAncestryAsync(HashSet<(BlockId, ulong)> queried)
    {
        bool hasLearned = false;
        foreach ((BlockId block, ulong height) in Ancestors.TakeUnresolved())
        {
            for (BlockId at = block; queried.Add((at, height));)
            {
                if (at.Number > height && await store.FindBelowAsync(at, height + 1, TrustRank.None) is { } below)
                    Ancestors.Add(at, height, below);
                else if (_stepsLeft > 0 && await FindAsync(at) is { } known)
                    (below, _stepsLeft) = (known.Parent, _stepsLeft - 1);
                else
                    break;
                hasLearned = true;
                if (at != block) Ancestors.Add(block, height, below);
                if (below.Number <= height) break;
                at = below;
            }
        }

        return hasLearned;
    }

    /// <summary>As <see cref="AncestryIndex.AreOnSameBranch"/>, with all that the store knows.</summary>
    public async ValueTask<bool?> AreOnSameBranchAsync(BlockId one, BlockId other)
    {
        HashSet<(BlockId, ulong)> queried = [];
        while (true)
        {
            if (Ancestors.AreOnSameBranch(one, other) is { } known) return known;
            if (!await ResolveAncestryAsync(queried)) return null;
        }
    }

    /// <summary>Follows the head's chain down to where all below is what readers have.</summary>
    /// <param name="from">The chain need not go further down.</param>
    public async ValueTask<HeadBranchStatus> WalkAsync(BlockId head, ulong? from)
    {
        List<BlockId> nonCanonical = [];
        bool isHeadCanonical = false;
        ulong lowest = chain.Genesis.Number + 1;
        for (BlockId at = head; at.Number >= lowest;)
        {
            if (await store.FindBelowAsync(at, lowest, TrustRank.Signed) is { } below)
            {
                isHeadCanonical |= at == head;
                if (nonCanonical.Count > 0) break;
                at = below;
                continue;
            }

            if (at.Number < from && !await IsObstructedAsync(at)) break;
            if (_walked is { } before && before.Hidden[0] == at)
            {
                nonCanonical.AddRange(before.Hidden);
                (at, _walked) = (before.Next, null);
                continue;
            }

            if (_stepsLeft-- > 0 && await store.ReadNonCanonicalAsync(at, lowest) is [.., var last] page)
            {
                nonCanonical.AddRange(page.Select(static p => p.Block));
                at = new BlockId(last.Block.Number - 1, last.Parent);
                continue;
            }

            bool isDone = _stepsLeft >= 0;
            _walked = nonCanonical.Count > 0 ? (nonCanonical, at) : null;
            return new HeadBranchStatus(nonCanonical, isDone ? at : null, isHeadCanonical, isDone);
        }

        _walked = null;
        return new HeadBranchStatus(nonCanonical, null, isHeadCanonical);
    }

    /// <summary>Gives blocks of the head's chain to readers. A rank lasts as long as somebody gives it, so the one that stands
    /// in the way is taken once.</summary>
    /// <param name="blocks">The highest first.</param>
    /// <returns>What is still in the way, or null.</returns>
    public async ValueTask<(BlockId, CanonicalEntry)?> MakeCanonicalAsync(IReadOnlyList<BlockId> blocks, BlockId head)
    {
        _ranked = default;
        BlockId[] ascending = [.. blocks.Reverse()];
        if (await store.MakeCanonicalAsync(ascending) is null) return null;
        ulong below = ascending[0].Number - 1, above = blocks[0] == head ? ulong.MaxValue : blocks[0].Number;
        await store.LowerAsync(new BlockRange(below, above), TrustRank.Signed);
        if (await store.MakeCanonicalAsync(ascending) is not { } existing) return null;
        if (existing.Rank == TrustRank.None) _walked = null;   // a block was deleted that we took for stored
        return (ascending.FirstOrDefault(b => b.Number == existing.Number, ascending[0]), existing);
    }

    /// <summary>Finds what readers have to lose: what is wrong, and all above it.</summary>
    /// <returns>The lowest height, or null.</returns>
    public async ValueTask<ulong?> FindRejectedAsync(ForkChoiceResult choice, BlockId head, HeadBranchStatus branch)
    {
        ulong lowest = ulong.MaxValue;
        foreach (BlockId rejected in choice.Rejected)
        {
            if (rejected.Number < lowest && await IsCanonicalAsync(rejected)) lowest = rejected.Number;
        }

        // Where readers have the whole chain of the head, they have the safe block.
        if (choice.Safe is { } safe && safe.Number < lowest && branch is not { NonCanonical.Count: 0, Missing: null }
            && await IsAnyAsync(safe.Number, TrustRank.Signed) && !await IsCanonicalAsync(safe))
            lowest = safe.Number;

        if (choice.RequiresAncestryCheck && head.Number < lowest - 1)
        {
            BlockRun? other = (await store.ReadRunsAsync(head.Number + 1)).Cast<BlockRun?>()
                .FirstOrDefault(r => new BlockId(r!.Value.Range.First - 1, r.Value.FirstParentHash) != head);
            lowest = Math.Min(lowest, other?.Range.First ?? ulong.MaxValue);
        }

        return lowest == ulong.MaxValue ? null : lowest;
    }

    /// <summary>Takes all blocks from a height on away from readers.</summary>
    public ValueTask RemoveCanonicalAsync(ulong lowest)
    {
        _ranked = default;
        return store.LowerAsync(new BlockRange(lowest, ulong.MaxValue), TrustRank.None);
    }

    /// <summary>Safe and final blocks have their rank, and nothing above them has it.</summary>
    public async ValueTask RankAsync(BlockId? chosen, BlockId? finalized, BlockId head)
    {
        if (chosen is not { } safe || _ranked == (safe, finalized)) return;
        if (_ranked.Safe is not { } before || !Ancestors.Descends(safe, before))
            await store.LowerAsync(new BlockRange(safe.Number + 1, ulong.MaxValue), TrustRank.Signed);
        await store.RaiseAsync(new Anchor(safe, TrustRank.Safe));
        bool isProven = finalized?.Number <= head.Number && await AreOnSameBranchAsync(head, finalized.Value) == true;
        if (isProven) await store.RaiseAsync(new Anchor(finalized!.Value, TrustRank.Finalized));
        _ranked = (safe, isProven ? finalized : null);
    }

    /// <summary>A stored block, whether readers have it or not; null if it is not stored.</summary>
    public async ValueTask<KnownBlock?> FindAsync(BlockId block)
    {
        if (Ancestors.Find(block) is { IsStored: true } known) return known;
        KnownBlock? stored = await store.FindAsync(block);
        if (stored is { } found) Ancestors.Add(found);
        return stored;
    }

    /// <summary>True if readers have a block.</summary>
    public async ValueTask<bool> IsCanonicalAsync(BlockId block) =>
        await store.FindBelowAsync(block, block.Number, TrustRank.Signed) is not null;

    /// <summary>True if no range could give a block to readers: another branch stands there, or it was refused once.</summary>
    private async ValueTask<bool> IsObstructedAsync(BlockId block) => await IsAnyAsync(block.Number, TrustRank.None)
        && (await IsAnyAsync(block.Number, TrustRank.Doubted)
            || await store.FindBelowAsync(block, block.Number, TrustRank.None) is not null);

    private async ValueTask<bool> IsAnyAsync(ulong number, TrustRank rankMin) =>
        await store.ReadRunsAsync(number, rankMin) is [var run, ..] && run.Range.First == number;
}

/// <summary>How the head's chain lies in the store.</summary>
/// <param name="NonCanonical">Stored blocks that readers do not have, above what they have or what is missing. The highest
/// first.</param>
/// <param name="Missing">The highest block that is not stored; null if none is missing.</param>
/// <param name="IsHeadCanonical">True if readers have the head itself.</param>
/// <param name="IsDone">False if the way down is so long that the next look goes on.</param>
internal sealed record HeadBranchStatus(
    IReadOnlyList<BlockId> NonCanonical, BlockId? Missing, bool IsHeadCanonical, bool IsDone = true);
