using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>
/// Translates between the messages of Contracts, which are versioned, and the types of the core, which are not.
/// </summary>
internal static class RangeMessages
{
    public static RangeEvent.PeersChanged ToPeers(this RangeContext context) => new(
        Array.ConvertAll(context.Peers, o => o with { InFlightMax = Math.Max(1, o.InFlightMax) }),
        context.PeerProblems,
        Array.ConvertAll(context.Awaited ?? [], id => new PeerKey(id)));

    public static RangeState ToState(this RangeResult result) => result switch
    {
        RangeResult.Complete => RangeState.Complete,
        RangeResult.AnchorMismatch => RangeState.AnchorMismatch,
        RangeResult.DoesNotAttach => RangeState.DoesNotAttach,
        RangeResult.DeadlinePassed => RangeState.DeadlinePassed,
        RangeResult.Cancelled => RangeState.Cancelled,
        _ => RangeState.Running,
    };

    public static RangeResult ToResult(this RangeState state) => state switch
    {
        RangeState.Complete => RangeResult.Complete,
        RangeState.AnchorMismatch => RangeResult.AnchorMismatch,
        RangeState.DoesNotAttach => RangeResult.DoesNotAttach,
        RangeState.DeadlinePassed => RangeResult.DeadlinePassed,
        RangeState.Cancelled => RangeResult.Cancelled,
        RangeState.Unknown or RangeState.Running or RangeState.Paused => RangeResult.None,
    };

    public static PromoteOutcome ToOutcome(this PromoteVerdict verdict) => verdict switch
    {
        PromoteVerdict.Queued => PromoteOutcome.Queued,
        PromoteVerdict.Missing => PromoteOutcome.Missing,
        PromoteVerdict.Busy => PromoteOutcome.Busy,
        PromoteVerdict.Stored => PromoteOutcome.Stored,
        _ => PromoteOutcome.Unknown,
    };

    public static bool HasEnded(this RangeState state) => state >= RangeState.Complete;
}
