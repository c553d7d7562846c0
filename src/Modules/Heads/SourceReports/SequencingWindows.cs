using OpSync.Codec.OpStack;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>Converts sequencing windows from L1 blocks to time.</summary>
internal static class SequencingWindows
{
    public const double EthereumBlockSeconds = 12;

    /// <summary>The block time of the fastest rollup that can be an L1.</summary>
    public const double BlockSecondsMin = 0.2;

    /// <summary>
    /// Returns the average L1 block time from genesis to a block. The rollup config omits it, and L1 may be another rollup.
    /// </summary>
    public static double L1BlockSeconds(ChainSpec chain, L2BlockRef block) =>
        L1BlockSeconds(chain, new L2BlockRef(chain.Genesis, default, chain.GenesisTime, chain.L1Genesis, 0), block);

    /// <summary>Returns the average L1 block time between two blocks; Ethereum's unless the L1 origin has advanced.</summary>
    public static double L1BlockSeconds(ChainSpec chain, L2BlockRef first, L2BlockRef last)
    {
        if (first.L1Origin is not { } from || last.L1Origin is not { } to || to.Number <= from.Number)
            return EthereumBlockSeconds;
        TimeSpan elapsed = FindEpochStart(chain, last) - FindEpochStart(chain, first);
        return Math.Clamp(elapsed.TotalSeconds / (to.Number - from.Number), BlockSecondsMin, EthereumBlockSeconds);
    }

    /// <summary>Returns the time of the first block with the same L1 origin, so that only whole epochs are measured.</summary>
    private static DateTimeOffset FindEpochStart(ChainSpec chain, L2BlockRef block) =>
        chain.TimeOf(block.Id.Number - Math.Min(block.SequenceNumber, block.Id.Number));
}
