namespace OpSync.Codec.OpStack;

/// <summary>What relatives of the OP Stack write into their rollup configurations besides, and what follows from it for blocks.</summary>
/// <remarks>
/// opBNB (op-node/rollup/types.go): blocks come every 500 ms from <c>volta_time</c> on and every 250 ms from <c>fourier_time</c> on.
/// Mantle (op-node/p2p/sync.go): payloads have the form of Isthmus from <c>mantle_skadi_time</c> on; the keys of the OP Stack count later.
/// Base (docs.base.org, Denim): blocks come every 200 ms from the first one at or after <c>base.denim</c> on, though
/// <c>block_time</c> stays 2.
/// </remarks>
internal static class RollupVariants
{
    private const ulong VoltaMilliseconds = 500, FourierMilliseconds = 250, DenimMilliseconds = 200;

    /// <summary>Gives forks that the payloads show the time at which they show them.</summary>
    public static void AdjustForks(RollupConfigFile file, Span<ulong?> times)
    {
        if (file.MantleSkadiTime is not { } skadi) return;
        for (Fork fork = Fork.Canyon; fork <= Fork.Isthmus; fork++) times[(int)fork] = skadi;
    }

    /// <summary>Adds the changes of the block time that follow from fork times.</summary>
    /// <returns>What is wrong with one of them, or null.</returns>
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
