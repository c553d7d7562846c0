using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.Choosing;

/// <summary>Signed blocks that are wrong by the word of execution clients. One client may have a fault, and so may all that
/// were set up in the same way: two have to agree for some seconds.</summary>
/// <remarks>Two kinds of client are right. Nearly all are of one kind, so two machines count as well, unless the sources have
/// gone past the block: their own client took it. Where any client has executed the block, those who refuse it are outdated,
/// and they alone stop. So a client that waits right below the block has its say first: nobody gets a wrong block, and it could
/// never show that the block is right.</remarks>
internal static class InvalidBlocks
{
    /// <summary>Time in which others execute a block and say so.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Time in which a client that waits for a block gets it and answers: thousands may be fetched first.</summary>
    private static readonly TimeSpan SayTime = TimeSpan.FromHours(1);

    /// <param name="safe">What it descends from is right.</param>
    public static List<BlockId> Find(Evidence evidence, Ancestry tree, BlockId? safe, DateTimeOffset now)
    {
        BlockId[] executed = [.. evidence.Clients.Values.Select(static c => c.Said.Executed).OfType<BlockId>().Distinct()];
        List<BlockId> wrong = [];
        foreach (var against in evidence.Clients.Values.Where(static c => c.Said.Client.Length > 0)
            .SelectMany(static c => c.Invalid, static (client, invalid) => (client.Said, invalid.Block, invalid.Since))
            .GroupBy(static c => c.Block, static c => (c.Said, c.Since)))
        {
            BlockId block = against.Key;
            bool isPassed = evidence.Unsafe?.Id is { } source && source.Number >= block.Number
                && tree.AreKin(source, block) != false;
            bool isAgreed = AreTwo(against, static c => c.Client, now)
                || (!isPassed && AreTwo(against, static c => c.Machine, now));
            bool isRight = executed.Any(e => tree.Descends(e, block)) || (safe is { } s && tree.Descends(s, block));
            if (isAgreed && !isRight && !evidence.Clients.Values.Any(c => IsToSay(c, block, tree, now))) wrong.Add(block);
        }

        return wrong;
    }

    private static bool IsToSay(ClientEvidence client, BlockId block, Ancestry tree, DateTimeOffset now) =>
        client.Waits is { } waits && waits.On.Number + 1 == block.Number && now - waits.Since < SayTime
        && !client.Invalid.Exists(i => i.Block == block) && tree.Descends(block, waits.On);

    private static bool AreTwo(
        IEnumerable<(ClientWord Said, DateTimeOffset Since)> words, Func<ClientWord, string> nameOf, DateTimeOffset now)
    {
        DateTimeOffset[] since =
        [
            .. words.Where(w => nameOf(w.Said).Length > 0).GroupBy(w => nameOf(w.Said), StringComparer.OrdinalIgnoreCase)
                .Select(static g => g.Min(static w => w.Since)).Order(),
        ];
        return since.Length > 1 && now - since[1] >= Patience;
    }
}
