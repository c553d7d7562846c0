using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>
/// Remembers the blocks that one source reported as safe before it finalized them. Execution-layer (EL) sync skips that state.
/// </summary>
internal sealed class DerivedBlockTracker
{
    /// <summary>Enough for a new safe head every 2 s until L1 finalizes the first.</summary>
    private const int BlocksMax = 1_024;

    /// <summary>Longer than a forkchoice update or a round of a load balancer, and much shorter than L1 finality.</summary>
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(30);

    private readonly List<Observation> _unsettled = [];
    private readonly OrderedDictionary<BlockId, ulong> _derived = [];   // with the time of finalized L1 when they became safe
    private Observation? _first;
    private (ulong Time, Instant Since) _finalizedL1;

    public void Add(SourceHeads heads, L2BlockRef finalized, Instant now)
    {
        Observation current = new((heads.Safe ?? finalized).Id, heads.L1FinalizedTime, now);
        ulong safe = current.Safe.Number;
        _first ??= current;
        if (heads.L1FinalizedTime > _finalizedL1.Time) _finalizedL1 = (heads.L1FinalizedTime, now);

        bool isKnown = _derived.ContainsKey(current.Safe) || _unsettled.Exists(o => o.Safe == current.Safe);
        if (!isKnown) _unsettled.Add(current);
        _unsettled.RemoveAll(o => o.Safe.Number <= finalized.Id.Number || o.Safe.Number > safe);
        foreach (Observation settled in _unsettled.FindAll(IsSettled))
        {
            _unsettled.Remove(settled);
            if (_derived.Count == BlocksMax) _derived.RemoveAt(0);
            _derived.Add(settled.Safe, settled.L1FinalizedTime);
        }

        // When EL sync ends, op-node reports its tip as safe one forkchoice update before it reports it as finalized. A load
        // balancer can also combine that safe block with another execution client's finalized block.
        bool IsSettled(Observation o) => now - o.At >= SettlingTime || (!heads.MayMixNodes && heads.Tip?.Number > o.Safe.Number);
    }

    /// <summary>True if earlier reports explain a finalized block that the latest report is the first to name.</summary>
    public bool Explains(SourceHeads heads, L2BlockRef finalized, ChainSpec chain, Instant now)
    {
        // On a halted chain, EL sync can end at a tip that was already safe.
        ulong height = finalized.Id.Number;
        if (_derived.TryGetValue(finalized.Id, out ulong l1FinalizedTime))
            return heads.Tip?.Number > height || heads.L1FinalizedTime > l1FinalizedTime || heads.HasOnlyFinalizedBatches;

        // Batches from before the first report were not observed. Waiting for later ones would pause finality at every restart.
        if (_first is not { } first || height >= first.Safe.Number || !(height < heads.Safe?.Id.Number)) return false;
        bool followsL1 = heads.L1FinalizedTime > first.L1FinalizedTime && now - _finalizedL1.Since < SettlingTime;

        // If this is an EL sync mark after all and L1 loses its batch, the batcher must have time to post it again.
        double ageMax = ((chain.BatchWindow / 4.0) + chain.AltDaWindow) * SequencingWindows.L1BlockSeconds(chain, finalized);
        return followsL1 && now - first.At >= SettlingTime && finalized.Timestamp + ageMax > heads.L1FinalizedTime;
    }

    private readonly record struct Observation(BlockId Safe, ulong L1FinalizedTime, Instant At);
}
