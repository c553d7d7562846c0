using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Finds the blocks that two execution clients reject and none has executed.</summary>
/// <remarks>
/// The two must be different implementations, or run on different machines while the sources have not passed the block. A client
/// that rejects a block that another has executed is outdated, and its other votes are ignored. The vote waits for a client that
/// stands right below the block, because an invalid block is no longer sent to it.
/// </remarks>
internal static class InvalidBlockQuorum
{
    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    /// <summary>U3: returns the invalid blocks. A block that a source has derived is valid.</summary>
    public static List<BlockId> FindInvalid(ForkChoiceContext context, SourceBallots voting)
    {
        SourceHeads[] reports = [.. voting.Reports.Where(r => !r.IsPastMismatch(context.Chain))];
        BlockId?[] derived = [context.Finalized, context.Inputs.Safe?.Id, .. reports.Select(static r => r.Safe?.Id)];
        BlockId?[] tips = [.. context.Sources.Latest.Select(static r => r.Tip).DefaultIfEmpty(context.Inputs.Unsafe?.Id)];
        return Find(context.Inputs, context.Ancestry, derived, tips, context.Now);
    }

    /// <param name="derived">These blocks and their ancestors are valid.</param>
    /// <param name="tips">The sources' highest blocks.</param>
    private static List<BlockId> Find(
        ForkChoiceStore inputs, AncestryIndex ancestry, BlockId?[] derived, BlockId?[] tips, Instant now)
    {
        List<BlockId> invalidBlocks = [];
        if (inputs.Clients.Values.All(static c => c.Invalid.IsEmpty)) return invalidBlocks;

        // Sorted, because dictionary order differs between processes.
        ClientObservation[] clients = [.. inputs.Clients.Values.OrderBy(static c => c.Status.Node, StringComparer.Ordinal)];
        foreach (var against in clients.Where(c => c.Status.Client.Length > 0 && !IsOutdated(c))
            .SelectMany(static c => c.Invalid, static (client, invalid) => (client.Status, invalid.Block, invalid.Since))
            .GroupBy(static c => c.Block, static c => (c.Status, c.Since)))
        {
            BlockId block = against.Key;
            bool isPassed = tips.Any(t => t?.Number >= block.Number && !ancestry.Diverge(t, block));
            bool isAgreed = HasTwoVotes(against, static c => c.Client, now)
                || (!isPassed && HasTwoVotes(against, static c => c.Machine, now));
            bool isNew = now - against.Min(static c => c.Since) < Timeouts.MissingVote;
            if (isAgreed && !IsKnownValid(block) && !clients.Any(c => IsVotePending(c, block, isNew, ancestry, now)))
                invalidBlocks.Add(block);
        }

        return invalidBlocks;

        bool IsKnownValid(BlockId block) =>
            derived.Any(d => ancestry.Descends(d, block)) || clients.Any(c => c.HasExecuted(block, ancestry));

        bool IsOutdated(ClientObservation client) =>
            client.Invalid.Exists(i => IsKnownValid(i.Block) && !client.HasExecuted(i.Block, ancestry));
    }

    /// <param name="isNew">True if the block is recent. After a chain halt, every client has waited for a long time.</param>
    private static bool IsVotePending(ClientObservation client, BlockId block, bool isNew, AncestryIndex ancestry, Instant now) =>
        client.Pending is { } pending && pending.On.Number + 1 == block.Number
        && (isNew || now - pending.Since < Timeouts.MissingVote)
        && !client.Invalid.Exists(i => i.Block == block) && ancestry.Descends(block, pending.On);

    private static bool HasTwoVotes(
        IEnumerable<(ClientHeadStatus Status, Instant Since)> votes, Func<ClientHeadStatus, string> nameOf, Instant now)
    {
        Instant[] since =
        [
            .. votes.Where(w => nameOf(w.Status).Length > 0).GroupBy(w => nameOf(w.Status), StringComparer.OrdinalIgnoreCase)
                .Select(static g => g.Min(static w => w.Since)).Order(),
        ];
        return since.Length > 1 && now - since[1] >= Timeouts.InvalidBlockGrace;
    }
}
