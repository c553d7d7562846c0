using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit;

/// <summary>The timing of one kind of production chain.</summary>
/// <param name="BatchInterval">Time between two batches of a healthy batcher.</param>
/// <param name="Height">A realistic height of the tip.</param>
internal sealed record ChainProfile(string Name, TimeSpan BlockTime, TimeSpan BatchInterval, ulong Height)
{
    private const ulong ChainId = 901;

    public static ChainProfile OpMainnet { get; } =
        new("op-mainnet", TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(5), 160_000_000) { HasInterop = true };

    public static ChainProfile Base { get; } = new("base", TimeSpan.FromMilliseconds(200), TimeSpan.FromMinutes(1), 75_000_000);

    /// <summary>A chain with the batch interval that Optimism's batcher guide recommends.</summary>
    public static ChainProfile Small { get; } = new("small", TimeSpan.FromSeconds(2), TimeSpan.FromHours(5), 20_000_000);

    /// <summary>A chain with 1 s blocks and the longest batch interval that the standard configuration allows.</summary>
    public static ChainProfile SmallFast { get; } = new("small-fast", TimeSpan.FromSeconds(1), TimeSpan.FromHours(6), 40_000_000);

    /// <summary>A quiet chain whose batcher has default settings, and posts shortly before the sequencing window ends.</summary>
    public static ChainProfile Quiet { get; } = new("quiet", TimeSpan.FromSeconds(2), TimeSpan.FromHours(11.5), 5_000_000);

    public static ChainProfile Celo { get; } =
        new("celo", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(5), 85_000_000) { BatchWindow = 7_200 };

    /// <summary>A chain such as Redstone, Cyber or Xterio.</summary>
    public static ChainProfile AltDa { get; } = new("alt-da", TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(10), 43_000_000)
    {
        ChallengeWindow = 3_600,
        ResolveWindow = 3_600,
    };

    /// <summary>A chain whose L1 is a rollup, which must post its own batch before Ethereum can finalize it.</summary>
    public static ChainProfile L3 { get; } = new("l3", TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(5), 30_000_000)
    {
        L1BlockTime = TimeSpan.FromSeconds(2),
        L1FinalityDelay = TimeSpan.FromMinutes(20),
    };

    public static IReadOnlyList<ChainProfile> All { get; } = [OpMainnet, Base, Small, SmallFast, Quiet, Celo, AltDa, L3];

    public TimeSpan L1BlockTime { get; init; } = TimeSpan.FromSeconds(12);

    /// <summary>Minimum age of a finalized L1 block: two epochs on Ethereum.</summary>
    public TimeSpan L1FinalityDelay { get; init; } = TimeSpan.FromSeconds(768);

    /// <summary>The rollup config's <c>seq_window_size</c>, in L1 blocks.</summary>
    public ulong BatchWindow { get; init; } = ChainSpec.SequencingWindowDefault;

    /// <summary>The Alt-DA challenge window in L1 blocks; 0 without Alt-DA.</summary>
    public ulong ChallengeWindow { get; init; }

    /// <summary>The Alt-DA resolve window in L1 blocks; 0 without Alt-DA.</summary>
    public ulong ResolveWindow { get; init; }

    /// <summary>True if Lagoon is active, and consensus clients report a dependency set with several chains.</summary>
    public bool HasInterop { get; init; }

    /// <summary>Time after which a block without a batch is reorged out.</summary>
    public TimeSpan BatchWindowTime => L1BlockTime * BatchWindow;

    /// <summary>Minimum time from a batch's inclusion in L1 until op-node finalizes its blocks.</summary>
    public TimeSpan FinalityDelay => L1FinalityDelay + (L1BlockTime * ChallengeWindow);

    public static ChainProfile Named(string name) => All.Single(p => p.Name == name);

    /// <summary>Returns the number of L2 blocks that are produced in a duration.</summary>
    public ulong BlocksIn(TimeSpan time) => (ulong)(time.Ticks / BlockTime.Ticks);

    /// <summary>Creates the rules of a chain whose tip is at <see cref="Height"/> at the given time.</summary>
    public ChainSpec CreateSpec(DateTimeOffset now)
    {
        BlockId genesis = new SimChain(ChainId, static _ => 0).IdAt(0);
        return CreateSpec(genesis, (ulong)(now - (BlockTime * Height)).ToUnixTimeSeconds());
    }

    /// <summary>Creates the rules of a chain with the given genesis block, whose L1 origin is L1 block 0.</summary>
    public ChainSpec CreateSpec(BlockId genesis, ulong genesisTime)
    {
        ForkSchedule forks = ForkSchedule.FromGenesis(HasInterop ? Fork.Lagoon : Fork.Isthmus);
        BlockTime blockTime = new(genesis.Number, (ulong)BlockTime.TotalMilliseconds);
        return new ChainSpec(ChainId, genesis, genesisTime, default, forks, blockTime)
        {
            SequencingWindow = Math.Max(BatchWindow, ChallengeWindow + ResolveWindow),
            BatchWindow = BatchWindow,
            AltDaWindow = ChallengeWindow + ResolveWindow,
        };
    }

    public override string ToString() => Name;
}
