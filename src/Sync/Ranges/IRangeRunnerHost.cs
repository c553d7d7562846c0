using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Sync.Ranges;

/// <summary>
/// The side effects that a range needs, implemented by its grain and by the simulation. All calls are fire-and-forget. Results
/// are reported to the <see cref="RangeRunner"/>, possibly before the call returns.
/// </summary>
public interface IRangeRunnerHost
{
    /// <summary>Monotonic time.</summary>
    TimeSpan Now { get; }

    /// <summary>Promotes quarantined blocks to the store. <see cref="RangeEvent.PromoteAnswered"/> follows.</summary>
    void Promote(BlockId[] blocks);

    /// <summary>Drops a block from quarantine.</summary>
    void Reject(BlockId block);

    void ReportMisbehavior(MisbehaviorReport report);

    /// <summary>
    /// Credits a peer for blocks that were verified and stored. If the call is lost, the peer's score is merely lower.
    /// </summary>
    void CreditVerified(PeerKey peer, int blocks);

    /// <summary>Cancels requests at a peer: the given ones, or all of this range for null.</summary>
    void Cancel(PeerKey peer, ulong[]? requestIds);

    /// <summary>Requests blocks from a peer. <see cref="RangeRunner.OnAccepted"/> follows.</summary>
    /// <param name="isUnproductive">The value for <see cref="PeerRequester.IsUnproductive"/>.</param>
    void RequestBlocks(PeerKey peer, BlockRequest[] items, int priority, bool isUnproductive);

    /// <summary>Claims a share of the silo's memory.</summary>
    /// <param name="held">Bytes that the range has requested or holds.</param>
    /// <returns>The granted share.</returns>
    WindowShare Claim(int priority, WindowShare wanted, long held);

    /// <summary>Handles the remaining results of a step. Called before <see cref="Finish"/>.</summary>
    void OnStepped(RangeCommands done);

    void Finish(RangeResult result);
}
