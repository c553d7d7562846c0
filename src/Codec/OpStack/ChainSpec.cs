using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>What has to be known of an L2 chain to judge its blocks. One instance serves the whole process. Only the
/// times of forks that are still to come can change: see <see cref="AdoptForkTimes"/>.</summary>
/// <remarks>Files: see <see cref="RollupConfig"/>. Known chains: see <see cref="Networks"/>.</remarks>
public sealed class ChainSpec
{
    /// <summary>The sequencing window of most chains.</summary>
    public const ulong SequencingWindowDefault = 3_600;

    private const ulong MillisecondsPerSecond = 1_000;

    private readonly BlockTime[] _blockTimes;

    // Time of the first block of each entry, in milliseconds; wide, because numbers may come from strangers.
    private readonly UInt128[] _startTimes;

    private readonly ulong? _denimTime;

    private volatile ChainSpec? _updated;   // what was taken since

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

    /// <summary>The first block of the chain in its present form: not 0 where an older chain came before.</summary>
    public BlockId Genesis { get; }

    /// <summary>Timestamp of the genesis block, seconds since 1970.</summary>
    public ulong GenesisTime { get; }

    /// <summary>The L1 block that the genesis block builds on.</summary>
    public BlockId L1Genesis { get; }

    /// <summary>L1 blocks within which what an L1 block began has to be there: the sequencing window; with data outside of L1,
    /// the time to challenge and to resolve it, if that is longer.</summary>
    public ulong SequencingWindow { get; init; } = SequencingWindowDefault;

    /// <summary>Fork times.</summary>
    public ForkSchedule Forks { get => _updated?.Forks ?? field; private init; }

    /// <summary>When Denim becomes active, in seconds since 1970; null where it is not planned. Only Base has it.</summary>
    public ulong? DenimTime
    {
        get => _denimTime;
        init => (_denimTime, FirstDenimBlock) = (value, value is { } time ? FirstNumberFrom(time) : null);
    }

    /// <summary>When Base's forks before Denim become active. Blocks do not show them, but execution clients tell chains apart
    /// by them.</summary>
    public (ulong? Azul, ulong? Beryl, ulong? Cobalt) BaseForks { get => _updated?.BaseForks ?? field; init; }

    /// <summary>Whether the chain is one of Base's, which have forks and execution clients of their own.</summary>
    public bool IsBaseChain => DenimTime is not null || BaseForks != default;

    /// <summary>The first block of Denim. From it on a block says its milliseconds: see <see cref="TimeDeposit"/>.</summary>
    public ulong? FirstDenimBlock { get; private init; }

    /// <summary>Block times; the first entry is that of genesis.</summary>
    public ReadOnlySpan<BlockTime> BlockTimes => _blockTimes;

    /// <summary>True if other rules differ from these in nothing but the times of forks that both have after a moment. Then all
    /// that was found of blocks so far holds. Denim is no such fork: it changes the times of blocks.</summary>
    /// <param name="unixSeconds">Seconds since 1970.</param>
    public bool CanAdoptForkTimes(ChainSpec other, ulong unixSeconds)
    {
        ArgumentNullException.ThrowIfNull(other);
        return Fixed(this) == Fixed(other) && BlockTimes.SequenceEqual(other.BlockTimes)
            && Passed(this).SequenceEqual(Passed(other));

        static (ulong, BlockId, ulong, BlockId, ulong, ulong?, bool) Fixed(ChainSpec c) =>
            (c.ChainId, c.Genesis, c.GenesisTime, c.L1Genesis, c.SequencingWindow, c.DenimTime, c.IsBaseChain);

        IEnumerable<ulong?> Passed(ChainSpec c) => Enumerable.Range(0, ForkSchedule.Count).Select(f => c.Forks[(Fork)f])
            .Concat([c.BaseForks.Azul, c.BaseForks.Beryl, c.BaseForks.Cobalt]).Select(t => t <= unixSeconds ? t : null);
    }

