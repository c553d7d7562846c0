using OpSync.Codec.OpStack;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Behavior of a node behind the trusted source's address.</summary>
internal enum SourceMode
{
    Well,

    /// <summary>The endpoint does not respond.</summary>
    Silent,

    /// <summary>Missed a hardfork and continues on its own branch.</summary>
    Lost,

    /// <summary>Missed a hardfork, and the first block of its own branch is empty.</summary>
    Empty,

    /// <summary>Has not yet seen that a block was replaced.</summary>
    Old,

    /// <summary>An op-node without interop support, which treats a replaced block as valid.</summary>
    Plain,

    /// <summary>Has no gossip and reports only blocks derived from L1, 10 at a time.</summary>
    Jumps,

    /// <summary>Rederives the chain from the finalized block.</summary>
    Reset,

    /// <summary>Has just started and reports a very old block.</summary>
    Anchor,

    /// <summary>
    /// One response mixes two nodes behind the same address. Only the finalized block comes from the node that missed a hardfork.
    /// </summary>
    Shared,

    /// <summary>Has just completed EL sync and reports its latest block as finalized.</summary>
    JustSynced,
}

/// <summary>One node behind the address of the trusted source.</summary>
internal sealed class SourceNode(SourceMode mode = SourceMode.Well, int lag = 0)
{
    public SourceMode Mode { get; set; } = mode;

    /// <summary>Lag in seconds.</summary>
    public int Lag => lag;

    /// <summary>The heads reported in mode <see cref="SourceMode.Old"/>.</summary>
    public (L2BlockRef Top, L2BlockRef Safe) Old { get; init; }
}
