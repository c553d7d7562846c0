using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>How far a node can be brought, and what it may hear of as safe and finalized.</summary>
/// <param name="Top">The highest stored block of the chain.</param>
/// <param name="Safe">The safe head of the trusted source, if it is stored with that rank; else null.</param>
/// <param name="Finalized">The finalized head, likewise.</param>
public readonly record struct NodeSyncTarget(BlockId Top, BlockId? Safe = null, BlockId? Finalized = null)
{
    /// <summary>The chain's head if it is stored above a gap that follows <see cref="Top"/>; otherwise null.</summary>
    public BlockId? AboveGap { get; init; }

    /// <summary>Returns the target for a node. A gap does not hold up a node whose head is already above its start.</summary>
    public NodeSyncTarget For(BlockId? head) =>
        AboveGap is { } upper && head?.Number > Top.Number ? this with { Top = upper, AboveGap = null } : this;

    /// <summary>Height of the newest block that a client may have which is kept behind; null while nobody names one.</summary>
    /// <remarks>Ages count back from the newest block. The machine's clock may be off.</remarks>
    public ulong? HeightOf(NodeFollowDistance distance, ChainSpec chain) => distance.Rank switch
    {
        TrustRank.Finalized => Finalized?.Number,
        TrustRank.Safe => Safe?.Number,
        _ => chain.ExpectedNumberAt((ulong)Math.Max(0, (chain.TimeOf(Top.Number) - distance.Age).ToUnixTimeSeconds()))
            ?? chain.Genesis.Number,
    };

    /// <summary>What a client hears of that is kept at an older block. What lies below a safe or final one is so, too.</summary>
    /// <param name="rank">With which the stored chain vouches for that block.</param>
    public NodeSyncTarget At(BlockId block, TrustRank rank)
    {
        return new NodeSyncTarget(block, Lower(Safe, TrustRank.Safe), Lower(Finalized, TrustRank.Finalized));

        BlockId? Lower(BlockId? head, TrustRank rankMin) =>
            head is null || head.Value.Number < block.Number ? head : rank >= rankMin ? block : null;
    }
}

/// <summary>Heads of a node.</summary>
/// <param name="Unsafe">The newest block that it has executed; where it does not say that, the one that it names.</param>
/// <param name="Safe">Its safe block, or null if it has none yet.</param>
/// <param name="Finalized">Its finalized block, or null.</param>
/// <param name="Progress">Changes while the node fetches blocks by itself; null if it does not.</param>
/// <param name="Client">The program that it runs, or an empty text.</param>
/// <param name="Server">Where it answers, or null.</param>
/// <param name="Software">What it says of its program, or null.</param>
public sealed record NodeHeads(
    BlockId Unsafe, BlockId? Safe = null, BlockId? Finalized = null, string? Progress = null, string Client = "",
    ResolvedNodeEndpoint? Server = null, NodeSoftwareInfo? Software = null)
{
    /// <summary>The block that it names as its newest one. Some name one that their execution client lacks.</summary>
    public BlockId Reported { get; init; } = Unsafe;

    /// <summary>False if it does not say what it has executed.</summary>
    public bool ReportsExecuted { get; init; } = true;

    /// <summary>False if the query for the safe or finalized block failed, in which case null does not mean "none".</summary>
    public bool AreTagsKnown { get; init; } = true;
}

/// <summary>Where a node answers, whatever it is called.</summary>
/// <param name="Address">An IP address.</param>
public sealed record ResolvedNodeEndpoint(string Address, int Port);

/// <summary>What the newest block of a node is to the stored chain.</summary>
public enum HeadRelation
{
    /// <summary>It is not stored here.</summary>
    Unknown,

    /// <summary>It is the block of its height.</summary>
    Canonical,

    /// <summary>Another block stands at its height.</summary>
    Replaced,

    /// <summary>It is stored, and the chain has left it: no block stands at its height yet.</summary>
    Left,
}
