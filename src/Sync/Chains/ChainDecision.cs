namespace OpSync.Sync.Chains;

/// <summary>Collects what must follow a change of a chain, in this order: one write, the commands, one notification.</summary>
internal sealed class ChainDecision
{
    public bool MustWrite { get; set; }

    /// <summary>Calls to ranges. They are independent of each other.</summary>
    public List<ChainCommand> Commands { get; } = [];

    /// <summary>True if every range must get its current assignment.</summary>
    public bool MustNotify { get; set; }

    /// <summary>New ranges. If the write fails, their callers get an error, so they must not run.</summary>
    public List<OpenRange> Opened { get; } = [];

    /// <summary>Ranges that stop waiting for pruning. If the write fails, they wait again, because their hold is lost.</summary>
    public List<OpenRange> Admitted { get; } = [];

    public List<OpenRange> Closed { get; } = [];

    public void WriteAndNotify()
    {
        MustWrite = true;
        MustNotify = true;
    }
}

/// <summary>A call to a range.</summary>
internal closed record ChainCommand
{
    public sealed record Start(OpenRange Range) : ChainCommand;

    /// <summary>Starts the range if necessary, and passes its report to <see cref="ChainCore.OnPolled"/>.</summary>
    public sealed record Poll(OpenRange Range) : ChainCommand;

    public sealed record Pause(OpenRange Range, string Caller) : ChainCommand;

    public sealed record Resume(OpenRange Range) : ChainCommand;

    /// <summary>Cancels the range, and passes its last report to <see cref="ChainCore.Close"/>.</summary>
    public sealed record Cancel(string RangeId) : ChainCommand;

    /// <summary>Makes a range check the store for the blocks that it has left to another one.</summary>
    public sealed record CheckStore(string RangeId, bool HasOtherEnded) : ChainCommand;
}
