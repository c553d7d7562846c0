using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>What a grain needs of its silo to follow a chain: the configuration, and somebody who asks endpoints.</summary>
public interface IHeadSourcePoller
{
    /// <summary>Rules of a chain, and how it is to be followed. Null if this process does not serve it.</summary>
    (ChainSpec Spec, FollowOptions Following)? Find(ulong chainId);

    /// <summary>Has the silo ask the chain's trusted sources and its L1 endpoint for the next 15 seconds. Their answers come as
    /// calls of the chain's head grain.</summary>
    /// <param name="offered">Sources that gateways named; they count if the silo has none of its own.</param>
    /// <param name="isSignerInDoubt">True if L1 is to be asked for the signer soon: blocks came that somebody else
    /// signed.</param>
    /// <param name="height">The sources are asked for their block of this height, too.</param>
    void KeepPolling(ulong chainId, IReadOnlyList<SourceEndpoint> offered, bool isSignerInDoubt = false, ulong? height = null);

    /// <summary>Asks other OpSync peers for the block that the chain's signer signed at a height.</summary>
    /// <returns>The block; null if none of them has it with its signature.</returns>
    Task<BlockId?> FindSignedAsync(ulong chainId, ulong number, CancellationToken cancellationToken);
}
