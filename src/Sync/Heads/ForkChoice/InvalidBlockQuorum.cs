using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Signed blocks that are wrong by the word of execution clients. One client may have a fault, and so may all that
/// were set up in the same way: two have to agree for some seconds.</summary>
/// <remarks>Two kinds of client are right. Nearly all are of one kind, so two machines count as well, unless the sources have
/// gone past the block: their own client took it. Where any client has executed the block, those who refuse it are outdated,
/// they alone stop, and their word against other blocks counts for nothing. A client that waits right below the block has its
/// say first: nobody gets a wrong block, so it could never show that the block is right.</remarks>
internal static class InvalidBlockQuorum
{
    /// <summary>Time in which others execute a block and say so.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>Time in which a client that waits for a block gets it and answers: thousands may be fetched first.</summary>
    private static readonly TimeSpan VoteTimeout = TimeSpan.FromHours(1);

    /// <param name="safe">What it descends from is right.</param>
    public static List<BlockId> Find(ForkChoiceStore inputs, AncestryIndex ancestry, BlockId? safe, Instant now)
    {
        List<BlockId> invalidBlocks = [];
        if (inputs.Clients.Values.All(static c => c.Invalid.IsEmpty)) return invalidBlocks;

        // By name: the order of a dictionary is another one in each process.
        ClientObservation[] clients = [.. inputs.Clients.Values.OrderBy(static c => c.Said.Node, StringComparer.Ordinal)];
        BlockId[] executed = [.. clients.SelectMany(Executed).Distinct()];
        foreach (var against in clients.Where(c => c.Said.Client.Length > 0 && !IsOutdated(c))
            .SelectMany(static c => c.Invalid, static (client, invalid) => (client.Said, invalid.Block, invalid.Since))
            .GroupBy(static c => c.Block, static c => (c.Said, c.Since)))
        {
            BlockId block = against.Key;
            bool isPassed = inputs.Unsafe?.Id is { } source && source.Number >= block.Number
                && ancestry.AreOnSameBranch(source, block) != false;
            bool isAgreed = HasTwoVotes(against, static c => c.Client, now)
                || (!isPassed && HasTwoVotes(against, static c => c.Machine, now));
            bool isNew = now - against.Min(static c => c.Since) < VoteTimeout;
            if (isAgreed && !IsKnownValid(block) && !clients.Any(c => IsVotePending(c, block, isNew, ancestry, now)))
                invalidBlocks.Add(block);
        }

        return invalidBlocks;

        bool IsKnownValid(BlockId block) =>
            executed.Any(e => ancestry.Descends(e, block)) || (safe is { } s && ancestry.Descends(s, block));

        // It refuses the first block of an upgrade on every branch, also on one that nobody else has seen yet.
        bool IsOutdated(ClientObservation client) => client.Invalid.Exists(
            i => IsKnownValid(i.Block) && !Executed(client).Any(own => ancestry.Descends(own, i.Block)));
    }

    /// <summary>Its highest block ever, and the one that it has now: after a reorganisation that may be a lower one.</summary>
    private static IEnumerable<BlockId> Executed(ClientObservation client) =>
        new[] { client.Said.Executed, client.Waits?.On }.OfType<BlockId>();

    /// <param name="isNew">True if the block came lately: after a halt of the chain, all have waited for long.</param>
    private static bool IsVotePending(ClientObservation client, BlockId block, bool isNew, AncestryIndex ancestry, Instant now) =>
        client.Waits is { } waits && waits.On.Number + 1 == block.Number && (isNew || now - waits.Since < VoteTimeout)
        && !client.Invalid.Exists(i => i.Block == block) && ancestry.Descends(block, waits.On);

    private static bool HasTwoVotes(
        IEnumerable<(ClientHeadStatus Said, Instant Since)> votes, Func<ClientHeadStatus, string> nameOf, Instant now)
    {
        Instant[] since =
        [
            .. votes.Where(w => nameOf(w.Said).Length > 0).GroupBy(w => nameOf(w.Said), StringComparer.OrdinalIgnoreCase)
                .Select(static g => g.Min(static w => w.Since)).Order(),
        ];
        return since.Length > 1 && now - since[1] >= GracePeriod;
    }
}
