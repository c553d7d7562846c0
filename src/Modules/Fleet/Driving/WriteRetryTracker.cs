using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>Counts the writes to a node that got no response since its head last moved.</summary>
/// <remarks>A response alone resets nothing: a client that hangs on one block still accepts the blocks that it has.</remarks>
internal sealed class WriteRetryTracker
{
    /// <summary>A write that begins later than this after an unanswered one is no retry, as after a time on standby.</summary>
    private static readonly TimeSpan RetryWindow = TimeSpan.FromSeconds(30);

    private int _retries;
    private BlockId? _head;
    private Instant _firstBegunAt;
    private Instant _endedAt;

    /// <summary>The latest write and its start; null before the first one.</summary>
    public (NodeStep Step, Instant BegunAt)? Latest { get; private set; }

    /// <summary>Returns a write with its <see cref="NodeStep.Attempt"/>, and any other step unchanged.</summary>
    public NodeStep Begin(NodeStep step, BlockId? head, ulong reorgDepth, Instant now)
    {
        if (step is not (NodeStep.Push or NodeStep.Resend or NodeStep.UpdateForkchoice)) return step;
        if (head != _head || now - _endedAt > RetryWindow) _retries = 0;
        if (_retries == 0) _firstBegunAt = now;
        _head = head;

        WriteAttempt attempt = new(_retries, now - _firstBegunAt, reorgDepth);
        if (attempt != default) step = step with { Attempt = attempt };
        Latest = (step, now);
        return step;
    }

    public void OnUnanswered(Instant now)
    {
        _retries++;
        _endedAt = now;
    }

    /// <summary>Records that the node may have restarted, which ends the work of all earlier calls.</summary>
    public void OnUnreachable() => _retries = 0;
}
