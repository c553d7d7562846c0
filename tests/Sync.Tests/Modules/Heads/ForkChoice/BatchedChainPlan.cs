namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

internal enum GossipPath
{
    Peers,
    None,

    /// <summary>The only peer is the op-node of source 0, which stops relaying when it leaves the canonical chain.</summary>
    ThroughSource,
}

internal enum SourceFault
{
    None,
    MissedHardfork,

    /// <summary>The source's client rejects one transaction, so op-node builds that block with deposits only.</summary>
    RejectedTransaction,

    /// <summary>All sources lose L1 and keep receiving new blocks.</summary>
    LostL1,
    WrongChain,

    /// <summary>Source 1 is always one batch behind.</summary>
    BatchBehind,
}

/// <param name="IsLoadBalanced">True if source 0 has a second, healthy node that is 20 s late.</param>
/// <param name="HasReorgs">True if the sequencer and L1 reorg every few minutes.</param>
/// <param name="PeerLatency">Response time of the peers, in blocks.</param>
/// <param name="PeerLag">Number of blocks by which the peers are behind the sources.</param>
/// <param name="IsBalancerRandom">False for round robin.</param>
internal sealed record BatchedChainPlan(
    int Seed, SourceFault Fault, GossipPath Gossip, int Sources = 1, bool IsLoadBalanced = false, int BatchBlocks = 120,
    bool HasRollupConfig = true, bool ClientsRejectDeadBranch = false, ulong Depth = 0,
    bool HasReorgs = false, bool IsSupernode = true, int PeerLatency = 0, int PeerLag = 0, bool IsBalancerRandom = false)
{
    public static BatchedChainPlan WithSlowNetwork(int seed) => FromSeed(seed) with
    {
        IsSupernode = seed % 2 == 1,
        PeerLatency = seed / 2 % 4,
        PeerLag = seed / 8 % 4,
        IsBalancerRandom = true,
    };

    public static BatchedChainPlan FromSeed(int seed)
    {
        Random random = new(seed);
        BatchedChainPlan plan = new(
            seed, (SourceFault)random.Next(6),
            random.Next(24) switch { 0 => GossipPath.ThroughSource, < 12 => GossipPath.None, _ => GossipPath.Peers },
            random.Next(4) switch { 0 => 2, 1 => 3, _ => 1 }, random.Next(3) == 0,
            random.Next(4) == 0 ? random.Next(30, 901) : random.Next(30, 151),
            (random.Next(2), random.Next(2)) is (_, 0),   // the unused draw keeps the meaning of the listed seeds
            random.Next(2) == 0, random.Next(2) == 0 ? 0UL : 200, random.Next(4) > 0);
        if (plan is { Fault: SourceFault.None, Gossip: GossipPath.Peers } && random.Next(2) == 0)
            return plan with { Sources = 0 };

        // A lone node without gossip is the only input, unless its rollup config or a client contradicts it.
        bool isUndetectable = plan is { Gossip: not GossipPath.Peers, Sources: 1, IsLoadBalanced: false }
            && plan is not { Fault: SourceFault.MissedHardfork, HasRollupConfig: true };
        return isUndetectable ? plan with { ClientsRejectDeadBranch = true } : plan;
    }
}
