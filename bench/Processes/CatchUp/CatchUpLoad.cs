using OpSync.Demo.Samples;

namespace OpSync.Bench.Processes.CatchUp;

/// <summary>A fleet that catches up after an outage, while one more client stays at the tip.</summary>
/// <param name="Clients">Number of lagging clients.</param>
/// <param name="Kilobytes">Size of each block.</param>
/// <param name="Lag">Blocks that the slowest client lacks. The others lack at least 3/8 of that.</param>
/// <param name="Work">Time that a client takes per block, in milliseconds.</param>
internal sealed record CatchUpLoad(int Clients, int Kilobytes, int Lag, int Work, bool UsesPostgres)
{
    /// <summary>Large blocks are further apart, because two cores cannot deliver one a second to 1,000 clients.</summary>
    public int BlockMilliseconds => Kilobytes < 1_000 ? 1_000 : 4_000;

    /// <summary>The last block that is stored before the run. All later ones are gossiped.</summary>
    public ulong Stored => (ulong)Lag + 1;

    /// <summary>Returns the initial head of a lagging client.</summary>
    public ulong HeadOf(int client) => 1 + (ulong)((long)Lag * 5 / 8 * client / Clients);

    public SampleChain Chain(ulong genesisTime) => new(new SampleChainOptions
    {
        GenesisTime = genesisTime,
        BlockMilliseconds = (ulong)BlockMilliseconds,
        BlockBytes = 1_000 * Kilobytes,
    });

    public override string ToString() =>
        $"{Clients} clients, up to {Lag} blocks of {Kilobytes} kB behind, {Work} ms per block, "
        + (UsesPostgres ? "PostgreSQL" : "SQLite");
}
