using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Behind one address of a source there may be several nodes, and one of them may be on another branch. Then its word
/// goes to and fro, and the sequencer decides which of them counts.</summary>
internal sealed class SourceFlapDetector
{
    /// <summary>Who goes to and fro within this time is not one node.</summary>
    private static readonly TimeSpan FlapWindow = TimeSpan.FromSeconds(15);

    private ulong? _agreed;   // its last safe block on the sequencer's branch
    private Instant? _divergedAt, _flappedAt;

    /// <summary>Takes a word.</summary>
    /// <param name="isSigned">True if the sequencer's newest block and the safe one are of one branch; null if unknown.</param>
    /// <returns>False if it counts for nothing.</returns>
    public bool Accept(BlockId safe, bool? isSigned, Instant now)
    {
        bool isFlapping = now - _flappedAt < FlapWindow;
        if (isSigned == false)
        {
            if (!isFlapping) _divergedAt = now;
            return !isFlapping;
        }

        if (isSigned is null) return true;
        bool isBack = now - _divergedAt < FlapWindow && safe.Number > _agreed;
        (_agreed, _flappedAt) = (safe.Number, isBack || isFlapping ? now : null);
        return true;
    }
}
