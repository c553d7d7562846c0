using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Finds the blocks that two execution clients reject and none has executed.</summary>
/// <remarks>
/// The two must be different implementations, or run on different machines while the sources have not passed the block. A client
/// that rejects a block that another has executed is outdated, and its other votes are ignored. The vote waits for a client that
/// stands right below the block, because an invalid block is no longer sent to it.
/// </remarks>
internal static class InvalidBlockQuorum
{
    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    /// <param name="safe">This block and its ancestors are valid.</param>
    public static List<BlockId> Find(ForkChoiceStore inputs, AncestryIndex ancestry, BlockId? safe, Instant now)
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
            bool isPassed = inputs.Unsafe?.Id is { } source && source.Number >= block.Number
                && ancestry.Relate(source, block) != Ancestry.Diverged;
            bool isAgreed = HasTwoVotes(against, static c => c.Client, now)
                || (!isPassed && HasTwoVotes(against, static c => c.Machine, now));
            bool isNew = now - against.Min(static c => c.Since) < Timeouts.MissingVote;
            if (isAgreed && !IsKnownValid(block) && !clients.Any(c => IsVotePending(c, block, isNew, ancestry, now)))
                invalidBlocks.Add(block);
        }

        return invalidBlocks;

        bool IsKnownValid(BlockId block) => ancestry.Descends(safe, block) || clients.Any(c => c.HasExecuted(block, ancestry));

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
