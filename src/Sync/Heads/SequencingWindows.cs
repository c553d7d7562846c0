using OpSync.Codec.OpStack;

namespace OpSync.Sync.Heads;

/// <summary>Converts sequencing windows from L1 blocks to time.</summary>
public static class SequencingWindows
{
    public const double EthereumBlockSeconds = 12;

    /// <summary>The block time of the fastest rollup that can be an L1.</summary>
    private const double BlockSecondsMin = 0.2;

    /// <summary>
    /// Returns the average L1 block time from genesis to a block. The rollup config omits it, and L1 may be another rollup.
    /// </summary>
    public static double L1BlockSeconds(ChainSpec chain, L2BlockRef block)
    {
        if (block.L1Origin is not { } origin || origin.Number <= chain.L1Genesis.Number) return EthereumBlockSeconds;
        double elapsed = chain.TimestampOf(block.Id.Number) - chain.GenesisTime;
        return Math.Clamp(elapsed / (origin.Number - chain.L1Genesis.Number), BlockSecondsMin, EthereumBlockSeconds);
    }
}
