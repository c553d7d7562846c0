using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.Choosing;

/// <summary>Behind one address of a source there may be several nodes, and one of them may be on another branch. Then its word
/// goes to and fro, and the sequencer decides which of them counts.</summary>
internal sealed class SourceSwings
{
    /// <summary>Who goes to and fro within this time is not one node.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(15);

    private ulong? _agreed;   // its last safe block on the sequencer's branch
    private Instant? _leftAt, _swungAt;

    /// <summary>Takes a word.</summary>
    /// <param name="isSigned">True if the sequencer's newest block and the safe one are of one branch; null if unknown.</param>
    /// <returns>False if it counts for nothing.</returns>
    public bool Take(BlockId safe, bool? isSigned, Instant now)
    {
        bool isSwinging = now - _swungAt < Memory;
        if (isSigned == false)
        {
            if (!isSwinging) _leftAt = now;
            return !isSwinging;
        }

        if (isSigned is null) return true;
        bool isBack = now - _leftAt < Memory && safe.Number > _agreed;
        (_agreed, _swungAt) = (safe.Number, isBack || isSwinging ? now : null);
        return true;
    }
}
