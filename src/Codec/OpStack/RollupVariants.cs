namespace OpSync.Codec.OpStack;

/// <summary>Rollup config keys of OP Stack variants, and their effect on blocks.</summary>
/// <remarks>
/// opBNB (op-node/rollup/types.go): the block time is 500 ms from <c>volta_time</c> and 250 ms from <c>fourier_time</c>.
/// Mantle (op-node/p2p/sync.go): payloads use the Isthmus format from <c>mantle_skadi_time</c>; the standard OP Stack keys take
/// effect later.
/// Base (docs.base.org, Denim): the block time is 200 ms from the first block at or after <c>base.denim</c>, although
/// <c>block_time</c> stays 2.
/// </remarks>
internal static class RollupVariants
{
    private const ulong VoltaMilliseconds = 500;
    private const ulong FourierMilliseconds = 250;
    private const ulong DenimMilliseconds = 200;

    /// <summary>Sets the hardforks that change the payload format to the time at which the variant adopts that format.</summary>
    public static void AdjustForks(RollupConfigFile file, Span<ulong?> times)
    {
        if (file.MantleSkadiTime is not { } skadi) return;
        for (Fork fork = Fork.Canyon; fork <= Fork.Isthmus; fork++) times[(int)fork] = skadi;
    }

    /// <summary>Adds the block time changes that derive from hardfork times.</summary>
    /// <returns>An error message, or null.</returns>
    public static string? AddBlockTimes(RollupConfigFile file, ulong genesisTime, List<BlockTime> times)
    {
        UInt128 start = (UInt128)1_000 * genesisTime;
        foreach ((string key, ulong? forkTime, ulong milliseconds, bool isOnTime) in
            ((string, ulong?, ulong, bool)[])
            [
                ("volta_time", file.VoltaTime, VoltaMilliseconds, true),
                ("fourier_time", file.FourierTime, FourierMilliseconds, true),
                ("base.denim", file.Base?.Denim, DenimMilliseconds, false),
            ])
        {
            if (forkTime is not { } seconds) continue;
            UInt128 time = UInt128.Max(start, (UInt128)1_000 * seconds);   // 0 stands for genesis, as for every fork
            BlockTime last = times[^1];
            (UInt128 blocks, UInt128 rest) = UInt128.DivRem(time - start, last.Milliseconds);
            if (rest > 0) blocks++;
            UInt128 number = last.FromNumber + blocks;
            if ((rest > 0 && isOnTime) || number > ulong.MaxValue) return $"{key}: no block has the time {seconds}";
            if (number == last.FromNumber) times.RemoveAt(times.Count - 1);
            times.Add(new((ulong)number, milliseconds));
            start += blocks * last.Milliseconds;
        }

        return null;
    }
}
