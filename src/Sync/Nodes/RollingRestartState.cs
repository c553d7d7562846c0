namespace OpSync.Sync.Nodes;

/// <summary>The wish to restart nodes in turn.</summary>
/// <param name="Holder">Names the command that runs the scripts.</param>
/// <param name="Names">The nodes; null for all that nobody has paused.</param>
public sealed record RollingRestartSpec(string Holder, string[]? Names, RollingRestartOptions Rules)
{
    /// <summary>True to forget how far an earlier turn came.</summary>
    public bool IsFromStart { get; init; }
}

/// <summary>How nodes are restarted in turn.</summary>
public sealed record RollingRestartOptions
{
    /// <summary>Nodes that may be away at a time.</summary>
    public int AtOnce { get; init; } = 1;

    /// <summary>So many nodes of a chain stay at the tip; null for <see cref="MinAvailable"/>.</summary>
    public int? LeastAtTip { get; init; }

    /// <summary>So long a node has to be at the tip before the next one goes.</summary>
    public TimeSpan Settle { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Time between the word to balancers and the script.</summary>
    public TimeSpan Drain { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A node that gets no nearer to the tip for this long stays away.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Nodes that stay at the tip: all but those that go, and a tenth that may be late for reasons of their own. One
    /// stays in any case, unless there is only one.</summary>
    /// <param name="count">Nodes of the chain.</param>
    public int MinAvailable(int count) => LeastAtTip ?? Math.Max(count > 1 ? 1 : 0, count - AtOnce - (count / 10));
}

/// <summary>A node in a turn.</summary>
/// <param name="ExitCode">What its script ended with; null if it has not.</param>
public sealed record RollingRestartNode(
    string Name, RollingRestartStage Stage = RollingRestartStage.Waiting, int? ExitCode = null)
{
    /// <summary>True from the start of draining until the node has recovered.</summary>
    public bool IsOut => Stage is RollingRestartStage.Leaving or RollingRestartStage.Away or RollingRestartStage.Returning;

    /// <summary>True if nobody goes after this one.</summary>
    public bool HasFailed => Stage is RollingRestartStage.Failed or RollingRestartStage.Absent;
}

/// <summary>Nodes that are restarted in turn, and how far that is. It is written down before anybody acts on it.</summary>
/// <param name="Holder">Names the command that runs the scripts.</param>
/// <param name="IsAll">True if all nodes were meant, and not some by name.</param>
public sealed record RollingRestartState(string Holder, bool IsAll, RollingRestartOptions Rules, RollingRestartNode[] Nodes)
{
    /// <summary>False if that command has been silent for too long. Then no node is out.</summary>
    public bool IsHeld { get; init; } = true;

    /// <summary>True if nothing more happens by itself: all are done, or one has failed and no other is out.</summary>
    public bool IsOver => Nodes.All(static n => n.Stage == RollingRestartStage.Done)
        || Nodes.Any(static n => n.HasFailed) && !Nodes.Any(static n => n.IsOut);
}

/// <summary>What the next node waits for.</summary>
/// <param name="Node">The next node.</param>
/// <param name="Least">So many others must be at the tip; 0 if the node itself is paused.</param>
/// <param name="AtTip">So many are.</param>
/// <param name="Late">Those that are not.</param>
public sealed record RollingRestartWaitReason(string Node, int Least, int AtTip, string[] Late);
