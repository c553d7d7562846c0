using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Sync.Storing;

namespace OpSync.SiloKit;

/// <summary>The blocks for all tests: the main chain, and conflicting chains with the same length and rules.</summary>
internal sealed class TestChain
{
    /// <summary>The highest block number of each chain.</summary>
    public const ulong Last = 700;

    // Most test projects use only some of the chains.
    private static readonly Lazy<TestChain> LazyRight = new(static () => new(Options()));
    private static readonly Lazy<TestChain> LazyWrong = new(static () => new(Options(splitAt: 1, splitSeed: 11)));
    private static readonly Lazy<TestChain> LazyOtherWrong = new(static () => new(Options(splitAt: 1, splitSeed: 12)));
    private static readonly Lazy<TestChain> LazyFork = new(static () => new(Options(splitAt: 300, splitSeed: 13)));

    private readonly SampleBlock[] _blocks;
    private readonly byte[][] _wires;

    private TestChain(SampleChainOptions options)
    {
        SampleChain chain = new(options);
        Spec = chain.Spec;
        _blocks = [chain.Genesis, .. chain.Blocks(Last)];
        _wires = [.. _blocks.Select(b => b.ToWire())];
    }

    /// <summary>The main chain.</summary>
    public static TestChain Right => LazyRight.Value;

    /// <summary>Well-formed blocks of a conflicting chain.</summary>
    public static TestChain Wrong => LazyWrong.Value;

    /// <summary>A second conflicting chain, different from all others.</summary>
    public static TestChain OtherWrong => LazyOtherWrong.Value;

    /// <summary>A branch that matches the main chain up to block 299.</summary>
    public static TestChain Fork => LazyFork.Value;

    public static ulong Id => SampleChainOptions.DefaultChainId;

    public ChainSpec Spec { get; }

    public BlockInfo this[ulong number] => _blocks[number].Facts;

    public BlockId IdAt(ulong number) => _blocks[number].Facts.Id;

    public Hash32 HashAt(ulong number) => _blocks[number].Facts.Hash;

    /// <summary>The success response for a block.</summary>
    public byte[] WireAt(ulong number) => _wires[number];

    /// <summary>Returns blocks as items to append to a store.</summary>
    public AppendItem[] ItemsOf(ulong first, ulong last, TrustRank rank) => [.. _blocks[(int)first..((int)last + 1)].Select(
        b => new AppendItem(
            new StoredBlock(b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, WireAt(b.Facts.Number)), rank))];

    /// <summary>Returns the rules of a chain as they would be without the times of its later hardforks.</summary>
    public static ChainSpec WithLastFork(ChainSpec spec, Fork last) =>
        new(spec.ChainId, spec.Genesis, spec.GenesisTime, spec.L1Genesis, ForkSchedule.FromGenesis(last), spec.BlockTimes);

    private static SampleChainOptions Options(ulong? splitAt = null, ulong splitSeed = 0) =>
        new() { Profile = SampleProfile.Small, SplitAt = splitAt, SplitSeed = splitSeed };
}
