using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>What a range needs done around it: by its grain, and in the simulation. Nobody waits for any of this. What comes of
/// it is told to the <see cref="RangeRunner"/>, even in the middle of the call.</summary>
public interface IRangeRunnerHost
{
    /// <summary>Monotonic time.</summary>
    TimeSpan Now { get; }

    /// <summary>Has blocks stored that wait in quarantine. <see cref="RangeEvent.PromoteAnswered"/> follows.</summary>
    void Promote(BlockId[] blocks);

    /// <summary>Drops a block from quarantine.</summary>
    void Reject(BlockId block);

    void ReportMisbehavior(MisbehaviorReport report);

    /// <summary>Tells a peer how many of its blocks are proven and stored. If that is lost, its score is lower.</summary>
    void CreditVerified(PeerKey peer, int blocks);

    /// <summary>Cancels requests at a peer: the given ones, or all of this range for null.</summary>
    void Cancel(PeerKey peer, ulong[]? requestIds);

    /// <summary>Asks a peer for blocks. <see cref="RangeRunner.OnAccepted"/> follows.</summary>
    void RequestBlocks(PeerKey peer, BlockRequest[] items, int priority);

    /// <summary>Claims a share of the silo's memory.</summary>
    /// <param name="held">Bytes that the range has asked for or holds.</param>
    /// <returns>How much the range has got.</returns>
    WindowShare Claim(int priority, WindowShare wanted, long held);

    /// <summary>Whatever else follows from a step, before <see cref="Finish"/>.</summary>
    void OnStepped(RangeCommands done);

    void Finish(RangeResult result);
}
