using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>
/// The commands that the host must execute after a step, in this order: promote, reject, penalize, cancel, request, report.
/// </summary>
/// <remarks>The lists are reused, and are valid until the next step.</remarks>
public sealed class RangeCommands
{
    /// <summary>Blocks verified to be on the chain, to be passed to the store.</summary>
    public List<BlockId> Promote { get; } = [];

    /// <summary>Quarantined blocks that are no longer wanted, proven wrong or not.</summary>
    public List<BlockId> Reject { get; } = [];

    public List<MisbehaviorReport> Penalize { get; } = [];

    /// <summary>The senders of newly verified and stored blocks, with one entry per block.</summary>
    public List<PeerKey> Proven { get; } = [];

    /// <summary>In-flight requests to cancel. Any responses that still arrive are used or dropped.</summary>
    public List<RequestCancellation> Cancel { get; } = [];

    /// <summary>Requests to send.</summary>
    public List<RequestBatch> Requests { get; } = [];

    /// <summary>Hash conflicts, each reported once.</summary>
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
