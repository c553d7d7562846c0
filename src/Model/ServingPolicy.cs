using System.Globalization;

namespace OpSync.Model;

/// <summary>Limits for a current head. Without either, <see cref="ServingPolicy.LateSecondsMax"/> applies.</summary>
/// <param name="MaxLag">Maximum age of the head in seconds.</param>
/// <param name="MaxBehind">Maximum number of blocks behind the chain's latest known block.</param>
public readonly record struct ServingLimits(double? MaxLag = null, ulong? MaxBehind = null);

/// <summary>Decides whether a replica serves users, for health checks, rolling restarts, the status and the sidecar.</summary>
public static class ServingPolicy
{
    /// <summary>Default limit for <see cref="ReplicaHead.LateSeconds"/>.</summary>
    public const double LateSecondsMax = 30;

    private static readonly ReplicaHead Ideal = new(Number: 0, LagSeconds: 0, LateSeconds: 0, Behind: 0);

    /// <summary>An unknown status passes, because a fault of OpSync would otherwise take all replicas out of rotation.</summary>
    public static bool Passes(ServingStatus status) =>
        status is ServingStatus.Serving or ServingStatus.FailOpen or ServingStatus.Unknown;

    /// <summary>Returns the verdict for one replica.</summary>
    public static ServingVerdict Evaluate(ReplicaObservation replica, ServingLimits limits = default)
    {
        if (FindObstacle(replica) is { } obstacle) return Verdict(obstacle);
        if (HeadOf(replica) is not { } head || IsWithin(head, Ideal, limits) is not { } isCurrent)
        {
            return Verdict(ServingStatus.NoHead);
        }

        string reason = string.Create(
            CultureInfo.InvariantCulture,
            $"The node's head is {head.LagSeconds ?? 0:F0} s old and {Plural.Of(head.Behind ?? 0, "block")} behind.");
        return new ServingVerdict(isCurrent ? ServingStatus.Serving : ServingStatus.Behind, reason);
    }

    /// <summary>As <see cref="Evaluate"/>, but if no replica is current, the limits count from the best one.</summary>
    /// <param name="others">The chain's other replicas whose status is known.</param>
    public static ServingVerdict EvaluateFailOpen(
        ReplicaObservation replica, IEnumerable<ReplicaObservation> others, ServingLimits limits = default)
    {
        ServingVerdict verdict = Evaluate(replica, limits);
        if (verdict.Status != ServingStatus.Behind) return verdict;

        // A replica without a higher head is no better, even if it was observed just before it exceeded the limit.
        ReplicaHead head = HeadOf(replica)!;
        foreach (ReplicaObservation other in others.Where(o => HeadOf(o)?.Number > head.Number))
        {
            if (other.IsKeptBehind && !replica.IsKeptBehind) continue;
            ServingStatus status = Evaluate(other, limits).Status;
            if (status == ServingStatus.Serving) return verdict;
            if (status == ServingStatus.Behind && IsWithin(head, HeadOf(other)!, limits) == false) return verdict;
        }

        return new ServingVerdict(ServingStatus.FailOpen, $"{verdict.Reason} {Verdict(ServingStatus.FailOpen).Reason}");
    }

    /// <summary>Returns the highest last known head. An unreachable replica counts, because users may still reach it.</summary>
    public static ReplicaHead? FindBestHead(IEnumerable<ReplicaObservation> replicas) => replicas
        .Where(static r => r is { IsDrained: false, IsRestarting: false, IsOnExcludedBranch: false })
        .Select(HeadOf).MaxBy(static head => head?.Number);

    /// <summary>Returns a status with its general description.</summary>
    public static ServingVerdict Verdict(ServingStatus status) => new(status, status switch
    {
        ServingStatus.Serving => "The node responds with a current head.",
        ServingStatus.FailOpen => "Failing open: no node of the chain is current.",
        ServingStatus.Behind => "The node's head is too old.",
        ServingStatus.NoHead => "The node's head is unknown.",
        ServingStatus.Unreachable => "The node is unreachable.",
        ServingStatus.RpcClosed => "The node's RPC port refuses connections.",
        ServingStatus.ExcludedBranch => "The node's head is on a non-canonical branch.",
        ServingStatus.Drained => "The node is drained.",
        ServingStatus.Restarting => "The node is in a rolling restart.",
        _ => "The node's status is unknown, because OpSync's silos or store are not responding.",
    });

    private static ServingStatus? FindObstacle(ReplicaObservation replica) => replica switch
    {
        { IsRestarting: true } => ServingStatus.Restarting,
        { IsDrained: true } => ServingStatus.Drained,
        { IsUnreachable: true } => ServingStatus.Unreachable,
        { Rpc: RpcPortStatus.Closed } => ServingStatus.RpcClosed,
        { IsOnExcludedBranch: true } => ServingStatus.ExcludedBranch,
        _ => null,
    };

    /// <summary>The RPC port may belong to another client, so its head is used only if the Engine API cannot be read.</summary>
    private static ReplicaHead? HeadOf(ReplicaObservation replica) =>
        replica is { IsUnauthorized: true, Rpc: RpcPortStatus.Responding, RpcHead: { } head } ? head : replica.Head;

    /// <summary>Returns whether a head is within the limits of a better one; null if a required value is unknown.</summary>
    private static bool? IsWithin(ReplicaHead head, ReplicaHead best, ServingLimits limits)
    {
        if (limits == default) return head.LateSeconds is { } late ? late - best.LateSeconds <= LateSecondsMax : null;
        if (limits.MaxLag is not null && head.LagSeconds is null) return null;
        if (limits.MaxBehind is not null && head.Behind is null) return null;
        bool isTooOld = head.LagSeconds - best.LagSeconds > limits.MaxLag;
        bool isTooFar = head.Behind > best.Behind && head.Behind - best.Behind > limits.MaxBehind;
        return !isTooOld && !isTooFar;
    }
}
