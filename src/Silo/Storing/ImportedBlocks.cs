using OpSync.Grains.Storing;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Storing;

/// <summary>Handles blocks imported from a file that were stored as non-canonical.</summary>
public static class ImportedBlocks
{
    /// <summary>Makes the imported blocks canonical, by the same rules as an anchored range.</summary>
    /// <param name="first">The lowest imported height.</param>
    /// <returns>False if conflicting blocks have an equal or higher trust rank.</returns>
    public static async Task<bool> SettleAsync(IBlockStore store, Anchor anchor, ulong first) =>
        (await ReorgExecutor.MakeCanonicalAsync(store, anchor, first)).Kind is SetCanonicalOutcome.Done
            or SetCanonicalOutcome.Same;
}
