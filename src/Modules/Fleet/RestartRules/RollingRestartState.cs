namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>A request for a rolling restart.</summary>
/// <param name="Holder">Identifies the command that runs the scripts.</param>
/// <param name="Names">The nodes; null for all that are neither paused nor observed.</param>
internal sealed record RollingRestartSpec(string Holder, string[]? Names, RollingRestartOptions Rules)
{
    /// <summary>True to discard the progress of an earlier rolling restart.</summary>
    public bool IsFromStart { get; init; }

    /// <summary>Fingerprint of the script; null if unknown.</summary>
    public string? Script { get; init; }
}

/// <summary>Options of a rolling restart.</summary>
internal sealed record RollingRestartOptions
{
    /// <summary>Maximum number of unavailable nodes.</summary>
    public int AtOnce { get; init; } = 1;

    /// <summary>Minimum number of nodes per chain that stay at the tip; null for <see cref="MinAvailable"/>.</summary>
    public int? LeastAtTip { get; init; }

    /// <summary>Minimum time at the tip before the next node is restarted.</summary>
    public TimeSpan Settle { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Drain time between marking a node unready and running its script.</summary>
    public TimeSpan Drain { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Progress deadline: a node whose lag does not shrink for this long has failed.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Returns how many nodes must stay at the tip: all except those being restarted and a tenth that may lag for other reasons.
    /// At least one, unless the chain has only one node.
    /// </summary>
    /// <param name="count">Nodes of the chain.</param>
    public int MinAvailable(int count) => LeastAtTip ?? Math.Max(count > 1 ? 1 : 0, count - AtOnce - (count / 10));
}

/// <summary>A node in a rolling restart.</summary>
/// <param name="ExitCode">Exit code of its script; null until that ends.</param>
internal sealed record RollingRestartNode(
    string Name, RollingRestartStage Stage = RollingRestartStage.Waiting, int? ExitCode = null)
{
    /// <summary>Fingerprint of the script that ended last for this node; null if none did, or if it is unknown.</summary>
    public string? Script { get; init; }

    /// <summary>True if its RPC port responded before the script ran.</summary>
    public bool HadRpc { get; init; }

    /// <summary>True if a driver other than OpSync advanced it before the script ran.</summary>
    public bool HadOwnDriver { get; init; }

    /// <summary>Why the node has not recovered since its script ended.</summary>
    public RecoveryObstacle Obstacle { get; init; }

    /// <summary>True from the start of draining until the node has recovered.</summary>
    public bool IsOut => Stage is RollingRestartStage.Leaving or RollingRestartStage.Away or RollingRestartStage.Returning;

    /// <summary>True if this node stops the rolling restart.</summary>
    public bool HasFailed => Stage is RollingRestartStage.Failed or RollingRestartStage.Absent;
}

/// <summary>The progress of a rolling restart. Persisted before it is acted on.</summary>
/// <param name="Holder">Identifies the command that runs the scripts.</param>
/// <param name="IsAll">True if all nodes were requested rather than a list of names.</param>
internal sealed record RollingRestartState(string Holder, bool IsAll, RollingRestartOptions Rules, RollingRestartNode[] Nodes)
{
    /// <summary>Fingerprint of the holder's script; null if unknown.</summary>
    public string? Script { get; init; }

    /// <summary>False if the command timed out, in which case all nodes are in service.</summary>
    public bool IsHeld { get; init; } = true;

    /// <summary>True if all nodes are done, or one has failed and no other is out of service.</summary>
    public bool IsOver => Nodes.All(static n => n.Stage == RollingRestartStage.Done)
        || (Nodes.Any(static n => n.HasFailed) && !Nodes.Any(static n => n.IsOut));
}

/// <summary>What the next node waits for.</summary>
/// <param name="Node">The next node.</param>
/// <param name="Least">Number of other nodes that must be at the tip; 0 if the node itself is paused.</param>
/// <param name="AtTip">Number of other nodes that are at the tip.</param>
/// <param name="Late">The other nodes that are not at the tip.</param>
internal sealed record RollingRestartWaitReason(string Node, int Least, int AtTip, string[] Late);
