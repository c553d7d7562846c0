using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>
/// An immutable snapshot of the chain rules needed to validate an L2 chain's blocks. A reload replaces it with one that
/// <see cref="DiffersOnlyInFutureForks"/>, so read hardfork times only from a snapshot taken for the current operation.
/// </summary>
/// <remarks>See <see cref="RollupConfig"/> for files and <see cref="Networks"/> for known chains.</remarks>
public sealed class ChainSpec
{
    /// <summary>The sequencing window of most chains.</summary>
    public const ulong SequencingWindowDefault = 3_600;

    private const ulong MillisecondsPerSecond = 1_000;

    private readonly BlockTime[] _blockTimes;

    // Time of each entry's first block in milliseconds. 128 bits wide, because block numbers may be untrusted.
    private readonly UInt128[] _startTimes;

    private readonly ulong? _denimTime;

    /// <summary>Creates a chain.</summary>
    /// <param name="chainId">L2 chain id.</param>
    /// <param name="genesis">The first L2 block.</param>
    /// <param name="genesisTime">Its timestamp, seconds since 1970.</param>
    /// <param name="l1Genesis">The L1 block that it builds on.</param>
    /// <param name="blockTimes">One entry from the genesis number on, then one for each change in ascending order.</param>
    /// <exception cref="ArgumentException">The block times break these rules, or one of them is 0.</exception>
    public ChainSpec(
        ulong chainId,
        BlockId genesis,
        ulong genesisTime,
        BlockId l1Genesis,
        ForkSchedule forks,
        params ReadOnlySpan<BlockTime> blockTimes)
    {
        if (FindBlockTimeError(genesis.Number, blockTimes) is { } error) throw new ArgumentException(error, nameof(blockTimes));
        ChainId = chainId;
        Genesis = genesis;
        GenesisTime = genesisTime;
        L1Genesis = l1Genesis;
        Forks = forks;
        _blockTimes = blockTimes.ToArray();
        _startTimes = new UInt128[blockTimes.Length];
        _startTimes[0] = (UInt128)genesisTime * MillisecondsPerSecond;
        for (int i = 1; i < blockTimes.Length; i++) _startTimes[i] = MillisecondsOf(blockTimes[i].FromNumber, i - 1);
    }

    /// <summary>L2 chain id.</summary>
    public ulong ChainId { get; }

    /// <summary>The known network whose built-in rules these are, for messages; null if they come from a file.</summary>
    public string? Network { get; init; }

    /// <summary>The first OP Stack block. Its number is not 0 if the chain was migrated from an older one.</summary>
    public BlockId Genesis { get; }

    /// <summary>Timestamp of the genesis block, seconds since 1970.</summary>
    public ulong GenesisTime { get; }

    /// <summary>The L1 block that the genesis block builds on.</summary>
    public BlockId L1Genesis { get; }

    /// <summary>
    /// Number of L1 blocks within which an epoch's data must be available: the sequencing window or, with alt-DA, the challenge
    /// and resolve windows if they are longer.
    /// </summary>
    public ulong SequencingWindow { get; init; } = SequencingWindowDefault;

    /// <summary>The sequencing window alone: the number of L1 blocks after which nodes force blocks that have no batch.</summary>
    public ulong BatchWindow { get; init; } = SequencingWindowDefault;

    /// <summary>The sum of alt-DA's challenge and resolve windows in L1 blocks, by which finality may be late; or 0.</summary>
    public ulong AltDaWindow { get; init; }

    /// <summary>Fork times.</summary>
    public ForkSchedule Forks { get; }

    /// <summary>True if the rollup config has an explicit null for Lagoon. A missing key may be an oversight.</summary>
    public bool IsLagoonWithdrawn { get; init; }

    /// <summary>When Denim becomes active, in seconds since 1970; null where it is not planned. Only Base has it.</summary>
    public ulong? DenimTime
    {
        get => _denimTime;
        init
        {
            _denimTime = value;
            FirstDenimBlock = value is { } time ? FirstNumberFrom(time) : null;
        }
    }

    /// <summary>
    /// Activation times of Base's hardforks before Denim. They do not affect the block format, but are part of the fork ID.
    /// </summary>
    public (ulong? Azul, ulong? Beryl, ulong? Cobalt) BaseForks { get; init; }

    /// <summary>Whether this is a Base chain, which has its own hardforks and execution clients.</summary>
    public bool IsBaseChain => DenimTime is not null || BaseForks != default;

    /// <summary>
    /// The first Denim block. From this block on, each block includes its milliseconds; see <see cref="TimeDeposit"/>.
    /// </summary>
    public ulong? FirstDenimBlock { get; private init; }

    /// <summary>Block times; the first entry is that of genesis.</summary>
    public ReadOnlySpan<BlockTime> BlockTimes => _blockTimes;

