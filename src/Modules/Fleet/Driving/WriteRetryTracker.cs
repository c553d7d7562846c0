using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>Counts the writes to a node that got no response since one last made progress.</summary>
/// <remarks>
/// A response alone resets nothing: a client that hangs on one block still accepts the blocks that it has. Nor does a new head
/// below the unanswered write's block, because a client in execution-layer sync moves by itself.
/// </remarks>
internal sealed class WriteRetryTracker
{
    /// <summary>A write that begins later than this after an unanswered one is no retry, as after a time on standby.</summary>
    private static readonly TimeSpan RetryWindow = TimeSpan.FromSeconds(30);

    /// <summary>The most that one step adds to that time, because a suspended process is no sign of a recovered node.</summary>
    private static readonly TimeSpan StepTimeMax = TimeSpan.FromSeconds(10);

    private int _retries;
    private BlockId? _head;
    private Instant _firstBegunAt;
    private Instant _lastStepAt;
    private TimeSpan _sinceUnanswered;
    private ulong? _unansweredHeight;   // null unless the latest write got no response

    /// <summary>The latest write and its start; null before the first one.</summary>
    public (NodeStep Step, Instant BegunAt)? Latest { get; private set; }

    /// <summary>Returns a write with its <see cref="NodeStep.Attempt"/>, and any other step unchanged.</summary>
    public NodeStep Begin(NodeStep step, BlockId? head, ulong reorgDepth, Instant now)
    {
        _sinceUnanswered += now - _lastStepAt < StepTimeMax ? now - _lastStepAt : StepTimeMax;
        _lastStepAt = now;
        if (step is not (NodeStep.Push or NodeStep.Resend or NodeStep.UpdateForkchoice)) return step;

        bool hasProgressed = head != _head && (_unansweredHeight is null || head?.Number >= _unansweredHeight);
        if (hasProgressed || _sinceUnanswered > RetryWindow) _retries = 0;
        if (_retries == 0) _firstBegunAt = now;
        _head = head;
        _unansweredHeight = null;

        WriteAttempt attempt = new(_retries, now - _firstBegunAt, reorgDepth);
        if (attempt != default) step = step with { Attempt = attempt };
        Latest = (step, now);
        return step;
    }

    /// <param name="payload">The block of a batch that got no response, or null.</param>
    public void OnUnanswered(BlockId? payload, Instant now)
    {
        _retries++;
        _lastStepAt = now;
        _sinceUnanswered = TimeSpan.Zero;
        _unansweredHeight = Latest?.Step switch
        {
            NodeStep.Push push => payload?.Number ?? push.First,
            NodeStep.Resend resend => resend.Block.Number,
            NodeStep.UpdateForkchoice update => update.Head.Number,
            _ => null,
        };
    }

    /// <summary>Records that the node may have restarted, which ends the work of all earlier calls.</summary>
    public void OnUnreachable() => _retries = 0;
}
