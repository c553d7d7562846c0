using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Peers;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The heads to which a node is synced.</summary>
/// <param name="Top">The highest stored block of the chain.</param>
/// <param name="Safe">The safe head of the trusted source, if it is stored with that rank; else null.</param>
/// <param name="Finalized">The finalized head, likewise.</param>
internal readonly record struct NodeSyncTarget(BlockId Top, BlockId? Safe = null, BlockId? Finalized = null)
{
    /// <summary>The chain's head if it is stored above a gap that follows <see cref="Top"/>; otherwise null.</summary>
    public BlockId? AboveGap { get; init; }

    /// <summary>
    /// True if no source reports <see cref="Safe"/> now. It lowers no client's safe head, because the other instance of an HA
    /// pair may hold a higher one.
    /// </summary>
    public bool IsSafeHeld { get; init; }

    /// <summary>True if the chain has trusted sources, whether or not they respond.</summary>
    public bool HasSources { get; init; }

    /// <summary>How far the trusted sources have derived. While that is unknown, a client keeps a higher safe head.</summary>
    public SourceProgress[]? Sources { get; init; }

    /// <summary>Unix time of the chain's head; 0 if unknown.</summary>
    public ulong HeadTime { get; init; }

    /// <inheritdoc cref="SteadyTime.ClockAdjustment"/>
    public TimeSpan ClockAdjustment { get; init; }

    /// <summary>
    /// Height of the stored chain if neither a source nor a current signed block confirms it; otherwise null. Another driver may
    /// then know of a reorg that OpSync has missed.
    /// </summary>
    public ulong? UnconfirmedHeight { get; init; }

    /// <summary>Returns the target for a node. A gap does not hold up a node whose head is already above its start.</summary>
    public NodeSyncTarget For(BlockId? head) =>
        AboveGap is { } upper && head?.Number > Top.Number ? this with { Top = upper, AboveGap = null } : this;

    /// <summary>Returns the target height of a client that is held at a lagging head; null while that head is unknown.</summary>
    /// <remarks>A delay is measured from the latest block, because the local clock may be wrong.</remarks>
    public ulong? HeightOf(NodeFollowDistance distance, ChainSpec chain) => distance.Rank switch
    {
        TrustRank.Finalized => Finalized?.Number,
        TrustRank.Safe => Safe?.Number,
        _ => chain.ExpectedNumberAt((ulong)Math.Max(0, (chain.TimeOf(Top.Number) - distance.Age).ToUnixTimeSeconds()))
            ?? chain.Genesis.Number,
    };

    /// <summary>Returns the target at an older block. An ancestor of a safe or finalized block has the same status.</summary>
    /// <param name="rank">The trust rank of that block in the store.</param>
    public NodeSyncTarget At(BlockId block, TrustRank rank)
    {
        return new NodeSyncTarget(block, Lower(Safe, TrustRank.Safe), Lower(Finalized, TrustRank.Finalized))
        {
            IsSafeHeld = IsSafeHeld,
            HasSources = HasSources,
            Sources = Sources,
            HeadTime = HeadTime,
            ClockAdjustment = ClockAdjustment,
            UnconfirmedHeight = UnconfirmedHeight,
        };

        BlockId? Lower(BlockId? head, TrustRank rankMin)
        {
            if (head is null || head.Value.Number < block.Number) return head;
            return rank >= rankMin ? block : null;
        }
    }
}

/// <summary>Heads of a node.</summary>
/// <param name="Unsafe">The latest executed block, or the reported head if that is unavailable.</param>
/// <param name="Safe">Its safe block, or null if it has none yet.</param>
/// <param name="Finalized">Its finalized block, or null.</param>
/// <param name="Progress">A value that changes during EL sync; null if the node is not syncing.</param>
/// <param name="Client">The client implementation, or an empty string.</param>
/// <param name="Server">The resolved address, or null.</param>
/// <param name="Software">The reported software, or null.</param>
internal sealed record NodeHeads(
    BlockId Unsafe, BlockId? Safe = null, BlockId? Finalized = null, string? Progress = null, string Client = "",
    ResolvedNodeEndpoint? Server = null, NodeSoftwareInfo? Software = null)
{
    /// <summary>The reported head, which an op-node's execution client may not have.</summary>
    public BlockId Reported { get; init; } = Unsafe;

    /// <summary>False if the executed head is unavailable.</summary>
    public bool ReportsExecuted { get; init; } = true;

    /// <summary>False if the query for the safe or finalized block failed, in which case null does not mean "none".</summary>
    public bool AreTagsKnown { get; init; } = true;
}

/// <summary>Relation of a node's head to the stored chain.</summary>
internal enum HeadRelation
{
    /// <summary>The block is not stored.</summary>
    Unknown,

    /// <summary>It is canonical.</summary>
    Canonical,

    /// <summary>Another block is canonical at its height.</summary>
    Replaced,

    /// <summary>It is stored but was reorged out, and no block is canonical at its height yet.</summary>
    Left,
}
