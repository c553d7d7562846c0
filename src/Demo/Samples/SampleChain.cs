using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Demo.Samples;

/// <summary>
/// Generates a valid chain from a seed, for demos, tests and benchmarks. Blocks are linked by hash, have correct roots, and start
/// with a correct L1 attributes deposit. They cannot be executed.
/// </summary>
/// <remarks>Blocks are generated on demand, at several hundred MB/s. Thread-safe: each enumeration is independent.</remarks>
public sealed class SampleChain
{
    public const ulong BlockSeconds = 2;

    /// <summary>Default timestamp of block 0 in Unix seconds: 2023-11-14, so that no sample block is in the future.</summary>
    public const ulong GenesisTime = 1_700_000_000;

    /// <summary>Number of the L1 block that block 0 builds on.</summary>
    internal const ulong L1GenesisNumber = 5_000_000;

    private readonly SampleChainOptions _options;

    /// <exception cref="ArgumentException">The split is at block 0, which all splits of a chain share.</exception>
    public SampleChain(SampleChainOptions options)
    {
        if (options.SplitAt == 0) throw new ArgumentException("A chain can split at block 1 or later.", nameof(options));
        _options = options;
        Genesis = new SampleBlockWriter(options).Next();
        Spec = new ChainSpec(
            options.ChainId,
            Genesis.Facts.Id,
            options.GenesisTime,
            new BlockId(L1GenesisNumber, SampleBlockWriter.L1Hash(options.Seed, L1GenesisNumber)),
            ForkSchedule.FromGenesis(options.Fork),
            new BlockTime(0, options.BlockMilliseconds));
    }

    /// <summary>Block 0, which has no transactions.</summary>
    public SampleBlock Genesis { get; }

    /// <summary>The chain specification. <see cref="RollupConfig.Write"/> serializes it.</summary>
    public ChainSpec Spec { get; }

    public IEnumerable<SampleBlock> Blocks(ulong last)
    {
        SampleBlockWriter writer = new(_options);
        writer.Next();
        for (ulong number = 1; number <= last; number++) yield return writer.Next();
    }
}
