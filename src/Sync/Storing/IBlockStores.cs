using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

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

    /// <summary>Returns a chain's retention policy; null to retain everything.</summary>
    RetentionPolicy? RetentionOf(ulong chainId);

    /// <summary>Returns a chain's retention policy for receipts; null to retain them as long as their blocks.</summary>
    RetentionPolicy? ReceiptRetentionOf(ulong chainId);

    /// <summary>Returns a chain's <see cref="CallerQuotaRules">caller quota</see> in bytes; null if it has none.</summary>
    long? CallerQuotaOf(ulong chainId) => null;

    /// <summary>Returns the anchors in a chain's configuration.</summary>
    IEnumerable<BlockId> AnchorsOf(ulong chainId) => [];

    /// <summary>Returns a chain's configured RPC endpoints, whether reachable or not.</summary>
    IEnumerable<PeerKey> EndpointsOf(ulong chainId) => [];

    /// <summary>Returns a chain's configured peers, execution clients and RPC endpoints, whether reachable or not.</summary>
    IEnumerable<PeerKey> ConfiguredSourcesOf(ulong chainId) => EndpointsOf(chainId);

    /// <summary>True if a reload has changed a chain's retention of blocks or receipts since the process started.</summary>
    bool IsRetentionReloaded(ulong chainId) => false;

    /// <summary>Returns a chain's rules, or null.</summary>
    ChainSpec? SpecOf(ulong chainId);
}
