using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>A trusted head of a chain.</summary>
/// <param name="Block">The block. It has no L1 origin if an execution client reported it.</param>
/// <param name="Since">When it became the head on this instance.</param>
public readonly record struct Head(L2BlockRef Block, HeadSource By, DateTimeOffset Since)
{
    /// <summary>Number and hash.</summary>
    public BlockId Id => Block.Id;
}

/// <summary>The origin of the trust in a head. Values are persisted: never renumber them.</summary>
public enum HeadSource : byte
{
    /// <summary>The sequencer, by its signature on the block.</summary>
    Signature = 1,

    /// <summary>The trusted source of the chain.</summary>
    TrustedSource = 2,

    /// <summary>An administrator, who specified the block as a target.</summary>
    Administrator = 3,
}
