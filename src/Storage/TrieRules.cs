using OpSync.Codec.Primitives;
using OpSync.Sync.StateSync;

namespace OpSync.Storage;

/// <summary>What every store of tries has in common.</summary>
internal static class TrieRules
{
    /// <summary>Most bytes of a piece of code: twice the 24 KiB that a contract may have on Ethereum, as some chains
    /// allow.</summary>
    public const int CodeLengthMax = 48 << 10;

    /// <summary>Most bytes of a node. A branch with all its children has 532.</summary>
    public const int NodeLengthMax = 1_024;

    /// <summary>Most roots, kept and wanted together: as many states as execution clients keep at hand.</summary>
    public const int RootsMax = 128;

    private const int AddressLength = 20;

    /// <summary>Throws if there are too many.</summary>
    public static void ValidateHashes(IReadOnlyList<Hash32> hashes) =>
        ArgumentOutOfRangeException.ThrowIfGreaterThan(hashes.Count, StoreRules.CountMax);

    /// <summary>Throws if an item is malformed or there are too many.</summary>
    /// <exception cref="ArgumentException">Says what is wrong.</exception>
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

    /// <summary>Throws if its block cannot be noted.</summary>
    public static void Validate(StateRoot root) =>
        ArgumentOutOfRangeException.ThrowIfGreaterThan(root.Block.Number, StoreRules.NumberMax, nameof(root));

    public static InvalidOperationException NothingWanted() =>
        new("Nothing is appended to a state store before its root is wanted: pruning could delete what it builds on.");

    public static InvalidOperationException NotStored(StateRoot root) =>
        new($"State root {root.Root} of block {root.Block} cannot be kept: its node is not stored.");

    public static InvalidOperationException TooManyRoots() =>
        new($"The state store has {RootsMax} roots, which is all it takes. Forget some: 'opsync state prune'.");
}
