using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Bench.Micro.Storage;

/// <summary>
/// Runs head reconcile passes on a chain stored from its first block. The sequencer has signed the latest block, and a source
/// reports safe and finalized heads. Ranks are not updated, because the chain grain assigns them.
/// </summary>
internal sealed class ReconcileBench(IBlockStore store, ulong tip, Func<ulong, Hash32> hashOf) : IBackfillRanges
{
    private readonly ChainSpec _chain = new(
        901, new BlockId(0, hashOf(0)), 0, default, ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 1_000));

    private readonly Instant _now = (Instant)DateTimeOffset.FromUnixTimeSeconds((long)tip);
    private HeadReconciler _reconciler = null!;

    /// <summary>Runs the first reconcile pass of a process, with no blocks cached.</summary>
    public async Task BeginAsync()
    {
        FollowOptions following = new() { Depth = FollowOptions.All, Finality = FinalityMode.Source };
        _reconciler = new HeadReconciler(
            _chain, following, new Unranked(store, _chain), this, static _ => default, new PersistedHeadState(), _now);
        _reconciler.Sources.SetSources(["source"]);
        await _reconciler.OnSignedBlockAsync(Block(tip), _now);
        await LookAsync();
    }

    public async Task LookAsync()
    {
        _reconciler.Sources.OnResponse("source", new SourceHeads(Block(tip), Block(tip - 400), Block(tip - 900)), _now);
        await _reconciler.TickAsync(_now);
        if (_reconciler.Heads.ContiguousHead?.Number != tip || _reconciler.Heads.ForkChoice?.Finalized?.Number != tip - 900)
            throw new InvalidOperationException($"The look has found {_reconciler.Heads}");
    }

    ValueTask<(string Id, Gap Gap)?> IBackfillRanges.PostAsync(Gap gap) =>
        throw new InvalidOperationException($"{gap} is missing");

    ValueTask<BackfillProgress> IBackfillRanges.FindAsync(string rangeId) => default;

    ValueTask IBackfillRanges.EndAsync(string rangeId) => default;

    private L2BlockRef Block(ulong number) => new(new BlockId(number, hashOf(number)), hashOf(number - 1), number, null, 0);

    private sealed class Unranked(IBlockStore store, ChainSpec chain) : HeadStore(store, chain)
    {
        public override ValueTask LowerAsync(BlockRange heights, TrustRank most) => default;

        public override ValueTask RaiseAsync(Anchor anchor) => default;
    }
}
