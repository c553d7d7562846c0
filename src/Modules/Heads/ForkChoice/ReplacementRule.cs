using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Finds the blocks that interop has replaced: rule U4 of ADR 10.</summary>
internal sealed class ReplacementRule(ForkChoiceContext context, SourceBallots responding)
{
    private readonly AncestryIndex _ancestry = context.Ancestry;

    private readonly BlockId[] _tips =
    [
        .. responding.Latest.Select(static r => r.Tip).Append(context.CanonicalHead).OfType<BlockId>(),
        .. context.Inputs.SignedTips,
    ];

    /// <summary>A block of an op-supernode's branch that is needed, with its ancestors, to decide; or null.</summary>
    public BlockId? BlockToFetch { get; private set; }

    /// <summary>
    /// U4: returns the blocks with an executing message in whose place an op-supernode has a deposit-only block. Deposits alone
    /// prove nothing: since Holocene, op-node builds such a block whenever its client rejects a transaction.
    /// </summary>
    public List<BlockId> FindReplaced()
    {
        List<BlockId> replaced = [.. context.Inputs.Replaced];
        foreach (BlockId safe in responding.Reports.Where(IsSupernodePastLagoon).Select(static r => r.Safe!.Value.Id))
        {
            foreach (BlockId tip in _tips.Where(t => _ancestry.Diverge(t, safe)))
            {
                if (replaced.Exists(r => _ancestry.Descends(tip, r))) continue;

                // No peer fills a gap in a replaced branch, so the part above it cannot be linked to the replaced block.
                if (replaced.Exists(r => r.Number < tip.Number && _ancestry.Relate(tip, r) == Ancestry.Unknown))
                    replaced.Add(_ancestry.AncestorAt(tip, safe.Number));
                else if (FindReplacedAncestor(tip, safe) is { } block)
                    replaced.Add(block);
            }
        }

        replaced.RemoveAll(b => b.Number <= context.FinalizedHeight || IsDerived(b) || HasOutgrownReplacement(b));
        return replaced;
    }

    private bool IsSupernodePastLagoon(SourceHeads report) =>
        report is { IsSupernode: true, Safe: { } safe } && context.Chain.ForkAt(context.TimestampOf(safe.Id)) >= Fork.Lagoon;

    private BlockId? FindReplacedAncestor(BlockId tip, BlockId safe)
    {
        ulong floor = context.FinalizedHeight;
        if (_ancestry.FindCommonAncestor(tip, safe, floor) is not { } common)
        {
            BlockId lowest = _ancestry.AncestorAt(safe, floor);
            if (lowest.Number > floor && lowest.Number >= context.From) BlockToFetch ??= lowest;
            return null;
        }

        BlockId original = _ancestry.AncestorAt(tip, common.Number + 1);
        if (_ancestry.ContentOf(original) != BlockContent.ExecutingMessage) return null;
        BlockId replacement = _ancestry.AncestorAt(safe, common.Number + 1);
        BlockContent content = _ancestry.ContentOf(replacement);
        if (content == BlockContent.Unknown) BlockToFetch ??= replacement;
        return content == BlockContent.Deposits ? original : null;
    }

    /// <summary>Earlier releases also stored other abandoned blocks. Without interop, any source clears those.</summary>
    private bool IsDerived(BlockId block) => responding.Reports.Any(r => _ancestry.Descends(r.Safe?.Id, block)
        && (r.IsSupernode || (!context.HasInterop && _ancestry.ContentOf(block) != BlockContent.ExecutingMessage)));

    private bool HasOutgrownReplacement(BlockId block) => _tips.Any(tip =>
        context.Chain.TimeOf(tip.Number) - context.Chain.TimeOf(block.Number) >= ForkChoiceTimeouts.Default.ReplacementLimit
        && _ancestry.Descends(tip, block));
}
