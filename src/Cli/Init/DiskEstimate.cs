using OpSync.Cli.Output;
using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Init;

/// <summary>Estimates the disk space that a chain's blocks need. docs/guide/install.md has the samples.</summary>
internal static class DiskEstimate
{
    private const long OpMainnetBlockBytes = 17_800;
    private const long BaseBlockBytes = 13_000;
    private const ulong BaseMainnetId = 8453;

    /// <summary>Returns a phrase such as "about 5.6 GB a day".</summary>
    /// <param name="keep">The retention policy; null to keep all blocks.</param>
    public static string Describe(ChainSpec chain, RetentionPolicy? keep)
    {
        long blockBytes = chain.IsBaseChain ? BaseBlockBytes : OpMainnetBlockBytes;
        long daily = blockBytes * (long)chain.BlocksIn(TimeSpan.FromDays(1), long.MaxValue);
        double? total = keep switch
        {
            { Unit: RetentionUnit.Days, Amount: var days } => (double)days * daily,
            { Unit: RetentionUnit.Blocks, Amount: var blocks } => (double)blocks * blockBytes,
            _ => null,
        };
        string text = $"about {DisplayFormat.Bytes(daily)} a day";
        if (total is { } bytes) text += $", and {DisplayFormat.Bytes(bytes)} in total";
        bool isSampled = chain.ChainId == BaseMainnetId || chain.ChainId == Networks.OpMainnet.ChainId;
        return isSampled ? text : $"{text}, assuming {DisplayFormat.Bytes(blockBytes)} per block";
    }
}
