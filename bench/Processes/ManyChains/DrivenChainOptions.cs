namespace OpSync.Bench.Processes.ManyChains;

/// <param name="Index">Selects the chain ID, the default block size, and the second in which blocks are due.</param>
/// <param name="BlockMilliseconds">The block time.</param>
internal sealed record DrivenChainOptions(int Index, int BlockMilliseconds)
{
    /// <summary>Size of each block. Null for one of 30 to 100 kB.</summary>
    public int? BlockBytes { get; init; }

    /// <summary>True to use <see cref="RecordedTransactions"/>. The size is then that of a stored block.</summary>
    public bool IsRecorded { get; init; }

    public int Clients { get; init; } = 3;

    /// <summary>Time by which each block is produced after it is due.</summary>
    public TimeSpan Offset { get; init; }
}
