using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.Modules.Heads.GossipRules;
using OpSync.Modules.Heads.Tip;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Substitutes for the services of one process that import a chain's gossip and poll its sources.</summary>
internal sealed class ChainFeed(Instance instance, TrueChain chain, IHeadGrain heads, TipBuffer tip)
{
    private static readonly TimeSpan FetchTime = TimeSpan.FromMilliseconds(20);

    private readonly GossipLinkRule _linkRule = new();

    public Task ImportAsync(L2BlockRef block)
    {
        StoredBlock stored = new(block.Id.Number, block.Id.Hash, block.ParentHash, block.Timestamp, default);
        tip.Add(stored);
        instance.Host.Scheduler.After(FetchTime, FetchLostBlocks);

        SimStore store = instance.Host.StoreOf(chain.Id);
        bool canStore = instance.CanWrite && !instance.LacksDataOf(chain);
        bool isLinked = _linkRule.TryAccept(block, out long version)
            || _linkRule.TryAcceptAbove(block, canStore ? store.At(block.Id.Number - 1) : null, version);
        bool isCanonical = canStore
            && store.Append(new AppendItem(stored, isLinked ? TrustRank.Signed : TrustRank.Doubted)).Conflict is null;
        return ReportGossipAsync([new GossipedBlock(block, canStore, isLinked && isCanonical, From: "sequencer")]);
    }

    public async Task ReportGossipAsync(GossipedBlock[] blocks)
    {
        GossipedBlocks report = new(blocks, MeshPeers: 1, "silo") { Peers = new GossipPeerCounts(true, 1, [1, 1, 1, 1]) };
        SignerSet signers = await heads.ReportGossip(report);
        _linkRule.SetExclusions(signers.OnlyLinked, signers.Excluded ?? []);
    }

    public async Task PollSourceAsync(SourcePoller source) => await heads.ReportSourceHeads(await source.PollAsync());

    /// <summary>Fills the gaps of the tip buffer from the source.</summary>
    private void FetchLostBlocks()
    {
        if (!instance.CanFetch(chain)) return;

        BlockId[] missing = [.. tip.FindMissing().Where(chain.IsCanonical)];
        foreach (BlockId block in missing) tip.Add(SimChain.ToStored(chain.Blocks.Block(block.Number)));
        if (missing.Any(block => tip.Find(block) is not null)) instance.Host.Scheduler.After(FetchTime, FetchLostBlocks);
    }
}
