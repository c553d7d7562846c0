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

    private const string FailingPortReason = "The node's RPC port returns errors or times out on every request.";

    private static readonly ReplicaHead Ideal = new(Number: 0, LagSeconds: 0, LateSeconds: 0, Behind: 0);

    /// <summary>An unknown status passes, because a fault of OpSync would otherwise take all replicas out of rotation.</summary>
    public static bool Passes(ServingStatus status) =>
        status is ServingStatus.Serving or ServingStatus.FailOpen or ServingStatus.Unknown;

    /// <summary>Returns whether a node serves, given the other nodes of its chain.</summary>
    /// <param name="others">The chain's other nodes whose status is known.</param>
    /// <param name="failsOpen">True to pass the best replicas if none is current.</param>
    public static ServingVerdict Decide(
        ReplicaObservation node, IEnumerable<ReplicaObservation> others, ServingLimits limits = default, bool failsOpen = false)
    {
        if (!DependsOnOthers(node, limits, failsOpen)) return Evaluate(node, limits);

        ReplicaObservation[] rivals = FindRivals(node, [.. others]);

        // If no port is known to work, the fault is probably in OpSync's own access to them.
        bool hasWorkingPort = rivals.Append(node).Any(r => HasWorkingPort(r, limits));

        // Only a current replica can relieve an overloaded one. A stale one would get the whole load, and serve old blocks.
        bool hasCurrentRival = Array.Exists(rivals, r => FitnessOf(r, limits) >= Fitness.CurrentByPort);
        ReplicaObservation[] compared = Array.ConvertAll(rivals, DisregardPortErrors);
        ServingVerdict verdict = Compare(DisregardPortErrors(node), compared, limits, failsOpen);
        return node.IsRpcFailing ? WithUnknownPort(verdict, node) : verdict;

        ReplicaObservation DisregardPortErrors(ReplicaObservation replica) =>
            replica.IsRpcFailing && (!hasWorkingPort || (replica.IsRpcRateLimited && !hasCurrentRival))
                ? replica with { IsRpcFailing = false }
                : replica;
    }

    /// <summary>False if <see cref="Decide"/> does not read the other nodes, so that a caller need not collect them.</summary>
    public static bool DependsOnOthers(ReplicaObservation node, ServingLimits limits, bool failsOpen) =>
        StatusOf(node, limits) switch
        {
            ServingStatus.RpcClosed => node.IsRpcFailing,
            ServingStatus.Behind or ServingStatus.Unreachable or ServingStatus.ExcludedBranch => failsOpen,
            _ => false,
        };

    /// <summary>True if a node counts as a replica. An op-node stands for its client only if the chain lists no client.</summary>
    /// <param name="chain">The nodes of its chain.</param>
    public static bool IsReplica(ReplicaObservation node, IEnumerable<ReplicaObservation> chain) =>
        !node.TakesNoTraffic && (!node.IsOpNode || chain.All(static other => other.IsOpNode || other.TakesNoTraffic));

    /// <summary>Returns the verdict from a node's own observations, which is the first step of <see cref="Decide"/>.</summary>
    public static ServingVerdict Evaluate(ReplicaObservation replica, ServingLimits limits = default)
    {
        ServingStatus status = StatusOf(replica, limits);
        if (status == ServingStatus.RpcClosed && replica.IsRpcFailing) return new ServingVerdict(status, FailingPortReason);
        if (status is not (ServingStatus.Serving or ServingStatus.Behind)) return Verdict(status);

        ReplicaHead head = HeadOf(replica)!;
        string distance = head.Behind switch
        {
            null => "",
            0 when status == ServingStatus.Behind => ", and OpSync has received no newer block",
            { } blocks => $" and {Plural.Of(blocks, "block")} behind",
        };
        return new ServingVerdict(status, string.Create(
            CultureInfo.InvariantCulture, $"The node's head is {head.LagSeconds ?? 0:F0} s old{distance}."));
    }

    /// <summary>
    /// Returns the highest last known head of a node and the replicas that could replace it. An unreachable replica counts,
    /// because users may still reach it. A reorged branch counts only if there is no other.
    /// </summary>
    public static ReplicaHead? FindBestHead(ReplicaObservation node, IEnumerable<ReplicaObservation> others) =>
        FindRivals(node, [.. others]).Prepend(node).Where(IsCandidate)
            .OrderBy(static r => r.IsOnExcludedBranch).ThenByDescending(static r => HeadOf(r)?.Number)
            .Select(HeadOf).FirstOrDefault(static head => head is not null);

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

    /// <summary>Returns the nodes to which a load balancer could send a node's users instead.</summary>
    private static ReplicaObservation[] FindRivals(ReplicaObservation node, ReplicaObservation[] others) => Array.FindAll(
        others,
        other => !other.TakesNoTraffic && (!other.IsOpNode || node.IsOpNode) && (!other.IsKeptBehind || node.IsKeptBehind));

    private static bool HasWorkingPort(ReplicaObservation replica, ServingLimits limits) =>
        StatusOf(replica, limits) == ServingStatus.Serving
        || (replica.Rpc == RpcPortStatus.Responding && IsCandidate(replica));

    /// <summary>False for a replica that fail-open never passes, whatever its head and its port.</summary>
    private static bool IsCandidate(ReplicaObservation replica) =>
        replica is { IsDrained: false, IsRestarting: false } && (!replica.IsOnExcludedBranch || replica.IsReorgedOut);

    private static ServingVerdict WithUnknownPort(ServingVerdict verdict, ReplicaObservation node)
    {
        if (verdict.Status != ServingStatus.Serving) return verdict;
        string reason = node.IsRpcRateLimited
            ? "It is rate-limited, and no other replica serves current blocks."
            : "No other replica's port works either, so users may be unaffected.";
        return new ServingVerdict(ServingStatus.Unknown, $"{FailingPortReason} {reason}");
    }

    private static ServingVerdict Compare(
        ReplicaObservation node, ReplicaObservation[] rivals, ServingLimits limits, bool failsOpen)
    {
        ServingVerdict verdict = Evaluate(node, limits);
        return failsOpen && !verdict.Passes && IsAmongBest(node, rivals, limits)
            ? new ServingVerdict(ServingStatus.FailOpen, $"{verdict.Reason} {Verdict(ServingStatus.FailOpen).Reason}")
            : verdict;
    }

    /// <summary>True if a node that fails its own check can serve, and no rival would serve its users better.</summary>
    private static bool IsAmongBest(ReplicaObservation node, ReplicaObservation[] rivals, ServingLimits limits)
    {
        Fitness own = FitnessOf(node, limits);
        if (own == Fitness.None) return false;

        ReplicaHead head = HeadOf(node)!;
        foreach (ReplicaObservation rival in rivals)
        {
            // A rival without a higher head is no better, even if it was observed just before it exceeded the limit.
            if (own == Fitness.Behind && !node.IsUnreachable && HeadOf(rival)?.Number <= head.Number) continue;
            if (!node.MayRpcBeFailing && MayReplace(head, rival, limits)) continue;

            Fitness other = FitnessOf(rival, limits);
            if (other > own) return false;
            if (other == own && own <= Fitness.Behind && IsWithin(head, HeadOf(rival)!, limits) == false) return false;
        }

        return true;
    }

    /// <summary>A rival's sidecar can remove it before its port counts as failing, so a replica near it passes too.</summary>
    private static bool MayReplace(ReplicaHead head, ReplicaObservation rival, ServingLimits limits) =>
        rival is { MayRpcBeFailing: true, IsRpcRateLimited: false }
        && HeadOf(rival) is { } better && IsWithin(head, better, limits) == true;

    private static Fitness FitnessOf(ReplicaObservation replica, ServingLimits limits)
    {
        // Users do not call the Engine API, so a port that responds shows that the client still serves them.
        bool hasOnlyPort = replica is { IsUnreachable: true, Rpc: RpcPortStatus.Responding };
        ReplicaObservation reached = hasOnlyPort ? replica with { IsUnreachable = false, Head = HeadOf(replica) } : replica;
        return StatusOf(reached, limits) switch
        {
            ServingStatus.Serving => hasOnlyPort ? Fitness.CurrentByPort : Fitness.Current,
            ServingStatus.Behind => Fitness.Behind,
            ServingStatus.ExcludedBranch when replica.IsReorgedOut && HeadOf(replica) is not null => Fitness.ReorgedOut,
            _ => Fitness.None,
        };
    }

    private static ServingStatus StatusOf(ReplicaObservation replica, ServingLimits limits)
    {
        if (FindObstacle(replica) is { } obstacle) return obstacle;
        if (HeadOf(replica) is not { } head || IsWithin(head, Ideal, limits) is not { } isCurrent) return ServingStatus.NoHead;
        return isCurrent ? ServingStatus.Serving : ServingStatus.Behind;
    }

    private static ServingStatus? FindObstacle(ReplicaObservation replica) => replica switch
    {
        { IsRestarting: true } => ServingStatus.Restarting,
        { IsDrained: true } => ServingStatus.Drained,
        { IsUnreachable: true } => ServingStatus.Unreachable,
        { Rpc: RpcPortStatus.Closed } or { IsRpcFailing: true } => ServingStatus.RpcClosed,
        { IsOnExcludedBranch: true } => ServingStatus.ExcludedBranch,
        _ => null,
    };

    /// <summary>The RPC port may belong to another client, so its head is used only if the Engine API cannot be read.</summary>
    private static ReplicaHead? HeadOf(ReplicaObservation replica) =>
        (replica.IsUnauthorized || replica.IsUnreachable) && replica is { Rpc: RpcPortStatus.Responding, RpcHead: { } head }
            ? head
            : replica.Head;

    /// <summary>Returns whether a head is within the limits of a better one; null if a required value is unknown.</summary>
    private static bool? IsWithin(ReplicaHead head, ReplicaHead best, ServingLimits limits)
    {
        // The ages of two heads are from different moments, so their difference would flap at a limit.
        double? distance = (best.Time - head.Time)?.TotalSeconds;
        if (limits == default)
            return head.LateSeconds is { } late ? (distance ?? late - best.LateSeconds) <= LateSecondsMax : null;
        if (limits.MaxLag is not null && head.LagSeconds is null) return null;
        if (limits.MaxBehind is not null && head.Behind is null) return null;
        bool isTooOld = (distance ?? head.LagSeconds - best.LagSeconds) > limits.MaxLag;
        bool isTooFar = head.Behind > best.Behind && head.Behind - best.Behind > limits.MaxBehind;
        return !isTooOld && !isTooFar;
    }

    /// <summary>How well a replica would serve users, from worst to best.</summary>
    private enum Fitness
    {
        None,
        ReorgedOut,
        Behind,

        /// <summary>Only its RPC port shows a current head, and that port may belong to another client.</summary>
        CurrentByPort,

        Current,
    }
}
