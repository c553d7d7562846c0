using OpSync.Codec.OpStack;

namespace OpSync.Sync.Storing;

/// <summary>The chains of this process, each with its store and its rules. Fixed once the process runs.</summary>
public interface IBlockStores
{
    /// <summary>Chains with a store.</summary>
    IReadOnlyCollection<ulong> ChainIds { get; }

    /// <summary>The store of a chain, or null if this process does not serve it.</summary>
    IBlockStore? Find(ulong chainId);

    /// <summary>Fingerprint of the rules by which blocks of a chain are checked here: fork times, block times, genesis. Null if
    /// this process does not serve it.</summary>
    string? RulesOf(ulong chainId);

    /// <summary>How much of a chain is kept; null for all of it.</summary>
    RetentionPolicy? RetentionOf(ulong chainId);

    /// <summary>For how long the receipts of a chain are kept; null for as long as its blocks.</summary>
    RetentionPolicy? ReceiptRetentionOf(ulong chainId);

    /// <summary>These rules themselves, or null.</summary>
    ChainSpec? SpecOf(ulong chainId);
}