    /// <summary>
    /// Returns true if the other spec differs only in the times of hardforks that are still in the future in both, so that all
    /// earlier validation results remain valid. Denim is excluded, because it changes block times.
    /// </summary>
    /// <param name="unixSeconds">The current Unix time in seconds.</param>
    public bool DiffersOnlyInFutureForks(ChainSpec other, ulong unixSeconds)
    {
        ArgumentNullException.ThrowIfNull(other);
        return Fixed(this) == Fixed(other) && BlockTimes.SequenceEqual(other.BlockTimes)
            && Passed(this).SequenceEqual(Passed(other));

        static (ulong, BlockId, ulong, BlockId, ulong, ulong?, bool) Fixed(ChainSpec c) =>
            (c.ChainId, c.Genesis, c.GenesisTime, c.L1Genesis, c.SequencingWindow, c.DenimTime, c.IsBaseChain);

        IEnumerable<ulong?> Passed(ChainSpec c) => Enumerable.Range(0, ForkSchedule.Count).Select(f => c.Forks[(Fork)f])
            .Concat([c.BaseForks.Azul, c.BaseForks.Beryl, c.BaseForks.Cobalt]).Select(t => t <= unixSeconds ? t : null);
    }

    /// <summary>Returns true if the other spec has the same rules at all times.</summary>
    public bool HasSameRules(ChainSpec other) =>
        DiffersOnlyInFutureForks(other, ulong.MaxValue) && IsLagoonWithdrawn == other.IsLagoonWithdrawn;

    /// <summary>The latest fork that is active at a time.</summary>
    public Fork ForkAt(ulong timestamp) => Forks.At(timestamp);

    /// <summary>The layout of payloads of that time.</summary>
    public PayloadVersion VersionAt(ulong timestamp) => Forks.VersionAt(timestamp);

    /// <summary>Returns the Unix timestamp in seconds of the block with this number.</summary>
    /// <param name="number">Any number. Below genesis the result is the genesis time; on overflow it saturates.</param>
    /// <remarks>Several blocks may share a timestamp, so use <see cref="TimeOf"/> for lag and age.</remarks>
    public ulong TimestampOf(ulong number) => Saturate(MillisecondsOf(number) / MillisecondsPerSecond);

    /// <summary>Returns the scheduled time of a block with millisecond precision, capped at about the year 5000.</summary>
    /// <param name="number">Any number. Below genesis the result is the genesis time.</param>
    public DateTimeOffset TimeOf(ulong number) => DateTimeOffset.FromUnixTimeMilliseconds(
        (long)UInt128.Min(MillisecondsOf(number), MillisecondsPerSecond * RollupConfig.TimeMax));

    /// <summary>
    /// Returns the number of blocks produced in a duration at the block time of a given height, at least 1. Converts time-based
    /// limits to block counts for any chain.
    /// </summary>
    public ulong BlocksIn(TimeSpan time, ulong number) =>
        Math.Max(1, (ulong)Math.Max(0, time.TotalMilliseconds) / _blockTimes[EntryOf(number)].Milliseconds);

    /// <summary>The highest number that can exist at a time; null before genesis.</summary>
    /// <param name="unixSeconds">Seconds since 1970.</param>
    public ulong? ExpectedNumberAt(ulong unixSeconds)
    {
        if (unixSeconds < GenesisTime) return null;

        // Timestamps are truncated to seconds, so include the whole second.
        UInt128 now = (UInt128)unixSeconds * MillisecondsPerSecond + (MillisecondsPerSecond - 1);
        int entry = _blockTimes.Length - 1;
        while (now < _startTimes[entry]) entry--;
        UInt128 number = _blockTimes[entry].FromNumber + (now - _startTimes[entry]) / _blockTimes[entry].Milliseconds;

        // An entry's block time applies only up to the next entry.
        if (entry + 1 < _blockTimes.Length) number = UInt128.Min(number, _blockTimes[entry + 1].FromNumber);
        return Saturate(number);
    }

    /// <summary>Validates a list of block times. Returns an error message, or null.</summary>
    internal static string? FindBlockTimeError(ulong genesisNumber, ReadOnlySpan<BlockTime> blockTimes)
    {
        if (blockTimes.IsEmpty || blockTimes[0].FromNumber != genesisNumber)
            return "the first block time does not start at genesis";
        for (int i = 0; i < blockTimes.Length; i++)
        {
            if (blockTimes[i].Milliseconds is 0 or > BlockTime.MillisecondsMax) return "a block time is 0 or too large";
            if (i > 0 && blockTimes[i].FromNumber <= blockTimes[i - 1].FromNumber)
                return "block times are not in ascending order";
        }

        return null;
    }

    /// <summary>Returns the first block at or after a time.</summary>
    private ulong FirstNumberFrom(ulong unixSeconds)
    {
        UInt128 time = (UInt128)unixSeconds * MillisecondsPerSecond;
        int entry = _blockTimes.Length - 1;
        while (entry > 0 && time <= _startTimes[entry]) entry--;
        if (time <= _startTimes[entry]) return Genesis.Number;
        UInt128 distance = _blockTimes[entry].Milliseconds;
        return Saturate(_blockTimes[entry].FromNumber + (time - _startTimes[entry] + distance - 1) / distance);
    }

    /// <summary>Returns the entry that gives the interval from a block to the next one.</summary>
    private int EntryOf(ulong number)
    {
        int entry = _blockTimes.Length - 1;
        while (entry > 0 && number < _blockTimes[entry].FromNumber) entry--;
        return entry;
    }

    private UInt128 MillisecondsOf(ulong number) => MillisecondsOf(Math.Max(number, Genesis.Number), EntryOf(number));

    private UInt128 MillisecondsOf(ulong number, int entry) =>
        _startTimes[entry] + (UInt128)(number - _blockTimes[entry].FromNumber) * _blockTimes[entry].Milliseconds;

    private static ulong Saturate(UInt128 value) => value > ulong.MaxValue ? ulong.MaxValue : (ulong)value;
}
