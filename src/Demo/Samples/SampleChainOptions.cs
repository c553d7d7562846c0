using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Demo.Samples;

/// <summary>Parameters of a <see cref="SampleChain"/>. Equal options generate equal chains on every machine.</summary>
public sealed record SampleChainOptions
{
    /// <summary>Default chain ID of samples. No public chain uses it.</summary>
    public const ulong DefaultChainId = 7_735_701;

    /// <summary>Seed for all block content.</summary>
    public ulong Seed { get; init; } = 1;

    public SampleProfile Profile { get; init; }

    /// <summary>Size of each block's SSZ, with a transaction per 500 bytes. Null for the size of <see cref="Profile"/>.</summary>
    public int? BlockBytes { get; init; }

    /// <summary>The latest fork; it and all earlier ones are active from genesis.</summary>
    public Fork Fork { get; init; } = Fork.Isthmus;

    public ulong ChainId { get; init; } = DefaultChainId;

    /// <summary>Timestamp of block 0 in Unix seconds. Use the current time for a chain that is followed live.</summary>
    public ulong GenesisTime { get; init; } = SampleChain.GenesisTime;

    public ulong BlockMilliseconds { get; init; } = 1_000 * SampleChain.BlockSeconds;

    /// <summary>State root of every block, such as that of a <see cref="SampleState"/>. Null for random roots.</summary>
    public Hash32? StateRoot { get; init; }

    /// <summary>True if headers commit to <see cref="SampleReceipts"/>. False for random roots and blooms.</summary>
    public bool HasReceipts { get; init; }

    /// <summary>
    /// Height (1 or more) from which content is generated from <see cref="SplitSeed"/>. Lower blocks equal those of the same
    /// options without a split. Null for no split.
    /// </summary>
    public ulong? SplitAt { get; init; }

    /// <summary>Seed for the content from <see cref="SplitAt"/> onward.</summary>
    public ulong SplitSeed { get; init; }
}
