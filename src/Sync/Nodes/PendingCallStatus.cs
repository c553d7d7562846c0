namespace OpSync.Sync.Nodes;

/// <summary>How a node stands while a call is under way. What it said before is as old as that call.</summary>
public static class PendingCallStatus
{
    /// <summary>So long an answer may take, and what was true before still is.</summary>
    public static readonly TimeSpan ResponseGracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>A client executes some blocks within seconds. To give up thousands takes it many minutes.</summary>
    private static readonly TimeSpan ExecutionMax = TimeSpan.FromMinutes(10), ReorgMax = TimeSpan.FromMinutes(20);

    /// <summary>A step that takes longer, outside a reorg, is hanging. Each further block of a batch adds to the limit.</summary>
    private static readonly TimeSpan HangThreshold = TimeSpan.FromSeconds(45), HangThresholdPerBlock = TimeSpan.FromSeconds(2);

    /// <summary>True if a client has been at a call for too long.</summary>
    public static bool IsStuck(NodeStep step, TimeSpan elapsed) =>
        step is NodeStep.Push && elapsed >= ExecutionMax || step is NodeStep.Choose && elapsed >= ReorgMax;

    /// <summary>The status to show.</summary>
    /// <param name="before">That of the last answer.</param>
    /// <param name="step">What the node is asked to do.</param>
    /// <param name="isReorging">True if the node is switching to another branch, when calls may take minutes.</param>
    public static NodeStatus During(NodeStatus before, NodeStep step, Instant since, Instant now, bool isReorging = false)
    {
        TimeSpan elapsed = now - since;
        if (elapsed < ResponseGracePeriod) return before;
        string time = $"for {elapsed.TotalSeconds:F0} s";
        ulong further = step is NodeStep.Push batch ? batch.Last - batch.First : 0;
        bool isHanging = !isReorging && elapsed >= HangThreshold + (further * HangThresholdPerBlock);
        return step switch
        {
            NodeStep.Push or NodeStep.Choose when isHanging => new NodeStatus(
                NodeState.Unreachable,
                $"The node responds to queries, but a {(step is NodeStep.Push ? "payload" : "forkchoice")} call has been pending "
                    + $"{time}. Check its log and disk, and restart it if the call hangs.",
                since),
            NodeStep.Push push => new NodeStatus(
                NodeState.Syncing, $"It has been working on blocks {push.First} to {push.Last} {time}.", since),
            NodeStep.Choose forkchoice => new NodeStatus(
                NodeState.Syncing,
                $"It has been going over to block {forkchoice.Head.Number} {time}. To give up many blocks takes minutes.",
                since),
            NodeStep.FindHeads => before with { Text = $"L1 has been asked {time} which of its blocks still count." },
            _ when before.State is NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped => before,
            _ => new NodeStatus(NodeState.Unreachable, $"It has not answered {time}.", since),
        };
    }

    /// <summary>The status of a node that has all that is stored here, while the chain itself is late. Why that is so, the chain
    /// says, and not each of its nodes.</summary>
    /// <param name="state">How the chain stands.</param>
    /// <param name="due">When the first block was due that the chain lacks here.</param>
    public static NodeStatusView WithChainState(NodeStatusView status, FollowState state, DateTimeOffset due) =>
        status.State == NodeState.AtTip && state is FollowState.Behind or FollowState.CaughtUp
            ? new NodeStatusView(NodeState.Waiting, "It has every block that is stored here; the chain itself is late.", due)
            : status;

    /// <summary>How old a node's newest block is: that is how fresh the node is, whoever drives it and wherever it is
    /// kept.</summary>
    /// <param name="head">When that block was due.</param>
    public static TimeSpan AgeOf(DateTimeOffset head, DateTimeOffset now) => now > head ? now - head : TimeSpan.Zero;

    /// <summary>How much older that is than it should be.</summary>
    /// <param name="due">When the newest block was due that it should have. It counts in place of the clock where nobody knows
    /// the tip, and for a client that is kept behind.</param>
    /// <param name="state">How the chain stands.</param>
    public static TimeSpan LateBy(DateTimeOffset head, DateTimeOffset due, FollowState state, DateTimeOffset now) =>
        AgeOf(head, state >= FollowState.Behind ? now : due);
}
