using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Schedules the <see cref="NodeStep.Confirm"/> steps of a client, and keeps each result for one update.</summary>
/// <remarks>A client moves its head before it validates the other two hashes, so only confirmed tags are sent.</remarks>
internal sealed class SafeFinalizedTracker
{
    /// <summary>Retry delay for tags that were not confirmed.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    /// <summary>After the client has rejected tags, it gets none for this long, so that its head still advances.</summary>
    private static readonly TimeSpan RejectedRetryDelay = TimeSpan.FromMinutes(1);

    private (BlockId Head, HeadTags Tags) _requested;
    private HeadTags _confirmed;
    private Instant _retryAt;
    private Instant _rejectedUntil;

    /// <summary>Returns true if the tags may be confirmed now.</summary>
    /// <param name="isBatch">
    /// True if the head still waits for its forkchoice update. It waits for one confirmation, even if the target moves meanwhile.
    /// </param>
    public bool TryBeginConfirmation(BlockId head, HeadTags wanted, bool isBatch, Instant now)
    {
        bool isRepeated = (wanted == _requested.Tags && now < _retryAt) || (isBatch && head == _requested.Head);
        if (isRepeated || now < _rejectedUntil) return false;
        _requested = (head, wanted);
        _retryAt = now + RetryDelay;
        return true;
    }

    /// <summary>Records the tags that are linked to the delivered head.</summary>
    public void OnConfirmed(HeadTags tags) => _confirmed = tags;

    /// <summary>Removes the confirmed tags, and returns those that the target has not withdrawn since.</summary>
    public HeadTags TakeConfirmed(in NodeSyncTarget target)
    {
        (BlockId? safe, BlockId? finalized) = _confirmed;
        _confirmed = default;
        return new HeadTags(
            safe?.Number <= target.Safe?.Number ? safe : null, finalized?.Number <= target.Finalized?.Number ? finalized : null);
    }

    /// <summary>Records that the client accepted tags. If it loses them in a restart, they are sent again immediately.</summary>
    public void OnAccepted() => _retryAt = default;

    /// <summary>Records that the client rejected the safe and finalized blocks.</summary>
    public void OnRejected(Instant now) => _rejectedUntil = now + RejectedRetryDelay;

    /// <summary>Clears the confirmation, because the client's branch is unknown.</summary>
    public void Reset() => _confirmed = default;
}
