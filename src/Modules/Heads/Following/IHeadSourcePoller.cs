using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Following;

/// <summary>Gives the head grain its chain's configuration and polls endpoints for it.</summary>
internal interface IHeadSourcePoller
{
    /// <summary>Returns a chain's rules and follow options, or null if this process does not serve the chain.</summary>
    (ChainSpec Spec, FollowOptions Following)? Find(ulong chainId);

    /// <summary>
    /// Polls the chain's trusted sources and L1 endpoint for the next 15 seconds, and reports to the head grain.
    /// </summary>
    /// <param name="isSignerInDoubt">True to read the signer from L1 soon, because blocks with another signer arrived.</param>
    void KeepPolling(ulong chainId, bool isSignerInDoubt = false);

    /// <summary>Reports that a block arrived by gossip. While none does, the sources are polled for each new block.</summary>
    void OnGossip(ulong chainId)
    {
    }

    /// <summary>Requests from other OpSync peers the block that the chain's signer signed at a height.</summary>
    /// <returns>The block, or null if no peer has it with its signature.</returns>
    Task<BlockId?> FindSignedAsync(ulong chainId, ulong number, CancellationToken cancellationToken);

    /// <summary>Requests the block at a height from trusted sources, each with its detected kind.</summary>
    /// <returns>The first block that a source returns, or else the failures.</returns>
    Task<SourceBlockResult> FindBlockAsync(ulong chainId, IReadOnlyList<SourceEndpoint> sources, ulong number);

    /// <summary>Requests an execution client's block for the tag <c>safe</c> or <c>finalized</c>.</summary>
    Task<SourceBlockResult> FindTaggedAsync(ulong chainId, SourceEndpoint source, string tag);

    /// <summary>Returns the last known peers of the configured sources, and refreshes old results in the background.</summary>
    IReadOnlyList<SourcePeers> FindSourcePeers(ulong chainId) => [];
}
