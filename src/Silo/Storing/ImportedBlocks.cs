using OpSync.Grains.Heads;
using OpSync.Sync.Heads;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Storing;

/// <summary>Blocks of a file that were stored beside those of their heights.</summary>
public static class ImportedBlocks
{
    /// <summary>Lets them take over, as the blocks of a range with an anchor do.</summary>
    /// <param name="first">The lowest of them.</param>
    /// <returns>False if others count as much or more.</returns>
    public static async Task<bool> SettleAsync(IBlockStore store, Anchor anchor, ulong first) =>
        (await ReorgExecutor.MakeCanonicalAsync(store, anchor, first)).Kind is SetCanonicalOutcome.Done or SetCanonicalOutcome.Same;
}
