using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>Limits and validation shared by the trie stores.</summary>
internal static class TrieRules
{
    /// <summary>Maximum code size: twice Ethereum's 24 KiB contract limit, as some chains allow.</summary>
    public const int CodeLengthMax = 48 << 10;

    /// <summary>Maximum node size. A full branch node is 532 bytes.</summary>
    public const int NodeLengthMax = 1_024;

    /// <summary>
    /// Maximum number of roots, complete and syncing combined. Execution clients retain the same number of recent states.
    /// </summary>
    public const int RootsMax = 128;

    private const int AddressLength = 20;

    /// <summary>Throws if there are too many.</summary>
    public static void ValidateHashes(IReadOnlyList<Hash32> hashes) =>
        ArgumentOutOfRangeException.ThrowIfGreaterThan(hashes.Count, StoreRules.CountMax);

    /// <summary>Throws if an item is malformed or there are too many.</summary>
    /// <exception cref="ArgumentException">The message describes the problem.</exception>
    public static void Validate(IReadOnlyList<TrieItem> items)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(items.Count, StoreRules.CountMax);
        foreach (TrieItem item in items)
        {
            int length = item.Bytes.Length;
            bool isRight = item.Kind switch
            {
                TrieItemKind.Node => length is > 0 and <= NodeLengthMax,
                TrieItemKind.Code => length <= CodeLengthMax,
                TrieItemKind.Preimage => length is AddressLength or Hash32.Size,
                _ => false,
            };
            if (isRight) continue;
            throw new ArgumentException($"Item {item.Hash} of kind {item.Kind} cannot have {length} bytes.", nameof(items));
        }
    }

    /// <summary>Throws if the root's block number is too large to store.</summary>
    public static void Validate(StateRoot root) =>
        ArgumentOutOfRangeException.ThrowIfGreaterThan(root.Block.Number, StoreRules.NumberMax, nameof(root));

    public static InvalidOperationException NothingWanted() =>
        new("Cannot append to a state store that has no wanted root: pruning could delete the nodes that it references.");

    public static InvalidOperationException NotStored(StateRoot root) =>
        new($"State root {root.Root} of block {root.Block} cannot be retained: its node is not stored.");

    public static InvalidOperationException TooManyRoots() =>
        new($"The state store has reached its limit of {RootsMax} roots. Delete some with 'opsync state prune'.");
}
