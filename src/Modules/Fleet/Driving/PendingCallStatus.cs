namespace OpSync.Modules.Fleet.Driving;

/// <summary>Derives a node's status while a call is pending, during which its last status goes stale.</summary>
internal static class PendingCallStatus
{
    /// <summary>How long a call may be pending before the last status is considered stale.</summary>
    public static readonly TimeSpan ResponseGracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>A batch of blocks takes seconds to execute.</summary>
    private static readonly TimeSpan ExecutionMax = TimeSpan.FromMinutes(10);

    /// <summary>A reorg of thousands of blocks takes many minutes.</summary>
    private static readonly TimeSpan ReorgMax = TimeSpan.FromMinutes(20);

    /// <summary>A step that takes longer, outside a reorg, is hanging.</summary>
    private static readonly TimeSpan HangThreshold = TimeSpan.FromSeconds(45);

    /// <summary>Added to that threshold for each further block of a batch.</summary>
    private static readonly TimeSpan HangThresholdPerBlock = TimeSpan.FromSeconds(2);

    /// <summary>True if a call to a client, with its earlier attempts, has been pending for too long.</summary>
    public static bool IsStuck(NodeStep step, TimeSpan elapsed) =>
        (step is NodeStep.Push && elapsed + step.Attempt.Waited >= ExecutionMax)
        || (step is NodeStep.UpdateForkchoice && elapsed + step.Attempt.Waited >= ReorgMax);

    /// <summary>The status to show.</summary>
    /// <param name="before">The status after the last response.</param>
    /// <param name="step">The pending step.</param>
    /// <param name="isReorging">True if the node is switching to another branch, when calls may take minutes.</param>
    /// <param name="ownWait">The part of the step's time in which it waited for OpSync instead of the node.</param>
    public static NodeStatus During(
        NodeStatus before, NodeStep step, Instant since, Instant now, bool isReorging = false, TimeSpan ownWait = default)
    {
        TimeSpan elapsed = now - since;
        if (elapsed < ResponseGracePeriod) return before;
        elapsed += step.Attempt.Waited;
        since -= step.Attempt.Waited;
        string time = $"for {elapsed.TotalSeconds:F0} s";
        ulong further = step is NodeStep.Push batch ? batch.Last - batch.First : 0;
        bool isHanging = !isReorging && elapsed - ownWait >= HangThreshold + (further * HangThresholdPerBlock);
        return step switch
        {
            NodeStep.Push or NodeStep.UpdateForkchoice when isHanging => new NodeStatus(
                NodeState.Unreachable,
                $"The node responds to queries, but a {(step is NodeStep.Push ? "payload" : "forkchoice")} call has been pending "
                    + $"{time}. Check its log, its disk and any proxy before it, and restart it if the call hangs.",
                since),
            NodeStep.Push { Buffered: not null } push => new NodeStatus(
                NodeState.Syncing, $"The node has been executing block {push.First} {time}.", since),
            NodeStep.Push push => new NodeStatus(
                NodeState.Syncing,
                $"OpSync has been sending blocks {push.First} to {push.Last} {time}. The node is executing them, or OpSync is "
                    + "waiting for its store or for memory.",
                since),
            NodeStep.UpdateForkchoice forkchoice => new NodeStatus(
                NodeState.Syncing,
                $"The node has been switching to block {forkchoice.Head.Number} {time}. A deep reorg takes minutes.",
                since),
            NodeStep.FindHeads => before with { Text = $"Checking the client's heads against L1 {time}." },
            _ when before.State is NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped => before,
            _ when elapsed - ownWait < ResponseGracePeriod => new NodeStatus(
                NodeState.Waiting,
                $"OpSync's own store or processors have delayed the latest poll of the node {time}. Check their load.",
                since),
            _ => new NodeStatus(
                NodeState.Unreachable,
                $"The latest poll of the node has been pending {time}. Check whether it hangs or its host is overloaded.",
                since),
        };
    }

    /// <summary>
    /// Returns the status of a node that has all stored blocks while OpSync lacks newer ones. The cause is reported for the
    /// chain.
    /// </summary>
    /// <param name="state">The chain's sync state.</param>
    /// <param name="due">Scheduled time of the first missing block.</param>
    public static NodeStatusView WithChainState(NodeStatusView status, FollowState state, DateTimeOffset due) =>
        status.State == NodeState.AtTip && state is FollowState.Behind or FollowState.CaughtUp
            ? new NodeStatusView(NodeState.Waiting, "The node has all stored blocks, and OpSync has no newer ones.", due)
            : status;

    /// <summary>Returns the age of a node's head, which measures its freshness regardless of its driver or target.</summary>
    /// <param name="head">When that block was due.</param>
    public static TimeSpan AgeOf(DateTimeOffset head, DateTimeOffset now) => now > head ? now - head : TimeSpan.Zero;

    /// <summary>Returns how much older the head is than it should be.</summary>
    /// <param name="due">
    /// Scheduled time of the block that the node should have. Replaces the clock if the tip is unknown or the client is held at a
    /// lagging head.
    /// </param>
    /// <param name="state">The chain's sync state.</param>
    public static TimeSpan LateBy(DateTimeOffset head, DateTimeOffset due, FollowState state, DateTimeOffset now) =>
        AgeOf(head, state >= FollowState.Behind ? now : due);
}
