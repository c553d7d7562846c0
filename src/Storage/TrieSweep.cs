using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>
/// One step of trie garbage collection: determines which of a batch of items, newest first, no root references.
/// </summary>
/// <remarks>
/// <para>IDs increase, and a node's descendants are stored before it. A sweep in descending ID order therefore visits each item
/// after all nodes that could reference it, and can decide immediately. Mark and sweep are a single pass that reads the store
/// sequentially. The only state between steps is the set of hashes that are referenced but not yet visited.</para>
/// <para>Parents are deleted before their children, so wherever a sweep stops, every remaining node still has all its
/// descendants.</para>
/// </remarks>
/// <param name="childrenOf">Returns the hashes that a node references.</param>
/// <param name="hasRoots">Whether any root is retained. If not, preimages are deleted too.</param>
internal sealed class TrieSweep(Func<ReadOnlyMemory<byte>, IReadOnlyList<Hash32>> childrenOf, bool hasRoots)
{
    /// <summary>Items visited per commit, so that other writers can run in between.</summary>
    public const int StepLength = 2_048;

    /// <summary>A stored item.</summary>
    /// <param name="Id">Position in the store.</param>
    /// <param name="Prefix">First eight bytes of its hash.</param>
    /// <param name="IsTwin">An older item has the same prefix.</param>
    /// <param name="Bytes">Of a node; empty for others.</param>
    public readonly record struct Item(long Id, long Prefix, TrieItemKind Kind, bool IsTwin, ReadOnlyMemory<byte> Bytes);

    /// <summary>Unreferenced items.</summary>
    public List<Item> Dead { get; } = [];

    /// <summary>Referenced prefixes whose last item has been visited.</summary>
    public HashSet<long> Visited { get; } = [];

    /// <summary>Prefixes that this step found to be referenced but has not visited.</summary>
    public HashSet<long> Referenced { get; } = [];

    /// <summary>Runs all steps of a sweep.</summary>
    /// <param name="step">
    /// Runs one step. Returns the number of items deleted, and the highest ID still to visit; 0 at the end.
    /// </param>
    /// <param name="progress">Called after each step with the completed fraction, 0 to 1.</param>
    /// <returns>The number of items deleted.</returns>
    public static async Task<long> RunAsync(Func<ValueTask<(int Deleted, long Left)>> step, Action<double> progress)
    {
        long deleted = 0;
        long first = 0;
        long left;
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

    /// <summary>Visits the next older item.</summary>
    /// <param name="isNeeded">Whether an earlier step or a root references its prefix.</param>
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