    /// <summary>Goes on with the fork times of other rules, which <see cref="CanAdoptForkTimes"/> has allowed.</summary>
    public void AdoptForkTimes(ChainSpec now)
    {
        if (now != this) _updated = now;
    }

    /// <summary>The latest fork that is active at a time.</summary>
    public Fork ForkAt(ulong timestamp) => Forks.At(timestamp);

    /// <summary>The layout of payloads of that time.</summary>
    public PayloadVersion VersionAt(ulong timestamp) => Forks.VersionAt(timestamp);

    /// <summary>The timestamp that a block of this number has, in seconds since 1970.</summary>
    /// <param name="number">Any number. Below genesis the answer is that of genesis, beyond all time the largest number.</param>
    /// <remarks>Several blocks may have the same: lag and age follow from <see cref="TimeOf"/>.</remarks>
    public ulong TimestampOf(ulong number) => Saturate(MillisecondsOf(number) / MillisecondsPerSecond);

    /// <summary>When a block of this number is due, to the millisecond, but not beyond the year 5000.</summary>
    /// <param name="number">Any number. Below genesis the answer is that of genesis.</param>
    public DateTimeOffset TimeOf(ulong number) => DateTimeOffset.FromUnixTimeMilliseconds(
        (long)UInt128.Min(MillisecondsOf(number), MillisecondsPerSecond * RollupConfig.TimeMax));

    /// <summary>How many blocks the chain makes in a time, at its pace from a height on; 1 at least. Whoever keeps so many keeps
    /// as long a time of every chain.</summary>
    public ulong BlocksIn(TimeSpan time, ulong number) =>
        Math.Max(1, (ulong)Math.Max(0, time.TotalMilliseconds) / _blockTimes[EntryOf(number)].Milliseconds);

    /// <summary>The highest number that can exist at a time; null before genesis.</summary>
    /// <param name="unixSeconds">Seconds since 1970.</param>
    public ulong? ExpectedNumberAt(ulong unixSeconds)
    {
        if (unixSeconds < GenesisTime) return null;

        // Timestamps lose their fraction, so a block may stand anywhere in the second.
        UInt128 now = (UInt128)unixSeconds * MillisecondsPerSecond + (MillisecondsPerSecond - 1);
        int entry = _blockTimes.Length - 1;
        while (now < _startTimes[entry]) entry--;
        UInt128 number = _blockTimes[entry].FromNumber + (now - _startTimes[entry]) / _blockTimes[entry].Milliseconds;

        // Between two entries the old distance ends at the change.
        if (entry + 1 < _blockTimes.Length) number = UInt128.Min(number, _blockTimes[entry + 1].FromNumber);
        return Saturate(number);
    }

    /// <summary>Says what is wrong with a list of block times, or null.</summary>
    internal static string? FindBlockTimeError(ulong genesisNumber, ReadOnlySpan<BlockTime> blockTimes)
    {
        if (blockTimes.IsEmpty || blockTimes[0].FromNumber != genesisNumber) return "the first block time does not start at genesis";
        for (int i = 0; i < blockTimes.Length; i++)
        {
            if (blockTimes[i].Milliseconds is 0 or > BlockTime.MillisecondsMax) return "a block time is 0 or too large";
            if (i > 0 && blockTimes[i].FromNumber <= blockTimes[i - 1].FromNumber) return "block times are not in ascending order";
        }

        return null;
    }

    /// <summary>The first block that is as late as a time, or later.</summary>
    private ulong FirstNumberFrom(ulong unixSeconds)
    {
        UInt128 time = (UInt128)unixSeconds * MillisecondsPerSecond;
        int entry = _blockTimes.Length - 1;
        while (entry > 0 && time <= _startTimes[entry]) entry--;
        if (time <= _startTimes[entry]) return Genesis.Number;
        UInt128 distance = _blockTimes[entry].Milliseconds;
        return Saturate(_blockTimes[entry].FromNumber + (time - _startTimes[entry] + distance - 1) / distance);
    }

    /// <summary>The entry whose distance leads from a block to the next one.</summary>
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
