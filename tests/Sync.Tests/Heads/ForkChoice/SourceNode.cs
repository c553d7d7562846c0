using OpSync.Codec.OpStack;

namespace OpSync.Sync.Tests.Heads.ForkChoice;

/// <summary>How a node behind the address of the trusted source behaves.</summary>
internal enum SourceMode
{
    Well,

    /// <summary>It does not answer.</summary>
    Silent,

    /// <summary>It missed an upgrade, and goes on with blocks of its own.</summary>
    Lost,

    /// <summary>The same, and the first of its own blocks is empty.</summary>
    Empty,

    /// <summary>It has not seen yet that a block was replaced.</summary>
    Old,

    /// <summary>An op-node that knows nothing of other chains: a replaced block is as good for it as any.</summary>
    Plain,

    /// <summary>It has no gossip, and names what L1 has, ten blocks at a time.</summary>
    Jumps,

    /// <summary>It derives the chain anew from the final block on.</summary>
    Reset,

    /// <summary>It has just started, and names a very old block.</summary>
    Anchor,

    /// <summary>Two nodes behind one address, one of which missed an upgrade, share an answer: only the final block is from that
    /// one.</summary>
    Shared,

    /// <summary>It has just synced by its execution client, and calls its newest block final.</summary>
    JustSynced,
}

/// <summary>One node behind the address of the trusted source.</summary>
internal sealed class SourceNode(SourceMode mode = SourceMode.Well, int lag = 0)
{
    public SourceMode Mode { get; set; } = mode;

    /// <summary>Seconds by which it is late.</summary>
    public int Lag => lag;

    /// <summary>What <see cref="SourceMode.Old"/> names.</summary>
    public (L2BlockRef Top, L2BlockRef Safe) Old { get; init; }
}
