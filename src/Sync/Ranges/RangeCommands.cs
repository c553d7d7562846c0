using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>What the shell must do after a step, in this order: promote, reject, charge, cancel, ask, report.</summary>
/// <remarks>The lists belong to the core and are valid until its next step.</remarks>
public sealed class RangeCommands
{
    /// <summary>Blocks proven to be on the chain: to be handed to the store.</summary>
    public List<BlockId> Promote { get; } = [];

    /// <summary>Quarantined blocks that are no longer wanted, proven wrong or not.</summary>
    public List<BlockId> Reject { get; } = [];

    public List<MisbehaviorReport> Penalize { get; } = [];

    /// <summary>Who sent a block that is proven and stored now, once for each such block.</summary>
    public List<PeerKey> Proven { get; } = [];

    /// <summary>Open requests that are not wanted any more: to be reset. What still comes of them is used or dropped.</summary>
    public List<RequestCancellation> Cancel { get; } = [];

    /// <summary>Requests to make.</summary>
    public List<RequestBatch> Requests { get; } = [];

    /// <summary>Evidence of disagreement, each reported once.</summary>
    public List<HashConflict> Conflicts { get; } = [];

    /// <summary>Spans that became durable since the last step that filled this list; disjoint, ascending.</summary>
    public List<BlockRun> Stored { get; } = [];

    /// <summary>Set once, in the step in which the range ends.</summary>
    public RangeResult Finished { get; set; }

    /// <summary>The next step must come no later than this time, even without an event.</summary>
    public TimeSpan WakeAt { get; set; }

    public void Clear()
    {
        Promote.Clear();
        Reject.Clear();
        Penalize.Clear();
        Proven.Clear();
        Cancel.Clear();
        Requests.Clear();
        Conflicts.Clear();
        Stored.Clear();
        Finished = RangeResult.None;
        WakeAt = TimeSpan.MaxValue;
    }
}
