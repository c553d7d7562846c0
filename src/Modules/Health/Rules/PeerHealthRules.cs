using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;

namespace OpSync.Modules.Health.Rules;

/// <summary>Reports the operator's peers and RPC endpoints that are unusable or keep failing.</summary>
/// <remarks>
/// Public peers are expected to come and go, and a rate-limited endpoint is still usable. A client that OpSync itself disconnects
/// has no fault to repair.
/// </remarks>
internal static class PeerHealthRules
{
    /// <param name="isReported">True if another finding reports that the chain has no usable peer.</param>
    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, ChainReport chain, bool isReported) =>
        FindFaulty(snapshot, chain).Select(peer =>
        {
            // The data source's link has already waited for a lasting failure.
            bool isUsable = chain.UsablePeerIds.Contains(peer.PeerId);
            bool mayOpen = !isReported && (!isUsable || peer.Failure is { IsLasting: true });
            TimeSpan gracePeriod = isUsable ? TimeSpan.Zero : ChainHealthRules.StallGracePeriod;
            return new HealthFinding(Conditions.PeerUnreachable, $"Peer {peer.PeerId} {peer.Problem}.")
            {
                Peer = peer.PeerId,
                GracePeriod = mayOpen ? gracePeriod : HealthFinding.KeepOpenOnly,
                IsPlanned = !mayOpen,
                Advice = peer.Failure?.Error.Advice ?? $"Run 'opsync peers show {peer.PeerId}' for details.",
            };
        });

    /// <summary>Returns the advice for the first of the operator's data sources that fails, or null.</summary>
    public static string? FindAdvice(ChainReport chain) =>
        Array.Find(chain.PeerProblems, static p => p is { IsOperators: true, Failure: not null }).Failure?.Error.Advice;

    /// <summary>True if a range waits for a block that a data source fails to serve, which has its own incident.</summary>
    public static bool ExplainsStall(RangeReport range, ChainSnapshot snapshot) =>
        range is { Stall: StallReason.NoPeers or StallReason.NobodyHasHeight or StallReason.RateLimited, Missing: [var next, ..] }
        && snapshot.Chain is { } chain && FindFaulty(snapshot, chain).Any(p => p.Failure?.AffectsBlock(next) == true);

    private static IEnumerable<PeerProblem> FindFaulty(ChainSnapshot snapshot, ChainReport chain) => chain.PeerProblems
        .Where(static p => p is { IsOperators: true, NeedsUnstoredBlocks: false })
        .Where(p => !chain.UsablePeerIds.Contains(p.PeerId) || (p.Failure is { } failure && !IsAboveTip(failure, snapshot)));

    /// <summary>Some providers return an error for a block that does not exist yet, which only a caller requests.</summary>
    private static bool IsAboveTip(SourceFailure failure, ChainSnapshot snapshot) =>
        snapshot.Heads is { State: not FollowState.Off, Unsafe: { } tip } && failure.Heights?.First > tip.Id.Number;
}
