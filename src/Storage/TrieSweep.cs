using OpSync.Codec.Primitives;
using OpSync.Sync.StateSync;

namespace OpSync.Storage;

/// <summary>One step of deleting what no root needs: decides on a run of items, the newest first.</summary>
/// <remarks>
/// <para>Ids grow, and everything below a node is stored before it. So when a sweep goes down the ids, it meets each item after
/// all nodes that may need it, and can decide at once: mark and sweep are one pass, which reads the store in its own order. What
/// waits between steps is only the set of hashes that were named and not met yet.</para>
/// <para>Parents go before their children. Whenever a sweep stops, each node that is left still has everything below it.</para>
/// </remarks>
/// <param name="childrenOf">The hashes that a node names.</param>
/// <param name="hasRoots">Whether any root is kept; without one preimages go too.</param>
internal sealed class TrieSweep(Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf, bool hasRoots)
{
    /// <summary>Items looked at in one commit, so that other writers get their turn between.</summary>
    public const int StepLength = 2_048;

    /// <summary>A stored item.</summary>
    /// <param name="Id">Position in the store.</param>
    /// <param name="Prefix">First eight bytes of its hash.</param>
    /// <param name="IsTwin">An older item has the same prefix.</param>
    /// <param name="Bytes">Of a node; empty for others.</param>
    public readonly record struct Item(long Id, long Prefix, TrieItemKind Kind, bool IsTwin, ReadOnlyMemory<byte> Bytes);

    /// <summary>Items that nobody needs.</summary>
    public List<Item> Dead { get; } = [];

    /// <summary>Prefixes that were needed and whose last item was met.</summary>
    public HashSet<long> Visited { get; } = [];

    /// <summary>Prefixes that this step found to be needed and did not meet.</summary>
    public HashSet<long> Referenced { get; } = [];

    /// <summary>Does all steps.</summary>
    /// <param name="step">Does one. Gives the items deleted, and the highest id that is left to look at; 0 at the end.</param>
    /// <param name="progress">Is told after each step which part is done, 0 to 1.</param>
    /// <returns>Items deleted.</returns>
    public static async Task<long> RunAsync(Func<ValueTask<(int Deleted, long Left)>> step, Action<double> progress)
    {
        long deleted = 0, first = 0, left;
        do
        {
            (int count, left) = await step().ConfigureAwait(false);
            deleted += count;
            first = Math.Max(first, left + 1);
            progress(1 - (left / (double)first));
        }
        while (left > 0);
        return deleted;
    }

    /// <summary>Looks at the next older item.</summary>
    /// <param name="isNeeded">Whether an earlier step, or a root, named its prefix.</param>
    public void Visit(Item item, bool isNeeded)
    {
        isNeeded = (isNeeded && !Visited.Contains(item.Prefix)) || Referenced.Contains(item.Prefix);
        if (isNeeded && !item.IsTwin)
        {
            Referenced.Remove(item.Prefix);
            Visited.Add(item.Prefix);
        }
        if (item.Kind == TrieItemKind.Preimage ? !hasRoots : !isNeeded)
        {
            Dead.Add(item);
            return;
        }
        if (item.Kind != TrieItemKind.Node || !isNeeded) return;
        foreach (Hash32 hash in childrenOf(item.Bytes)) Referenced.Add(StoreRules.Prefix(hash));
    }
}
